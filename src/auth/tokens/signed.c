/* SPDX-License-Identifier: Apache-2.0 */
/* Signatures that allow one request, for clients that send no credentials:
 * base64url(claims) "." base64url(HMAC-SHA256(claims)). All nodes accept them, because the key comes
 * from the cluster's key. They end early with the token or the user that asked for them. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/provider.h"
#include "src/auth/passwords/login.h"

/* The claims, one per line. None of them can contain a line break. */
enum claim { C_VERSION, C_REPO, C_USER, C_EPOCH, C_EXPIRES, C_METHODS, C_TYPE, C_TOKEN, C_PATH, CLAIMS };
enum { MAC = 32 };

#define PURPOSE "signed requests"

void cluster_mac(const struct auth *a, const char *purpose, const char *claims, size_t size,
                 unsigned char ret[32])
{
    const struct seal_key *cluster = cluster_seal_key(a->o.cluster);
    unsigned char key[32];
    hmac_sha256(cluster->key, sizeof cluster->key, purpose, strlen(purpose), key);
    hmac_sha256(key, sizeof key, claims, size, ret);
    explicit_bzero(key, sizeof key);
}

const char *auth_sign(struct auth *a, struct http_request *req, const struct signed_request *what,
                      int64_t seconds)
{
    const struct principal *p = req->principal;
    struct arena *arena = &req->arena;
    unsigned char mac[MAC];
    const char *action = what->methods & ~(unsigned)(HTTP_M_GET | HTTP_M_HEAD) ? "write" : "read";
    struct token_order order = { .type = TOKEN_ACCESS,
                                 .lifetime_ms = seconds * 1000,
                                 .scope = arena_printf(arena, "artifacts:%s:%s", what->repo, action) };
    if (authority_derive(a, req, p, &order, 1, NULL))
        return "";
    const char *claims =
        arena_printf(arena, "2\n%lld\n%s\n%lld\n%lld\n%u\n%d\n%s\n%s", (long long)what->repo_id, p->name,
                     (long long)p->epoch_ms, (long long)order.expires_ms, what->methods, (int)order.type,
                     order.id, what->path);
    cluster_mac(a, PURPOSE, claims, strlen(claims), mac);
    return arena_printf(arena, "%s.%s", base64url_encode(arena, claims, strlen(claims)),
                        base64url_encode(arena, mac, sizeof mac));
}

/* The claims of a signature that this cluster made; perhaps another version of the program did. */
static bool claims_read(const struct auth *a, struct arena *arena, const char *text, char *ret[CLAIMS])
{
    const char *dot = strlen(text) <= LIMIT_TOKEN ? strchr(text, '.') : NULL;
    unsigned char wanted[MAC];
    size_t size, given_size;
    char *claims = dot ? base64_decode(arena, text, (size_t)(dot - text), &size) : NULL;
    unsigned char *given = dot ? base64_decode(arena, dot + 1, strlen(dot + 1), &given_size) : NULL;
    if (!claims || !given || given_size != MAC)
        return false;
    cluster_mac(a, PURPOSE, claims, size, wanted);
    if (!equal_constant_time(given, wanted, MAC))
        return false;
    for (unsigned i = 0; i < CLAIMS; i++) {
        ret[i] = claims;
        claims = claims ? strchr(claims, '\n') : NULL;
        if (claims)
            *claims++ = '\0';
        if ((claims != NULL) != (i + 1 < CLAIMS))
            return false;
    }
    return strcmp(ret[C_VERSION], "2") == 0;
}

static bool number_read(const char *text, int64_t *ret)
{
    char *end;
    errno = 0;
    *ret = strtoll(text, &end, 10);
    return end != text && !*end && !errno;
}

static void release(void *arg)
{
    credential_unref(arg);
}

/* The principal as it is now. False: the user is disabled, or his tokens or this token were revoked. */
static bool signer_good(struct auth *a, struct arena *arena, struct credential *c)
{
    struct identity *i = c->identity = identity_get(a, c->principal.name);
    c->principal.grants = i->grants;
    c->principal.anonymous = i->anonymous;
    c->principal.context = identity_context(a, arena, i);
    return !i->must_change && token_stands(a, c);
}

enum err signature_check(struct auth *a, struct http_request *req, const char *text, struct credential **ret,
                         struct why *why)
{
    char *claims[CLAIMS];
    int64_t repo_id, epoch, expires, methods, type;
    if (!claims_read(a, &req->arena, text, claims) || !number_read(claims[C_REPO], &repo_id) ||
        !number_read(claims[C_EPOCH], &epoch) || !number_read(claims[C_EXPIRES], &expires) ||
        !number_read(claims[C_METHODS], &methods) || !number_read(claims[C_TYPE], &type) ||
        expires <= clock_wall_ms())
        return fail(why, ERR_UNAUTHORIZED, INVALID_SIGNATURE);
    struct credential *c =
        credential_new(claims[C_USER], PROVIDER_LOCAL, *claims[C_TOKEN] ? claims[C_TOKEN] : NULL, NULL);
    struct signed_request *only = arena_alloc(&req->arena, sizeof *only);
    *only = (struct signed_request){ repo_id, (unsigned)methods, claims[C_PATH], NULL };
    http_on_end(req, release, c);
    c->principal.via = (enum token_type)type;
    c->principal.epoch_ms = epoch;
    c->principal.expires_ms = expires;
    c->principal.only = only;
    if (!signer_good(a, &req->arena, c)) {
        token_owner_record(req, &c->principal);
        return fail(why, ERR_UNAUTHORIZED, INVALID_SIGNATURE);
    }
    *ret = c;
    return OK;
}

enum err auth_signed(struct auth *a, struct http_request *req, const char *signature, struct why *why)
{
    struct credential *c;
    enum err e = signature_check(a, req, signature, &c, why);
    if (!e)
        e = suspension_check(&c->principal, why);
    if (!e) {
        req->user = c->principal.anonymous ? NULL : c->principal.name;
        req->record.token_id = c->principal.token_id;
        req->principal = &c->principal;
    }
    return e;
}
