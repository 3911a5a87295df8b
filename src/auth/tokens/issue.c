/* SPDX-License-Identifier: Apache-2.0 */
/* Turns orders into tokens: signs them on the thread pool, or draws a random text. derive.c decides what they
 * allow. The caller must store a row for refresh and API tokens (token.add): without it they are invalid. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/token_limit.h"
#include "src/auth/internal.h"

struct issue {
    struct work work;
    struct http_request *req; /* NULL: the client has gone */
    struct token_order orders[TOKEN_ORDERS];
    char *tokens[TOKEN_ORDERS];
    unsigned count;
    enum err err;
    int64_t epoch_ms;
    char *user, *context, *private_pem, *scopes[TOKEN_ORDERS];
    char kid[64];
    void (*done)(struct http_request *req, enum err e, const struct why *why, struct token_order *orders,
                 void *arg);
    void *arg;
};

static void issue_run(struct work *work)
{
    struct issue *i = container_of(work, struct issue, work);
    for (unsigned n = 0; n < i->count && !i->err; n++) {
        const struct token_order *o = &i->orders[n];
        struct claims c = {
            .user = i->user,
            .context = i->context,
            .id = o->id,
            .kid = i->kid,
            .type = o->type,
            .epoch_ms = i->epoch_ms,
            .issued_ms = o->issued_ms,
            .expires_ms = o->expires_ms,
            .scope = i->scopes[n],
            .is_for_packages = o->is_for_packages,
        };
        i->err = token_build(&c, i->private_pem, &i->tokens[n]);
    }
}

static void issue_done(struct work *work)
{
    struct issue *i = container_of(work, struct issue, work);
    struct why why = { "" };
    if (i->req) {
        struct token_order *orders = arena_memdup(&i->req->arena, i->orders, i->count * sizeof *orders);
        for (unsigned n = 0; n < i->count && !i->err; n++)
            orders[n].token = arena_strdup(&i->req->arena, i->tokens[n]);
        enum err e = i->err ? fail(&why, i->err, "cannot sign the token") : OK;
        i->done(i->req, e, &why, orders, i->arg);
    }
    for (unsigned n = 0; n < i->count; n++) {
        free(i->tokens[n]);
        free(i->scopes[n]);
    }
    explicit_bzero(i->private_pem, strlen(i->private_pem));
    free(i->private_pem);
    free(i->user);
    free(i->context);
    tether_free(i);
}

/* The id of a token without a signature is the hash of its text (meta/accounts/token.h). */
static void secret_make(struct arena *a, struct token_order *order)
{
    char digits[SECRET_DIGITS + 1];
    unsigned char hash[32];
    check(order->type == TOKEN_API && !order->scope); /* its row has no place for a scope */
    random_hex(digits, SECRET_DIGITS / 2);
    order->token = arena_printf(a, "%s%s", order->prefix, digits);
    sha256(order->token, strlen(order->token), hash);
    hex_encode(hash, sizeof hash, order->id);
}

void auth_issue(struct auth *a, struct http_request *req, const struct principal *p,
                const struct token_order *orders, unsigned count,
                void (*done)(struct http_request *req, enum err e, const struct why *why,
                             struct token_order *orders, void *arg),
                void *arg)
{
    struct why why = { "" };
    check(count == 1 || (count == TOKEN_ORDERS && !orders->prefix));
    struct token_order *derived = arena_memdup(&req->arena, orders, count * sizeof *orders);
    enum err e = authority_derive(a, req, p, derived, count, &why);
    keyring_refresh(&a->keyring, a->o.reader, cluster_seal_key(a->o.cluster));
    if (!e && derived->prefix)
        secret_make(&req->arena, derived);
    else if (!e && !a->keyring.private_pem)
        e = fail(&why, ERR_UNAVAILABLE, "no token signing key is available yet");
    if (e || derived->prefix) {
        done(req, e, &why, e ? NULL : derived, arg);
        return;
    }
    struct issue *i = tether_new(sizeof *i);
    memcpy(i->orders, derived, count * sizeof *derived);
    i->count = count;
    i->epoch_ms = p->epoch_ms;
    i->user = strdup(p->name);
    i->context = strdup(p->context);
    i->private_pem = strdup(a->keyring.private_pem);
    memcpy(i->kid, a->keyring.kid, sizeof i->kid);
    for (unsigned n = 0; n < count; n++) {
        /* Whole seconds, as in the token's claim, so that row and token expire together. */
        i->orders[n].expires_ms -= derived[n].expires_ms % 1000;
        const char *scope = scope_with_limits(&req->arena, derived[n].scope, p->scope);
        scope = scope_pin(a->o.reader, &req->arena, scope);
        i->scopes[n] = scope ? strdup(scope) : NULL;
    }
    i->done = done;
    i->arg = arg;
    tether_tie(i, req, &i->req);
    work_submit(&i->work, a->o.loop, issue_run, issue_done);
}
