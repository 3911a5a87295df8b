/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a guess at a secret is checked, and what may be recorded of the name that came with it.
 *
 * Beyond the limit of an address, existing accounts use their reserve (throttle.c), so one client cannot lock
 * out the others behind its proxy. Names without an account share a few attempts, for people who sign in
 * through a provider for the first time. So the number of hashes stays bounded. */
#include "src/auth/passwords/attempt.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/worker.h"

enum { MINUTE_MS = 60000, UNKNOWN_NAMES_PER_MINUTE = 10, RESERVE_RETRY_S = 6 };

/* Does not use the cache of identities, because strangers would fill it. NULL: there is no such account. */
static const char *account_named(struct auth *a, struct arena *arena, const char *typed)
{
    char folded[LIMIT_NAME + 1];
    struct user user;

    name_fold(typed, folded);
    if (user_get(a->o.reader, arena, typed, &user, NULL) == OK ||
        user_get(a->o.reader, arena, folded, &user, NULL) == OK)
        return user.name;
    return NULL;
}

const char *typed_name_for_log(struct auth *a, struct arena *arena, const char *typed)
{
    const char *account = *typed ? account_named(a, arena, typed) : "";

    return account ? account : UNKNOWN_USER;
}

/* A proxy appends its client's address, so the last entry of the last header is the one that it wrote. */
static const char *forwarded_for(const struct http_request *req)
{
    const char *last = "";

    if (req->is_forwarded || req->listener->proxy_protocol) /* The client's address is known. */
        return last;
    for (unsigned i = 0; i < req->header_count; i++)
        if (strcmp(req->headers[i].name, "x-forwarded-for") == 0)
            last = req->headers[i].value;
    const char *comma = strrchr(last, ',');
    return comma ? comma + 1 : last;
}

static void attempt_describe(const struct http_request *req, const char *name, const char *password,
                             struct sign_in_attempt *ret)
{
    unsigned char digest[32];

    *ret = (struct sign_in_attempt){ 0 };
    (void)snprintf(ret->user, sizeof ret->user, "%s", name);
    (void)snprintf(ret->address, sizeof ret->address, "%s", req->peer ? req->peer : "");
    (void)snprintf(ret->forwarded_for, sizeof ret->forwarded_for, "%s", forwarded_for(req));
    if (password) {
        sha256(password, strlen(password), digest);
        hex_encode(digest, sizeof digest, ret->guess);
    }
}

static struct attempt_origin origin_of(const struct sign_in_attempt *attempt)
{
    return (struct attempt_origin){ .user = attempt->user,
                                    .address = attempt->address,
                                    .forwarded_for = attempt->forwarded_for,
                                    .guess = *attempt->guess ? attempt->guess : NULL };
}

static bool unknown_name_is_checked(const char *address)
{
    struct share share = { .capacity = UNKNOWN_NAMES_PER_MINUTE, .window_ms = MINUTE_MS };
    char network[128];
    float left;

    network_key(address, 48, network, sizeof network);
    (void)snprintf(share.key, sizeof share.key, "unknown %s", network);
    return throttle_take_share(throttle_shared(), &share, &left) == 0;
}

static enum err too_many(struct http_request *req, unsigned seconds, struct why *why)
{
    http_set_header(req, "Retry-After", arena_printf(&req->arena, "%u", seconds));
    return fail(why, ERR_TOO_MANY, "too many failed sign-ins; try again in %u s", seconds);
}

enum err attempt_begin(struct auth *a, struct http_request *req, const char *name, const char *password,
                       struct sign_in_attempt *ret, struct why *why)
{
    attempt_describe(req, name, password, ret);
    uint64_t wait_ms = throttle_take(throttle_shared(), ret->user, ret->address);
    struct attempt_origin origin = origin_of(ret);

    ret->is_reserve = wait_ms && throttle_take_reserve(throttle_shared(), &origin);
    req->record.is_reserve_attempt = ret->is_reserve;
    if (!wait_ms)
        return OK;
    if (!ret->is_reserve)
        return too_many(req, (unsigned)((wait_ms + 999) / 1000), why);
    if (account_named(a, &req->arena, name) || unknown_name_is_checked(ret->address))
        return OK;
    return fail(why, ERR_TOO_MANY, "too many failed sign-ins");
}

void attempt_give_back(const struct sign_in_attempt *attempt)
{
    struct attempt_origin origin = origin_of(attempt);

    if (attempt->is_reserve)
        throttle_give_back_reserve(throttle_shared(), &origin);
    else
        throttle_give_back(throttle_shared(), attempt->user, attempt->address);
}

enum err auth_attempt(struct http_request *req, const char *name, struct why *why)
{
    struct sign_in_attempt attempt;

    return attempt_begin(worker_of(req)->auth, req, name, NULL, &attempt, why);
}

void auth_attempt_right(struct http_request *req, const char *name)
{
    struct sign_in_attempt attempt;

    attempt_describe(req, name, NULL, &attempt);
    attempt.is_reserve = req->record.is_reserve_attempt;
    attempt_give_back(&attempt);
}

enum err auth_attempt_refuse(struct http_request *req, struct why *why)
{
    return too_many(req, RESERVE_RETRY_S, why);
}
