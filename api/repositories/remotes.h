/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the remotes of a proxy for a request (remotes.c). */
#ifndef API_REMOTES_H
#define API_REMOTES_H

#include "pantera/api.h"
#include "pantera/meta/repositories/repository.h"

/* `report`: {remotes, warnings}, as POST /api/v1/remotes/test answers; it lives as long as the request. */
typedef void remotes_tested_cb(struct http_request *req, json_t *report);

/* Tidies the URLs in `remotes`, and checks the list. BAD_REQUEST. */
enum err remotes_understand(struct arena *a, json_t *remotes, struct why *why);
/* Fetches an index of each remote that remotes_understand has accepted. `type`: the format or a type of it;
 * NULL: unknown. `stored`: the repository whose secrets the masks in `remotes` stand for, or NULL. Calls
 * `done` once, possibly inside the call, but not if the request has ended. */
void remotes_test(struct http_request *req, const char *type, const json_t *remotes,
                  const struct repository_row *stored, remotes_tested_cb *done);
/* Answers the request that has just saved a repository, with warnings of remotes that can't be reached or
 * that refuse their credentials. */
void remotes_probe(struct http_request *req, const json_t *repo);

#endif
