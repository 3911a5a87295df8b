/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/npm.h: what the files of this folder share: errors, changes of a package, the handlers. */
#ifndef NPM_NPM_H
#define NPM_NPM_H

#include "pantera/packages/package.h"
#include "pantera/reply.h"
#include "pantera/registry/pins.h"
#include "src/formats/common/account_routes.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/names.h"

/* Like reply_fail, but NOT_FOUND names the requested package. */
void npm_missing(struct http_request *req, enum err e, const struct why *why);

/* Replies {"ok": true, "id": package}. `package` NULL: the one in the request's path. */
/* True if the caller's roles allow the action on the package in the request's path. */
bool npm_may(struct http_request *req, const struct repo *repo, enum repo_action action);
void npm_ok(struct http_request *req, int status, const char *package);

/* --- change.c: all changes of a package's document --- */

typedef enum err npm_edit_fn(json_t *doc, struct upload *u, struct why *why);
struct npm_edit { /* upload.format: what `apply` needs */
    npm_edit_fn *apply;
    bool create, may_delete; /* create: the package can be new */
    const char *tag, *revision;
    json_t *body; /* what the client sent */
    struct npm_release release;
};
extern const struct package_document npm_packument;
/* For publish.from_inspect: carries the edit's `body`, and returns the edit. */
struct npm_edit *npm_body_parcel(struct parcel *p, struct upload *u);

void npm_tags(struct http_request *req, const struct repo *repo, const struct npm_path *path);
void npm_unpublish(struct http_request *req, const struct repo *repo, const struct npm_path *path);
/* Makes `u` the change that a document without a tarball describes (deprecate, unpublish, owner). */
void npm_replace(struct upload *u, const char *revision, json_t *body);

/* --- tail.c --- */
extern const struct tail_format npm_tail;
enum err npm_tail_merge(const struct buf *base, const struct buf *entries, struct buf *ret);

/* --- publish.c --- */
void npm_publish(struct http_request *req, const struct repo *repo, const struct npm_path *path);
extern const struct publish npm_tarball;

/* --- import.c: tarballs and package documents of another registry --- */
enum err npm_importable(const struct repo *repo, const char *path, struct why *why);
void npm_import(struct imported *m);

/* --- tarball.c: reads a tarball, on a pool thread. BAD_REQUEST: not a package; TOO_BIG --- */
enum err npm_tarball_read(int fd, struct arena *a, json_t **ret_manifest, struct npm_facts *ret,
                          struct why *why);

/* --- read.c --- */
void npm_pins_find(struct http_request *req, const struct repo *repo, const char *package, pins_cb *done,
                   void *arg);
void npm_read(struct http_request *req, const struct repo *repo, const struct npm_path *path);

/* --- search.c --- */
void npm_search(struct http_request *req, const struct repo *repo);

/* --- keys.c --- */
void npm_keys_get(struct http_request *req, const struct repo *repo);

/* --- audit.c: NPM_AUDIT and NPM_BULK, for a repository that is or has a proxy --- */
void npm_audit(struct http_request *req, const struct repo *repo);

/* --- account.c: whoami, login, logout, and all other paths that are not about a package --- */
account_handler npm_sign_in, npm_web_sign_in, npm_sign_out, npm_whoami, npm_user_get;
void npm_service(struct http_request *req, const struct repo *repo, const struct npm_path *path);
void npm_hide_token(struct http_request *req);
/* Reports a wrong password or one-time password, so that the client asks again or shows the
 * text. */
void npm_job_exchange(struct http_request *req, const struct repo *repo, const char *const *values);
void npm_refuse(struct http_request *req, enum err e, const struct why *why);

/* --- tokens.c: npm token, npm profile --- */
account_handler npm_tokens_list, npm_tokens_post, npm_tokens_delete, npm_profile_get, npm_profile_post;
void npm_token_revoke(struct http_request *req, const char *id);

#endif
