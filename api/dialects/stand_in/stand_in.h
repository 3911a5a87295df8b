/* SPDX-License-Identifier: Apache-2.0 */
/* Dialects of the repository port, with which Pantera stands in for another repository manager.
 * What:     such a dialect owns some beginnings of paths, also after a global prefix. A path of the dialect
 *           is either the address of a repository, which the repository's format answers, or a route of the
 *           other system's API.
 * Not here: permissions and the rules of repositories. The formats and the operations decide as always.
 * Paths:    without a leading slash.
 * Threads:  the worker's loop. */
#ifndef API_STAND_IN_H
#define API_STAND_IN_H

#include "api/dialects/dialect.h"
#include "pantera/registry.h"

struct stand_in {
    const char *name;
    size_t enabled;           /* where struct config has its switch */
    const char *const *roots; /* the beginnings of its paths, each with a slash; the list ends with NULL */
    /* Returns the part of `path` that begins with a repository's name. NULL: the path belongs to the API. */
    const char *(*address)(const char *path);
    /* Answers an authenticated request for an address. `path` follows the repository's name. */
    void (*serve)(struct http_request *req, const struct repo *repo, const char *path);
    /* Translates the request before anything else reads it. `address` may be NULL. NULL: nothing to do. */
    void (*prepare)(struct http_request *req, const char *address);
    const struct api_route *routes; /* of its API; the patterns are whole paths */
    unsigned route_count;
    http_error_form *error;
};
extern const struct stand_in stand_in_nexus, stand_in_artifactory;

/* --- for the repository port: stand_in.c --- */

void stand_ins_init(void); /* builds the routers */
/* The first step of a request. True: the request is for the API of a dialect, which answers it. */
bool stand_in_enter(struct http_request *req);
/* As stand_in.address of the dialect that owns `whole`. NULL also if no dialect does. */
const char *stand_in_address(struct http_request *req, const char *whole);
/* Passes a request to the repository's format, through the dialect that owns its path, if there is one. */
void stand_in_serve(struct http_request *req, const struct repo *repo, const char *path);

/* --- for the dialects: stand_in.c --- */

/* The URL of the repository port as the client uses it, with the global prefix and without a last slash. */
const char *stand_in_url(struct http_request *req);
/* A new array with what `describe` makes of each repository that the caller may read, unless that is NULL. */
json_t *stand_in_repositories(struct http_request *req,
                              json_t *(*describe)(struct http_request *req, const struct repo *repo));
/* The URL of a proxy's first remote. NULL also if the caller may not read configurations. */
const char *stand_in_remote(struct http_request *req, const struct repo *repo);
/* Returns what follows `start` in `text`, or NULL if `text` begins differently. */
const char *after_start(const char *text, const char *start);

/* --- layouts.c --- */

/* True if a hosted repository or a proxy has a file at `path` that is not hidden. */
bool layout_has(struct http_request *req, const struct repo *repo, const char *path);
bool layout_has_files_in(struct http_request *req, const struct repo *repo, const char *path);
/* Also true for an empty folder that a client has made. */
bool layout_has_folder(struct http_request *req, const struct repo *repo, const char *path);
/* Our path for the file or index that Nexus or Artifactory has at `path`; `path` itself if they agree. */
const char *layout_translate(struct http_request *req, const struct repo *repo, const char *path);
/* Lets the format answer for that path. A stored file also answers at the path that lists show. */
void layout_serve(struct http_request *req, const struct repo *repo, const char *path);

/* --- uploads.c: files that do not come by a format's protocol --- */

/* The hosted repository that takes the uploads to `name`, if the caller may write to a part of it. Sets
 * req->reach. NULL: the error response has been sent. */
const struct repo *upload_repo(struct http_request *req, const char *name);
bool upload_is_possible(const struct repo *repo);
unsigned upload_digests(const struct repo *repo);
/* The order for registry_put_as or registry_put_stage. BAD_REQUEST: the format has no such files. */
enum err upload_order(struct http_request *req, const struct repo *repo, const char *path,
                      struct registry_put_order *ret, struct why *why);

#endif
