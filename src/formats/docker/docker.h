/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/docker.h: what the files of this folder share. `spec`: the OCI distribution
 * specification 1.1.
 *
 *   <image>/_manifests/<algorithm>/<hex>    a manifest, with its media type
 *   <image>/_tags/<tag>                     the same content
 *   <image>/_blobs/<algorithm>/<hex>
 *   .docker/<image>/_referrers/<algorithm>/<hex>   manifests that refer to the digest, as an image index
 *
 * No segment of an image's name begins with '_' or '.'. */
#ifndef FORMATS_DOCKER_H
#define FORMATS_DOCKER_H

#include <jansson.h>

#include "pantera/auth/image_roots.h"
#include "pantera/auth.h"
#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/image.h"
#include "pantera/registry.h"
#include "pantera/registry/document.h"
#include "pantera/registry/restore.h"
#include "pantera/reply.h"

#define MANIFEST_LIMIT MIB(4)   /* spec: registries should accept at least 4 MB */
#define CONFIG_LIMIT MIB(1)     /* an image configuration is read for its date */
#define REFERRERS_LIMIT MIB(16) /* the list for one subject */
enum { NAME_LIMIT = 255, TAG_LIMIT = 128, TAGS_LISTED = 100000, REFERENCES_LIMIT = 3000, PAGE_LIMIT = 1000 };

/* --- names.c: pure --- */

struct oci_digest {
    const char *algorithm; /* "sha256", "sha512": static */
    unsigned kind;         /* DIGEST_SHA256, DIGEST_SHA512 */
    char hex[129];
};
/* False unless `text` is a supported algorithm and its hex digits, in lower case. */
bool oci_digest_parse(const char *text, struct oci_digest *ret);
bool oci_digest_matches(const struct oci_digest *d, const struct digest_values *got);
/* "sha256:…" */
const char *oci_digest_text(struct arena *a, const struct oci_digest *d);
struct digest_values oci_digest_values(const struct oci_digest *d);
struct oci_digest oci_digest_of(const struct digest_values *d, unsigned kind);

bool oci_name_valid(const char *name);
bool oci_tag_valid(const char *tag);
/* Reads the digest in a tag like "sha256-HEX.sig", which cosign gives to signatures, attestations and SBOMs,
 * or "sha256-HEX", which is the specification's tag for a list of referrers. */
bool oci_tag_subject(struct arena *a, const char *tag, struct oci_digest *ret);

enum oci_what { OCI_NOTHING, OCI_MANIFEST, OCI_BLOB, OCI_UPLOADS, OCI_UPLOAD, OCI_TAGS, OCI_REFERRERS };
/* Parses the path after the repository: "<image>/manifests/<reference>", ... `reference` can also
 * be an upload's id. */
enum oci_what oci_path_parse(struct arena *a, const char *path, const char **ret_image,
                             const char **ret_reference);

const char *manifest_path(struct arena *a, const char *image, const struct oci_digest *d);
const char *blob_path(struct arena *a, const char *image, const struct oci_digest *d);
const char *tag_path(struct arena *a, const char *image, const char *tag);
const char *referrers_path(struct arena *a, const char *image, const struct oci_digest *subject);
/* Parses "3-7" (the spec's Content-Range) or "bytes 3-7/9" (RFC 9110). */
bool oci_range_parse(const char *text, int64_t *ret_first, int64_t *ret_last);

/* --- manifest.c: pure, for a pool thread --- */

struct oci_reference {
    struct oci_digest digest;
    bool manifest;        /* otherwise a blob */
    bool either;          /* unclear media type: manifest or blob */
    const char *platform; /* its name, or "" without one; NULL: it is not the image of a platform */
};
enum oci_dated { OCI_DATED_BY_NOTHING, OCI_DATED_BY_CONFIG, OCI_DATED_BY_IMAGE };
struct oci_manifest {
    const char *media_type;
    const char *artifact_type; /* shown in a referrers list; or NULL */
    enum oci_kind kind;
    json_t *doubtful_layers; /* NULL for an image; the arena releases it */
    bool has_subject;
    struct oci_digest subject;
    struct oci_reference *references; /* must exist before a push; no duplicates */
    unsigned reference_count;
    json_t *annotations; /* or NULL; the arena releases it */
    /* If the manifest has no creation date: the object that has one, an image's configuration or
     * one image of an index. */
    enum oci_dated dated_by_kind;
    struct oci_digest dated_by;
};
extern const struct document_kind oci_content; /* needs.c: document_kind.content of a manifest */
/* Parses a pushed manifest strictly. BAD_REQUEST: it violates the specification. `content_type`:
 * from the request, or NULL. */
enum err oci_manifest_parse(struct arena *a, const char *data, size_t size, const char *content_type,
                            struct oci_manifest *ret, struct why *why);
/* Parses an upstream manifest leniently. `references` has only manifests, at most
 * REFERENCES_LIMIT. */
enum err oci_manifest_read(struct arena *a, const char *data, size_t size, const char *content_type,
                           struct oci_manifest *ret, struct why *why);
/* Detects a manifest by its members. An image configuration is not a manifest. */
bool oci_is_manifest(const char *data, size_t size);

/* The annotation org.opencontainers.image.created; 0: missing. */
int64_t oci_manifest_created_ms(const struct oci_manifest *m);

/* --- referrers.c --- */

/* The entry of a manifest in the list of its subject: a new object. */
json_t *referrers_descriptor(const struct oci_manifest *m, const char *digest, size_t size);
/* Adds `descriptor` to the list `data` (NULL: no list yet), and replaces an entry with the same
 * digest. */
enum err referrers_add(const char *data, size_t size, json_t *descriptor, struct buf *ret, struct why *why);
/* Removes `digest` from the list. AGAIN: it is not in the list. OK with an empty *ret: the list is
 * empty now. */
enum err referrers_remove(const char *data, size_t size, const char *digest, struct buf *ret,
                          struct why *why);
/* Merges lists without duplicate digests. `artifact_type` NULL: any type. Invalid sources are
 * skipped. */
enum err referrers_join(const struct document_source *sources, unsigned count, const char *artifact_type,
                        struct buf *ret, struct why *why);

/* --- one request: docker.c --- */

struct oci_call { /* in the request's arena, like all that its members point to */
    struct http_request *req;
    const char *base; /* "/v2", with the prefix of the request's path */
    struct repo_ref repo;
    const char *image, *name; /* name: as the client writes it, mostly "<repo>/<image>" */
    const char *reference;
    /* library.c: the image as the client wrote it, once `image` is the one below library/; else NULL */
    const char *short_image;
    enum err short_err; /* what the request for short_image gave */
    struct why short_why;
    struct oci_digest digest;      /* of the manifest that is about to be sent */
    bool is_disguised_image;       /* remote_manifest.c: that manifest is an image only by its layers */
    bool has_other_image;          /* remote.c: `image` is one that shares the wanted layer */
    struct repo_ref tag_owner;     /* remote_manifest.c: the member that has the requested tag */
    struct tag_search *tag_search; /* remote_tag.c */
    bool tag_moved;                /* remote_manifest.c: the request has begun again because of that */
    struct {                       /* the manifest that a proxy or a group last tried to send */
        const char *path, *digest; /* digest NULL: it was not judged, and `member` is unset */
        struct repo_ref member;
    } pull;
};
/* Finds the repository again after an asynchronous step. NULL: it was deleted; the error reply is
 * sent. */
const struct repo *oci_repo(struct oci_call *c);
/* True if the client may be asking whether its push can leave this blob or manifest out. */
bool oci_is_push_probe(const struct oci_call *c, const struct repo *repo);
enum oci_action { OCI_PULL, OCI_PUSH, OCI_OVERWRITE, OCI_DELETE };
bool oci_may(const struct http_request *req, const char *repo, const char *image, enum oci_action action);
/* The user without the token's scope: has all permissions of the user. */
struct principal oci_user(const struct http_request *req);

/* Replies with an error in the spec's format. `code`: one of the spec's codes. */
void oci_fail(struct http_request *req, int status, const char *code, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Replies with an error of the registry. `missing`: the code for NOT_FOUND. */
void oci_fail_as(struct http_request *req, enum err e, const struct why *why, const char *missing);
/* The same for a step of a push. If the quota is the reason, it first frees the push's earlier layers. */
void oci_push_fail(struct oci_call *c, enum err e, const struct why *why, const char *missing);
void oci_not_allowed(struct http_request *req, const char *allow);
void oci_location(struct oci_call *c, const char *kind, const char *reference);
/* Replies with JSON read from this node's replica, if the node is still current. Takes `body`. */
void oci_json(struct http_request *req, const char *type, json_t *body);

void oci_blob(struct oci_call *c, const struct repo *repo);    /* blobs.c */
void oci_uploads(struct oci_call *c, const struct repo *repo); /* uploads.c */
void oci_upload(struct oci_call *c, const struct repo *repo);
/* Records the download of a tag, or of a manifest that is sent as a document. A HEAD of a tag counts, because
 * clients pull by the digest that it gives. */
void oci_note_pull(struct oci_call *c, const struct repo *repo, const char *version);
/* Calls `allowed`, or replies if a rule for pulls refuses the manifest that `member` would send. */
void oci_pull_check(struct oci_call *c, const struct repo *repo, const struct repo *member,
                    const struct oci_digest *digest, void (*allowed)(void *arg), void *arg);
void oci_manifest(struct oci_call *c, const struct repo *repo);        /* manifests.c */
extern const struct publish oci_manifest_publish;                      /* push.c */
void oci_manifest_put(struct oci_call *c, const struct repo *repo);    /* push.c */
void oci_manifest_delete(struct oci_call *c, const struct repo *repo); /* unpush.c */
void oci_set_warnings(struct http_request *req);   /* unpush.c: those of reply_warn, in the header Warning */
void oci_answer_deleted(struct http_request *req); /* unpush.c: 202, with the request's warnings */
/* unpush.c. Replies to the DELETE of `path` with 202 if that file has just been deleted with its image. */
bool oci_answer_collected(struct oci_call *c, const struct repo *repo, const char *path);
struct upload;
struct deleted_manifest;
/* references.c, for publish.compare. NOT_FOUND: `m` refers to a part that is missing. `is_new`: `m` itself
 * is not stored yet. *read is NULL at first, and keeps its value between the calls for one upload. */
enum err oci_references_check(struct upload *u, struct worker *w, const struct repo *repo,
                              const struct oci_manifest *m, bool is_new, struct deleted_manifest **read,
                              struct why *why);
struct format_needs;
bool oci_needs(struct arena *a, const char *path, const char *data, size_t size, struct format_needs *ret);
/* Adds the manifest and the blob of each digest in the text to ret->paths, except that of a base image. */
void oci_digests_need(struct arena *a, const char *image, const char *text, struct format_needs *ret);
restore_fn oci_restore; /* restore.c */
/* False: `path` is not that of a manifest. */
bool oci_manifest_at(struct arena *a, const char *path, const char **ret_image, struct oci_digest *ret);
void oci_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                registry_done_cb *done);
void oci_tags(struct oci_call *c, const struct repo *repo); /* lists.c */
void oci_tags_reply(struct oci_call *c, json_t *tags);      /* takes all tags, sends a page */
void oci_catalog(struct http_request *req, const char *base);
struct oci_names { /* a list that grows in its arena */
    struct arena *arena;
    const char **list;
    size_t count;
};
void oci_names_add(struct oci_names *n, const char *name);         /* a copy */
void oci_referrers(struct oci_call *c, const struct repo *repo);   /* referrers_get.c */
void remote_manifest(struct oci_call *c, const struct repo *repo); /* remote_manifest.c */
/* remote.c. True if a hosted repository has a manifest of that name, which may be an attachment. */
bool remote_owns(struct registry *r, struct arena *a, const struct repo *repo, const char *image);
void remote_blob(struct oci_call *c, const struct repo *repo, const struct oci_digest *digest);
/* registry_judges for the image of the call, under each of its names. */
bool remote_judges(struct oci_call *c, const struct repo *repo);
/* Tells whether an upstream has the image under any tag. */
const struct document *remote_first_tags(struct arena *a, const char *image);
void remote_tags(struct oci_call *c, const struct repo *repo);
/* library.c: c->image, or its name below library/ if only a third-party repository has that. */
const char *library_name(struct oci_call *c, const struct repo *repo);
/* library.c: true if library/ was added because no member has the short name, not because one fails. */
bool library_name_is_certain(const struct oci_call *c);
/* library.c: a request to a proxy or group has failed with `e`. Calls `again` with the image below library/
 * if that may help, and otherwise replies with the error. `missing`: the code for NOT_FOUND. */
void remote_failed(struct oci_call *c, enum err e, const struct why *why, const char *missing,
                   void (*again)(struct oci_call *c, const struct repo *repo));
void oci_ping(struct http_request *req); /* token.c */
void oci_token(struct http_request *req, const struct repo *repo, const char *const *values);
void oci_challenge(struct http_request *req);
/* Replies 401 with the required scope. Call it if the user has the permission, but the token's
 * scope does not include it. `name` is NULL for the catalog. `needs_member`: the right on the member that
 * takes a group's uploads counts. */
void oci_narrow(struct http_request *req, const char *name, enum oci_action action, bool needs_member);

struct copy_plan;
enum err oci_copy(struct copy_plan *plan, struct why *why); /* image/copy.c */

#endif
