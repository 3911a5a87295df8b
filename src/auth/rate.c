/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how often clients may ask, and tells them with every response
 * (draft-ietf-httpapi-ratelimit-headers-06, section 3). Each node counts for itself. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"

static uv_once_t once = UV_ONCE_INIT;
/* Its own table, so that a flood of requests cannot make the server forget failed sign-ins. */
static struct throttle *table;

static void table_make(void)
{
    table = throttle_new(clock_mono_ms);
}

static void set_number(struct http_request *req, const char *name, long long value)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", value);
    http_set_header(req, name, text);
}

static void headers_set(struct http_request *req, const struct rate *rate, float left)
{
    long long full_in_ms = (long long)((1 - (double)left / rate->requests) * rate->seconds * 1000);
    if (rate->headers == RATE_STANDARD) {
        set_number(req, "RateLimit-Limit", rate->requests);
        set_number(req, "RateLimit-Remaining", (unsigned)left);
        set_number(req, "RateLimit-Reset", (full_in_ms + 999) / 1000);
    } else if (rate->headers == RATE_LEGACY) {
        set_number(req, "X-RateLimit-Limit", rate->requests);
        set_number(req, "X-RateLimit-Remaining", (unsigned)left);
        set_number(req, "X-RateLimit-Reset", clock_wall_ms() + full_in_ms);
    }
}

enum err auth_rate(struct http_request *req, const struct rate *rate, const char *who, struct why *why)
{
    struct share share = { .capacity = (float)rate->requests, .window_ms = rate->seconds * 1000 };
    char client[100];
    float left;
    network_key(req->peer ? req->peer : "", 64, client, sizeof client);
    snprintf(share.key, sizeof share.key, "%s %s %s", rate->name, who ? "user" : "from", who ? who : client);
    uv_once(&once, table_make);
    uint64_t wait_ms = throttle_take_share(table, &share, &left);
    headers_set(req, rate, left);
    if (!wait_ms)
        return OK;
    set_number(req, "Retry-After", (unsigned)((wait_ms + 999) / 1000));
    return fail(why, ERR_TOO_MANY, "rate limit exceeded: at most %u requests in %u seconds", rate->requests,
                rate->seconds);
}

const char *auth_caller_name(const struct http_request *req, char buffer[CALLER_NAME_BYTES])
{
    const struct principal *p = req->principal;
    size_t prefix = strlen(ANONYMOUS_CALLER);

    if (p && !p->anonymous)
        return p->name;
    memcpy(buffer, ANONYMOUS_CALLER, prefix + 1);
    network_key(req->peer ? req->peer : "", 64, buffer + prefix, CALLER_NAME_BYTES - prefix);
    return buffer;
}

uint64_t auth_caller_id(const struct http_request *req)
{
    char buffer[CALLER_NAME_BYTES];

    return hash_text(auth_caller_name(req, buffer));
}
