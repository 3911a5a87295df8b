/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a repository that a caller may use, if the roles name packages or paths (auth/patterns.h).
 * What:      a handler that knows about patterns calls reach_enter instead of may_repo. That limits the
 *            request (req->reach), and from then on every verb of the registry and of the packages engine
 *            checks the identity of what it serves or changes. A verb refuses what has no identity, so a
 *            format cannot forget the check. A reach of NULL is the whole repository and costs nothing.
 * Errors:    a package that the caller may not read looks like a missing one: NOT_FOUND, or UNAUTHORIZED
 *            without credentials. A refused change is FORBIDDEN.
 * Threads:   a reach is immutable, so any thread can use the functions without a request or a registry.
 * Ownership: a reach belongs to the arena that it was made in.
 *
 *     if (!reach_enter(req, repo, REPO_READ))
 *         ... refusal_repo ...
 *     registry_file(req, repo, &want, reply_fail); */
#ifndef PANTERA_REACH_H
#define PANTERA_REACH_H

#include "pantera/auth/patterns.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/registry.h"

struct reach {
    const char *repo, *type;
    enum repo_action action;
    const char *const *patterns; /* in the format's normal form; the list ends with NULL */
};

/* NULL: the action is allowed on the whole repository. Without any right, the reach has no patterns. */
const struct reach *reach_of(struct arena *a, const struct principal *p, const char *repo, const char *type,
                             enum repo_action action);
const struct reach *reach_copy(struct arena *a, const struct reach *reach);
/* Limits the request to the caller's reach. False: the action is allowed nowhere in the repository. */
MUST_USE bool reach_enter(struct http_request *req, const struct repo *repo, enum repo_action action);
/* Ends the limit, because the rest of the request is about something that was checked or that is public. */
void reach_lift(struct http_request *req);

/* --- questions; a reach of NULL has everything --- */

/* The format decides whether the path or the package counts. Either can be NULL. */
bool reach_has(const struct reach *reach, const char *path, const char *package);
/* The same for a stored file, whose row says which package it belongs to. */
bool reach_has_file(const struct reach *reach, const struct artifact_label *file);
bool reach_has_stored(const struct reach *reach, struct worker *w, const struct repo *repo, const char *path);
/* The same for the path in an event: a file or a package's index, which may not exist any more. */
bool reach_had_file(const struct reach *reach, struct worker *w, const struct repo *repo, const char *path);
/* True if the indexes of the format cannot be filtered, and `reach` is for reading. */
bool reach_has_indexes(const struct reach *reach);
/* As registry_list, without the entries that the caller must not see. TOO_BIG: the caller may see none of the
 * next 20,000 entries. */
enum err reach_list(const struct reach *reach, struct worker *w, struct arena *a, const struct repo *repo,
                    const char *folder, const char *after, unsigned limit, struct registry_entry **ret,
                    unsigned *ret_count, bool *ret_more);
#define REACH_LIST_TOO_BIG                                                                                   \
    "this folder has too many entries to filter by your permissions; list one of its subfolders instead"
/* True if lists show this folder, because it leads to files within the reach. */
bool reach_shows_folder(const struct reach *reach, struct worker *w, const struct repo *repo,
                        const char *folder);

/* --- checks of a request --- */

/* The error for `subject`, a name or path outside the reach. `req` may be NULL for a change. */
enum err reach_refusal(const struct reach *reach, const struct http_request *req, const char *subject,
                       struct why *why);
/* Checks reach_has. False: `failed` has got the refusal. */
MUST_USE bool reach_admits(struct http_request *req, const char *path, const char *package,
                           registry_fail_cb *failed);
/* Checks the file `path`, or with `tree` all files below it, and lifts the limit, so that the deletion can go
 * on to the indexes. False: `failed` has got the refusal. */
MUST_USE bool reach_admits_deletion(struct http_request *req, const struct repo *repo, const char *path,
                                    bool tree, registry_fail_cb *failed);

#endif
