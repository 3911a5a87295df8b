/* SPDX-License-Identifier: Apache-2.0 */
/* Calls a format's handler for a request's method and path, after a permission check.
 * Not here: authentication (the guard). */
#ifndef FORMATS_VERBS_H
#define FORMATS_VERBS_H

#include "pantera/format.h"

/* The repository that `action` applies to if a client sends it to the address of `repo`. A group with
 * `upload_to` passes every change on to that member, also yanks and deletions; it never changes another. */
const struct repo *format_target(struct http_request *req, const struct repo *repo, enum repo_action action);
/* Checks the caller's right on that repository, and limits the request to the caller's reach
 * (registry/reach.h). The errors of refusal_repo; FORBIDDEN also for a group that is read-only. */
enum err format_permit(struct http_request *req, const struct repo *repo, enum repo_action action,
                       struct why *why);
/* The end of the message that refuses an upload to a proxy or a group. */
const char *format_upload_advice(const struct repo *repo);

struct format_verb {
    unsigned methods; /* 0 ends the list */
    enum repo_action action;
    void (*handle)(struct http_request *req, const struct repo *repo, const char *path);
};

/* The handler gets the repository of format_target. Proxies and other groups are read-only, except that
 * cached files of a proxy can be deleted. `failed` replies to refused requests: METHOD (with Allow) or the
 * error of format_permit. OPTIONS never gets here: it is answered earlier. */
void format_dispatch(struct http_request *req, const struct repo *repo, const char *path,
                     const struct format_verb *verbs, registry_fail_cb *failed);

/* The same for a format whose paths have fixed forms. */
struct format_route { /* the first that fits is used; methods 0 ends the list */
    unsigned methods;
    enum repo_action action;
    /* "crates/:name/:version/download": from its last colon on, a segment can be anything but empty.
     * "index/..." is everything below index/, also nothing. */
    const char *path;
    /* `values`: what stood for the segments with a colon and for "..."; the request's memory */
    void (*handle)(struct http_request *req, const struct repo *repo, const char *const *values);
};
void format_route(struct http_request *req, const struct repo *repo, const char *path,
                  const struct format_route *routes);

/* True if `path` has the form of a route's path. Fills `values` as for the route's handler. */
enum { FORMAT_PATH_VALUES = 5 };
bool format_path_fits(struct arena *a, const char *form, const char *path,
                      const char *values[FORMAT_PATH_VALUES]);
/* The handler of a route that deletes the file that its first parameter names. */
void format_delete_file(struct http_request *req, const struct repo *repo, const char *const *params);

#endif
