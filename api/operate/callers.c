/* SPDX-License-Identifier: Apache-2.0 */
/* The busiest accounts, and their rate limits. The limits apply only to package requests, so the management
 * API stays available to lift them. */
#include <string.h>

#include "api/internal.h"
#include "api/operate/caller_table.h"
#include "api/settings.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/setting.h"

#define ACCOUNT_LIMITS "account_rate_limits" /* a stored setting: {NAME: requests per minute} */

enum { MINUTE_MS = 60000, BUSIEST_SHOWN = 50 };

static bool is_anonymous(const char *caller)
{
    return strncmp(caller, ANONYMOUS_CALLER, strlen(ANONYMOUS_CALLER)) == 0;
}

/* --- enforcing the limits --- */

/* Each worker's copy of the settings. */
static __thread struct {
    int64_t per_account, per_anonymous_address;
    bool has_account_limits;
} limits;

void rate_limits_apply(const struct worker *w)
{
    limits.per_account = settings_number(w, "rate_limit", "per_account");
    limits.per_anonymous_address = settings_number(w, "rate_limit", "per_anonymous_address");
    limits.has_account_limits = json_object_size(setting_now(w->reader, ACCOUNT_LIMITS)) > 0;
}

/* Requests per minute; 0: there is no limit. */
static int64_t caller_limit(const struct worker *w, const char *caller)
{
    if (is_anonymous(caller))
        return limits.per_anonymous_address;
    const json_t *own =
        limits.has_account_limits ? json_object_get(setting_now(w->reader, ACCOUNT_LIMITS), caller) : NULL;
    return own ? json_integer_value(own) : limits.per_account;
}

enum err rate_limit_charge(struct http_request *req, struct why *why)
{
    char buffer[CALLER_NAME_BYTES];

    if (req->explanation || req->record.is_charged /* before it was restarted */ ||
        (!limits.per_account && !limits.per_anonymous_address && !limits.has_account_limits))
        return OK;
    const char *caller = auth_caller_name(req, buffer);
    int64_t per_minute = caller_limit(worker_of(req), caller);
    uint64_t wait_ms = per_minute > 0 ? caller_table_admit(caller, per_minute) : 0;
    req->record.is_charged = per_minute > 0 && !wait_ms;
    if (!wait_ms)
        return OK;
    http_set_header(req, "Retry-After", arena_printf(&req->arena, "%u", (unsigned)((wait_ms + 999) / 1000)));
    return fail(
        why, ERR_TOO_MANY,
        "%s is limited to %lld requests per minute; slow down, or ask an administrator to raise the limit",
        is_anonymous(caller) ? "anonymous access from your address" : "your account", (long long)per_minute);
}

/* --- counting --- */

void caller_count(const struct http_request *req)
{
    char buffer[CALLER_NAME_BYTES];
    bool is_challenged_over_limit = req->status == 401 && req->has_retry_after;

    if (req->record.is_charged && req->status == 401) /* Many clients need a challenge for each request. */
        caller_table_refund(auth_caller_name(req, buffer));
    if (req->principal)
        caller_table_add(&(struct caller_load){ .name = auth_caller_name(req, buffer),
                                                .requests = 1,
                                                .rejected = req->status == 429 || is_challenged_over_limit,
                                                .bytes = (int64_t)(req->bytes_in + req->bytes_out) });
}

json_t *callers_take(const struct worker *w)
{
    json_t *callers = caller_table_take(), *row;
    size_t i;

    if (!download_addresses_wanted(w->reader))
        json_array_foreach (callers, i, row)
            if (is_anonymous(json_string_value(json_array_get(row, 0))))
                json_array_set_new(row, 0, json_string(ANONYMOUS_CALLER));
    return callers;
}

/* --- routes --- */

static void busiest_add(const struct caller_load *load, void *request)
{
    struct http_request *req = request;
    bool has_account = !is_anonymous(load->name);
    int64_t limit = caller_limit(worker_of(req), load->name);

    json_array_append_new(
        req->context,
        json_pack("{s:s*, s:s*, s:I, s:I, s:I, s:o*}", "account", has_account ? load->name : NULL, "address",
                  has_account ? NULL : load->name + strlen(ANONYMOUS_CALLER), "requests",
                  (json_int_t)load->requests, "rejected", (json_int_t)load->rejected, "bytes",
                  (json_int_t)load->bytes, "requests_per_minute", limit ? json_integer(limit) : NULL));
}

void busiest_accounts_get(struct http_request *req)
{
    const char *period = json_string_at(req->call->query, "period");
    struct meta_reader *r = worker_of(req)->reader;
    int64_t period_ms;
    struct why why;

    if (typed_duration_check("period", period && *period ? period : "5m", MINUTE_MS,
                             (int64_t)CALLER_LOAD_MINUTES * MINUTE_MS, &period_ms, &why) != OK) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return;
    }
    int64_t first_minute = (clock_wall_ms() - period_ms) / MINUTE_MS;
    json_t *items = json_array();
    req->context = items;
    caller_loads_each(r, first_minute, BUSIEST_SHOWN + 1, busiest_add, req);
    if (json_array_remove(items, BUSIEST_SHOWN) == 0)
        api_incomplete(req, "it has only the %d busiest accounts and addresses", BUSIEST_SHOWN);
    reply_json(req, 200,
               json_pack("{s:o, s:o}", "since", api_time(first_minute * MINUTE_MS), "items", items));
}

void rate_limits_get(struct http_request *req)
{
    json_t *stored = json_in(&req->arena, setting_get(worker_of(req)->reader, ACCOUNT_LIMITS));
    json_t *items = json_array(), *limit;
    const char *account;

    json_object_foreach (stored, account, limit)
        json_array_append_new(items,
                              json_pack("{s:s, s:O}", "account", account, "requests_per_minute", limit));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

void rate_limits_put(struct http_request *req)
{
    const char *account = req->params[0];
    struct user user;
    struct why why;

    if (user_get(worker_of(req)->reader, &req->arena, account, &user, NULL) != OK)
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "user or service account '%.100s' not found", account),
                     &why);
    else
        settings_merge(req, ACCOUNT_LIMITS,
                       json_pack("{s:O}", account, json_object_get(req->call->body, "requests_per_minute")));
}

void rate_limits_delete(struct http_request *req)
{
    const char *account = req->params[0];
    struct why why;

    if (json_object_get(setting_now(worker_of(req)->reader, ACCOUNT_LIMITS), account))
        settings_merge(req, ACCOUNT_LIMITS, json_pack("{s:n}", account));
    else
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "'%.100s' has no custom rate limit", account), &why);
}
