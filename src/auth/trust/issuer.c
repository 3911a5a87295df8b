/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches the keys of an issuer that a rule names, never from an address in a token:
 *
 *   ISSUER/.well-known/openid-configuration → jwks_uri → keys
 *
 * Anybody can send a token with an unknown key, so a worker asks an issuer at most once a minute, and all
 * requests that need the answer wait for the same fetch. If it fails, the old keys stay in use. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/worker/task.h"
#include "src/auth/trust/trust.h"

enum { KEPT_MS = 3600 * 1000, AGAIN_MS = 60 * 1000, AFTER_FAILURE_MS = 5000, FETCH_MS = 10000 };

struct waiter {
    struct request_task task;
    struct waiter *next;
    void (*then)(struct http_request *req, void *arg);
    void *arg;
};

struct issuer {
    struct issuer *next;
    char *url;
    struct jwks keys;
    uint64_t keys_ms, ask_again_ms; /* keys_ms 0: there are no keys */
    struct why problem;
    /* while a fetch runs */
    bool fetching, abandoned; /* abandoned: the worker has stopped, so the fetch frees the issuer */
    struct waiter *waiters;
    struct client *client;
    struct client_request call;
    struct buf answer;
    char discovery_url[ISSUER_MAX + 64];
    char *keys_url; /* NULL: the first of the two requests runs */
};

static struct issuer *issuer_of(struct auth *a, const char *url)
{
    struct issuer *i = a->issuers;

    while (i && strcmp(i->url, url) != 0)
        i = i->next;
    if (i)
        return i;
    check((i = calloc(1, sizeof *i)) && (i->url = strdup(url)));
    i->next = a->issuers;
    return a->issuers = i;
}

static void issuer_free(struct issuer *i)
{
    jwks_free(&i->keys);
    free(i->url);
    free(i);
}

void issuers_free(struct issuer *first)
{
    for (struct issuer *i = first, *next; i; i = next) {
        next = i->next;
        i->abandoned = true;
        if (!i->fetching)
            issuer_free(i);
    }
}

const struct jwks *issuer_keys(struct auth *a, const char *issuer, bool *ret_may_fetch, bool *ret_old)
{
    const struct issuer *i = issuer_of(a, issuer);

    *ret_may_fetch = i->fetching || clock_mono_ms() >= i->ask_again_ms;
    *ret_old = !i->keys_ms || clock_mono_ms() - i->keys_ms > KEPT_MS;
    return i->keys_ms ? &i->keys : NULL;
}

const char *issuer_problem(struct auth *a, const char *issuer)
{
    return issuer_of(a, issuer)->problem.text;
}

bool issuer_address_good(struct arena *a, const char *url)
{
    struct client_url parsed;

    return url && client_url(a, NULL, url, &parsed, NULL) == OK &&
           (parsed.secure || strcmp(parsed.host, "localhost") == 0 || strcmp(parsed.host, "127.0.0.1") == 0 ||
            strcmp(parsed.host, "::1") == 0);
}

/* --- a fetch --- */

static void fetch_end(struct issuer *i)
{
    struct waiter *waiters = i->waiters;

    i->waiters = NULL;
    i->fetching = false;
    i->ask_again_ms = clock_mono_ms() + (*i->problem.text ? AFTER_FAILURE_MS : AGAIN_MS);
    buf_free(&i->answer);
    free(i->keys_url);
    i->keys_url = NULL;
    for (struct waiter *w = waiters, *next; w; w = next) {
        next = w->next;
        if (w->task.req && !i->abandoned)
            w->then(w->task.req, w->arg);
        task_free(&w->task);
    }
    if (i->abandoned)
        issuer_free(i);
}

static bool on_data(struct client_request *r, const void *data, size_t size)
{
    if (buf_add(&container_of(r, struct issuer, call)->answer, data, size))
        client_cancel(r);
    return true;
}

static void on_answer(struct client_request *r);

static void ask(struct issuer *i, const char *url, enum client_near near)
{
    static const char *const headers[] = { "Accept: application/json, application/jwk-set+json", NULL };

    buf_clear(&i->answer);
    i->call = (struct client_request){ .method = "GET",
                                       .url = url,
                                       .headers = headers,
                                       .guard = client_guard_of(near),
                                       .total_timeout_ms = FETCH_MS,
                                       .on_data = on_data,
                                       .on_done = on_answer };
    if (client_submit(i->client, &i->call, &i->problem))
        fetch_end(i);
}

static enum err discovery_read(struct issuer *i, struct arena *a)
{
    const json_t *document = json_in(a, json_read(i->answer.data, i->answer.length, 0, NULL));
    const char *issuer = json_get_text(document, "issuer"), *keys = json_get_text(document, "jwks_uri");
    size_t length = strlen(i->url);

    if (strncmp(issuer, i->url, length) != 0 || issuer[length + strspn(issuer + length, "/")])
        return fail(&i->problem, ERR_UPSTREAM, "the discovery document is for a different issuer, '%.100s'",
                    issuer);
    if (!issuer_address_good(a, keys))
        return fail(&i->problem, ERR_UPSTREAM, "the issuer's discovery document has no https jwks_uri");
    check((i->keys_url = strdup(keys)) != NULL);
    return OK;
}

static void keys_read(struct issuer *i)
{
    struct jwks *fresh = calloc(1, sizeof *fresh);

    check(fresh != NULL);
    if (jwks_parse(i->answer.length ? i->answer.data : "", i->answer.length, fresh, &i->problem) == OK) {
        jwks_free(&i->keys);
        i->keys = *fresh;
        i->keys_ms = clock_mono_ms();
    } else {
        jwks_free(fresh);
    }
    free(fresh);
}

/* The keys may be no nearer to this server than the issuer itself. */
static void on_answer(struct client_request *r)
{
    struct issuer *i = container_of(r, struct issuer, call);
    struct arena a;
    bool goes_on = false;

    arena_init(&a);
    if (r->err || i->abandoned)
        fail(&i->problem, ERR_UPSTREAM, "%s", why_text(&r->why, r->err));
    else if (r->status != 200)
        fail(&i->problem, ERR_UPSTREAM, "it responded with %d", r->status);
    else if (i->keys_url)
        keys_read(i);
    else
        goes_on = discovery_read(i, &a) == OK;
    arena_release(&a);
    if (goes_on)
        ask(i, i->keys_url, r->near);
    else
        fetch_end(i);
}

void issuer_fetch(struct http_request *req, const char *issuer,
                  void (*then)(struct http_request *req, void *arg), void *arg)
{
    struct issuer *i = issuer_of(worker_of(req)->auth, issuer);
    struct waiter *w = task_begin(sizeof *w, req, NULL);

    w->then = then;
    w->arg = arg;
    w->next = i->waiters;
    i->waiters = w;
    if (i->fetching)
        return;
    i->fetching = true;
    i->client = worker_of(req)->client;
    *i->problem.text = '\0';
    buf_init(&i->answer, MIB(1));
    (void)snprintf(i->discovery_url, sizeof i->discovery_url, "%s/.well-known/openid-configuration", issuer);
    ask(i, i->discovery_url, NEAR_LOOPBACK);
}
