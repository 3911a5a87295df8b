/* SPDX-License-Identifier: Apache-2.0 */
/* api/internal.h: functions that several files of api/ use. */
#ifndef API_INTERNAL_H
#define API_INTERNAL_H

#include "pantera/api.h"
#include "pantera/auth/account.h"
#include "pantera/format.h"

#define ROUTE(method, pattern, permission, handler, limit, summary) void handler(struct http_request *req);
#include "api/routes.def"
#undef ROUTE

struct scrape;

extern const struct api_route api_routes[];
extern const unsigned api_routes_count;

/* --- metrics.c: each worker has its own counters; a reader adds them up --- */
void process_metrics(struct scrape *s); /* process_metrics.c */
void metrics_began(struct http_request *req);
/* The request waited in gate.c. `current`: the node became current; otherwise the wait timed out. */
void metrics_waited(struct http_request *req, bool current);
void metrics_finished(struct http_request *req);
/* Totals since the start, for the repository and management ports, without health probes. Any thread. */
struct traffic {
    uint64_t requests, errors, bytes_in, bytes_out; /* errors: answered with 5xx */
};
void metrics_traffic(struct traffic *ret);

/* --- dashboard.c --- */
void dashboard_tick(struct worker *w); /* twice a second, on worker 0 */
int64_t dashboard_readable_artifacts(struct http_request *req);
/* --- repositories/storage_settings.c: on worker 0 --- */
void storage_settings_tick(struct worker *w);
void storage_settings_stop(void);
/* --- operate/callers.c --- */
void rate_limits_apply(const struct worker *w); /* the settings have changed */
/* Counts a package request against its caller's rate limit. With TOO_MANY, it also sets Retry-After. */
enum err rate_limit_charge(struct http_request *req, struct why *why);
void caller_count(const struct http_request *req); /* the request has finished */
json_t *callers_take(const struct worker *w);      /* for dashboard.flush: the counts since the last call */
/* --- auth.c: FORBIDDEN if a page of another site asks for a session in cookies --- */
enum err session_cookies_check(struct http_request *req, struct why *why);
/* --- exceptions.c: the caller may change what concerns all repositories. False: the 403 has been
 *     sent --- */
bool may_everywhere(struct http_request *req);

/* --- gate.c: calls `enter` as soon as this node is current, and after meta.cluster.wait_ms at the
 *     latest. `needs_copies`: also waits for the rows of files that proxies have just sent --- */
void gate_enter(struct http_request *req, bool needs_copies, void (*enter)(struct http_request *req));
void gate_start(struct worker *w);
void gate_stop(struct worker *w);

/* --- console.c: true if the request was for the web console, and has its answer. console_redirect sends
 *     browsers that open the repository port there --- */
#define CONSOLE_PATH "/console"
#define CONSOLE_RESERVED_PATH "/.console" /* no repository can have this name */
bool console_serve(struct http_request *req);
bool console_redirect(struct http_request *req);
bool is_from_browser(const struct http_request *req);

/* --- shared_port.c --- */
/* True if the request came to a shared port, and is for the management API or the console. It then has the
 * listener options of the management API. */
bool shared_port_divert(struct http_request *req);
/* For a request that has passed the gate. True: it was for the console, which has replied. */
bool shared_port_serve_console(struct http_request *req);
bool console_name_is_taken(struct http_request *req); /* by a repository or a global prefix */

/* --- repository_port.c: handles req->target as that port does, for the signed-in caller (explain.c) --- */
void api_repository_rehearse(struct http_request *req);
/* `whole`: a path without its leading slash. */
const char *without_global_prefix(struct http_request *req, const char *whole);
/* --- events.c --- */
/* Answers with a stream of events. `greeting`: further lines of its first message, or "". */
void events_stream(struct http_request *req, const char *greeting);
void events_start(struct worker *w);
void events_stop(void);
/* --- operate/periodic.c --- */
void periodic_metrics(struct scrape *s, struct meta_reader *r);
/* --- webhooks/courier.c --- */
void webhooks_stop(struct worker *w);
void webhooks_metrics(struct scrape *s, struct meta_reader *r);

/* --- access_log.c --- */
void access_log_write(struct http_request *req);

/* dispatch.c: the steps of a request to req->route after auth_guard (auth_guard_cb). */
void api_guarded(struct http_request *req, enum err e, const struct why *why, void *arg);
/* The user must change the password before doing what this request asks for. */
bool must_change_first(const struct http_request *req);
static inline const struct principal *principal_of(const struct http_request *req)
{
    return req->principal;
}
/* --- import.c: PUT /.import/<repository>/<path>; `whole` is the path after ".import/" --- */
void import_handle(struct http_request *req, const char *whole);
void import_refuse(struct http_request *req, enum err e, const struct why *why);
/* --- tokens.c: makes an API token for the caller, or for the account `service` --- */
void token_generate(struct http_request *req, const char *service);
/* --- tokens.c: lists a user's API tokens; revokes a token ("api") or ends a session ("refresh") --- */
void tokens_answer(struct http_request *req, const char *user);
void token_revoke(struct http_request *req, const char *user, const char *id, const char *type);
/* --- auth.c: creates an access and a refresh token for `p` and sends them. `spent`: the refresh
 *     token that is exchanged for them; NULL: the user has just signed in --- */
void session_begin(struct http_request *req, const struct principal *p, const struct principal *spent);
/* Proposes `op` (takes args), which revokes all tokens of the caller. `session` has the caller's
 * new tokens, {token, refresh_token, expires_in}, borrowed; NULL after an error. */
typedef void session_replaced_cb(struct http_request *req, enum err e, const struct why *why,
                                 json_t *session);
void session_replace(struct http_request *req, const char *op, json_t *args, session_replaced_cb *done);
/* --- mfa.c: checks the second factor of req->principal after the password. mfa_ask sends the error
 *     response itself and calls `then` only if the code is right --- */
void mfa_ask(struct http_request *req, const char *code, void (*then)(struct http_request *req));
/* --- providers.c: all providers as [{id, type, priority, enabled, config}], secrets masked --- */
json_t *providers_describe(struct http_request *req);

/* --- config_objects.c: for routes whose schema names an `object` --- */
const char *config_object_name(struct http_request *req); /* NULL: the request creates one with a new id */
void dry_run_read(struct http_request *req);
void dry_run_reply(struct http_request *req, const char *change);
/* The steps before the handler, and after its operation. False: the request has been answered. */
bool config_object_enter(struct http_request *req);
bool config_object_changed(struct http_request *req, json_t *result);

#endif
