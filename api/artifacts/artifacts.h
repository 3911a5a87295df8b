/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers of the endpoints about artifacts. A function that returns NULL has
 * already sent the error response. */
#ifndef API_ARTIFACTS_H
#define API_ARTIFACTS_H

#include "pantera/api.h"
#include "pantera/registry.h"

/* The repository in the route, if the caller is allowed to do `action` there. Valid until control
 * returns to the loop. */
const struct repo *artifacts_repo(struct http_request *req, enum repo_action action);
const struct repo *artifacts_repo_named(struct http_request *req, const char *name, enum repo_action action);

enum artifacts_path_kind { PATH_FILE, PATH_ANY, PATH_ROOT_TOO };
/* Checks and normalises a path from a request body or ?path=. A leading slash is optional. */
const char *artifacts_path(struct http_request *req, const char *text, enum artifacts_path_kind kind);
const char *artifacts_query_path(struct http_request *req, enum artifacts_path_kind kind);

/* As artifacts_repo and artifacts_repo_named, but a right on some names is enough. The handler must then
 * respect req->reach (registry/reach.h). */
const struct repo *artifacts_part(struct http_request *req, enum repo_action action);
const struct repo *artifacts_part_named(struct http_request *req, const char *name, enum repo_action action);
/* The member from which a group serves the stored file at `path`; otherwise `repo` itself. */
const struct repo *artifacts_holder(struct http_request *req, const struct repo *repo, const char *path);
/* As format_clients.download_path, with its default. */
const char *artifacts_download_path(struct arena *a, const struct repo *repo, const char *stored);
/* As artifact_get, in the file's holder; a file beyond the request's reach is NOT_FOUND. */
struct artifact_row;
enum err artifacts_row(struct http_request *req, const struct repo *repo, const char *path,
                       struct artifact_row *ret);
/* As reach_has, for a package of which no file is known. */
bool artifacts_reach_has_name(struct arena *a, const struct reach *reach, const struct repo *repo,
                              const char *package);
/* Deletes a file, or with `tree` a folder, within the request's reach, unless packages need it. */
void artifacts_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                      registry_done_cb *done);
void artifacts_missing(struct http_request *req, const char *path); /* 404 */
/* {"sha256": hex, ...}; a new reference. */
json_t *artifacts_checksums(const struct digest_values *d);
/* install_source.c: the repository from which the caller's client should install a package of `repo`: a group
 * that serves the same package, or else `repo`. `path` or `package` may be NULL. */
const struct repo *install_source(struct http_request *req, const struct repo *repo, const char *path,
                                  const char *package);
/* The best group that the caller can read, and that has both `hosted` and a proxy; or NULL.
 * `preferred` names the group that wins if it qualifies, or is NULL. */
const struct repo *install_group(struct http_request *req, const struct repo *hosted, const char *preferred);
/* setup_sources.c: makes those of a hosted repository's `clients` that search all their sources install from
 * `group`, whose clients are `of_group`. Both can be NULL. Returns true if a client now uses the group. */
bool setup_clients_confine(struct arena *a, json_t *clients, const struct repo *hosted,
                           const struct repo *group, const json_t *of_group);
/* The field `sources` of GET .../setup; a new reference. */
json_t *setup_sources(struct http_request *req, const struct repo *repo);
/* The shell commands that install an artifact of `repo`, an array; a new reference. `path` NULL: the
 * release `name` `version`, of which no file is here yet. */
json_t *artifacts_install(struct http_request *req, const struct repo *repo, const char *path,
                          const char *name, const char *version);
/* The same, but always through `repo` itself. */
json_t *artifacts_instructions(struct http_request *req, const struct repo *repo, const char *path);
/* As artifacts_install, for a tag or a digest. `image` comes from format_images. */
json_t *artifacts_image_install(struct http_request *req, const struct repo *repo, const char *name,
                                const char *version, const json_t *image);

/* package_images.c: gives the versions of a member's page, which are by name, their kinds and downloads. */
void package_images_describe(struct http_request *req, const struct repo *member, const char *package,
                             const json_t *images, json_t *versions);
/* Moves platforms and attachments from the sorted versions of a page to its `parts`. */
void package_parts_separate(json_t *page);

/* package_merge.c: adds the page of a group's later member to `page`. Both have their versions by name. */
void package_page_merge(json_t *page, const json_t *later);
/* Removes a proxy's versions that the group has served from another proxy. */
void page_versions_yield(struct http_request *req, const struct repo *group, const struct repo *member,
                         const char *package, json_t *versions);

/* search.c: makes the job's query from `text`, ?repo= and ?type=. It sends no response, but sets j->err. */
struct search_job;
enum err search_query_read(struct http_request *req, struct search_job *j, const char *text);
/* The entry under whose name the caller sees a hit. NULL: its repository has been deleted. */
struct search_hit;
const struct search_repo *search_repo_of(const struct search_job *j, struct meta_reader *r,
                                         const struct search_hit *hit);

/* package_merge.c: as in downloads, the first member that has a version owns it. Until a page is sent, this
 * key marks the versions that it shows although the member does not have them. */
#define VERSION_UNLISTED "unlisted"
bool page_version_is_owned(const json_t *item);

/* package_list.c: whether `a` has a later `latest` than `b`. */
struct meta_format;
struct package_row;
bool package_row_is_later(const struct meta_format *rules, const struct package_row *a,
                          const struct package_row *b);

#define SEARCH_UNREAD_TEXTS                                                                                  \
    "it covers at most %d matching descriptions and import labels; add words to narrow the search"

#endif
