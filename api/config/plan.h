/* SPDX-License-Identifier: Apache-2.0 */
/* The internal interface of POST /config/plan, and of read-only access to the whole configuration. README.md
 * describes both. */
#ifndef API_CONFIG_PLAN_H
#define API_CONFIG_PLAN_H

#include "api/internal.h"
#include "pantera/meta/draft.h"

/* --- trial.c --- */
/* Runs `request`, a {method, path, body?, if_match?} of the plan `outer`. Returns a new {status, body}. */
json_t *trial_run(struct http_request *outer, struct meta_draft *draft, bool is_preview,
                  const json_t *request);
/* Like auth_propose, but on the request's draft. Calls `done` before it returns. */
void trial_propose(struct http_request *req, const char *op, json_t *args, auth_proposed_cb *done, void *arg);

/* --- readers.c --- */
bool request_reads_configuration(struct http_request *req);
void configuration_guard(struct http_request *req); /* replaces auth_guard for those routes */
void principal_widen(struct http_request *req);     /* gives all rights until the request ends */
bool may_change_objects(const struct principal *p); /* of any kind */
bool caller_gets_preview(const struct principal *p);

/* --- from other files of api/ --- */
enum err api_route_find(struct http_request *req, struct why *why);
/* input_dispatch for a body that is in memory; NULL: there is no body. */
void input_dispatch_trial(struct http_request *req, const json_t *description, json_t *body,
                          struct meta_draft *draft);
bool may_read_object(struct http_request *req, const char *kind, const char *name);

#endif
