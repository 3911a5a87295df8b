/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/api.h: helpers for the handlers of the management API.
 * What:     rows of api/routes.def, JSON bodies, paging, proposals from a handler. reply.h sends the
 *           responses.
 * Order:    route → (OPTIONS, 404, 405) → guard (401, 403, 429, 503) → body limit (413) → input
 *           (400) → handler.
 * Threads:  the worker's loop.
 *
 *     ROUTE(GET, "/api/v1/users/:name", USER_READ, users_get, 0, "Get a user")
 *     void users_get(struct http_request *req) {
 *         struct user user;
 *         struct why why = { "" };
 *         enum err e = user_get(worker_of(req)->reader, &req->arena, req->params[0], &user, &why);
 *         if (e) { reply_fail(req, e, &why); return; }
 *         reply_json(req, 200, user_json(&user));
 *     } */
#ifndef PANTERA_API_H
#define PANTERA_API_H

#include <jansson.h>

#include "pantera/auth.h"
#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/http/call.h"
#include "pantera/reply.h"
#include "pantera/worker.h"

struct api_route {
    unsigned method;
    const char *pattern;
    enum permission permission;
    void (*handler)(struct http_request *req);
    size_t body_limit;
    const char *summary, *name;
};

/* --- for rows of api/routes.def, whose checked input is req->call --- */
/* Adds the members of the body that are not null to `args`, and returns it. */
json_t *api_with_body(struct http_request *req, json_t *args);
/* The members of the body that differ from `shown`, the answer of GET. The request's. */
json_t *api_changes(struct http_request *req, const json_t *shown);
json_int_t api_id(const char *text);             /* a segment of the path; -1 if it is not a number */
bool api_number(const char *text, int64_t *ret); /* false: NULL, or not a whole number */

/* --- for dialects, which answer mistakes in their own way --- */
/* Reads a JSON object from the request's body. On failure it answers by itself (400, 413) and
 * does not call `then`. `body` is a borrowed reference that is valid until the request ends. */
void api_body(struct http_request *req, void (*then)(struct http_request *req, json_t *body));
/* schema_check. False: the error has been sent. */
bool api_check(struct http_request *req, const json_t *schema, json_t *object);
/* A query as an object of texts; the arena's. A parameter with several values becomes a list. */
json_t *api_parameters(struct arena *a, const char *query);
/* The string member `key`, or NULL if it is absent. Sets *ret_bad if the member is not a string. */
const char *api_string(const json_t *object, const char *key, bool *ret_bad);

/* Reads `expires`: a time, or a duration from now. *ret_ms 0: never. BAD_REQUEST. */
enum err api_expiry(const json_t *value, int64_t *ret_ms, struct why *why);
json_t *api_time(int64_t ms); /* RFC 3339; 0: null */

/* Proposes an operation for this request. Takes `args`. Calls `then` only on success; `result`
 * is borrowed. A failure is answered with reply_fail. */
void api_propose(struct http_request *req, const char *op, json_t *args,
                 void (*then)(struct http_request *req, json_t *result));
/* Values of `then` that answer with that status and no body. */
void api_done_200(struct http_request *req, json_t *result);
void api_done_204(struct http_request *req, json_t *result);

/* page (0-based; negative or not a number: 0), size (default 20, 1..LIMIT_PAGE_SIZE). */
struct page {
    int64_t page, size;
    const char *q, *sort;
    bool descending;
};
void api_page(struct http_request *req, int64_t default_size, struct page *ret);
/* {"items", "page", "size", "total", "hasMore"}; takes items. */
json_t *api_page_json(const struct page *p, json_t *items, int64_t total);
/* Call it if a list stops at a limit, and no further page has the rest. The text says what was examined, and
 * how to find the rest. It becomes a warning, which the CLI and the console of every release show. Programs
 * get the header Pantera-Incomplete. */
void api_incomplete(struct http_request *req, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Sets up a new cluster from the configuration (auth_found). Calls `done` once, on the worker's
 * loop. `generated_password` is the admin's new password if the configuration gives none;
 * otherwise NULL. */
void auth_bootstrap(struct worker *w,
                    void (*done)(struct worker *w, enum err e, const char *generated_password));
/* Compares meta.storage with the storage 'default'. A new access key is tested and applied in the background;
 * other changes get a warning. Call it once, on worker 0. */
void storage_settings_check(struct worker *w);
/* Warns if PANTERA_USER_PASS is set, and is not the user's present password. */
void first_password_check(struct worker *w);

/* Callbacks of the listeners; main.c installs them. */
void api_on_request(struct http_request *req);            /* 8086 */
void api_on_repository_request(struct http_request *req); /* 8080: specials, then formats */
void api_on_shared_request(struct http_request *req);     /* 8080 with meta.single_port: both of these */
void api_on_metrics_request(struct http_request *req);    /* 8087 */
/* Sets address, `about` and the form of errors for the port that dialect `i` has (api/dialects/). False: it
 * has none. api_on_request handles its requests. */
enum { API_DIALECTS_MOST = 4 };
bool api_dialect_listener(const struct config *config, unsigned i, struct http_listener_options *ret);
void api_on_refused(struct http_request *req, enum err e, const char *text);
/* The forms of their errors, for `error_form` of the listeners. */
void api_error(struct http_request *req, struct reply_error *e);
void api_repository_error(struct http_request *req, struct reply_error *e);
void api_on_finished(struct http_request *req); /* access log, metrics */
/* Start and stop a worker's timer, which applies changed settings and saves the dashboard's
 * counters. On the worker's loop. */
void api_worker_start(struct worker *w);
void api_worker_stop(struct worker *w);
/* Starts the periodic work on this worker's loop. periodic_stop (worker/periodic.h) ends it. */
void api_periodic_start(struct worker *w);
/* Ends event streams, so that their clients continue on another node. Call it before http_server_drain. */
void api_worker_drain(struct worker *w);
void api_init(void); /* builds the routers; call it once, before any worker starts */

#endif
