/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/read.c: GET of a package's document (full or abbreviated), of one version, the
 * tags, a tarball or attestations. document.h handles hosted repositories, proxies and groups. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/formats/npm/compose.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/npm.h"

static bool pinned_document(const struct document *d, const char *package, struct arena *a,
                            struct document *ret);

static const struct document_kind packument = {
    .name = "packument",
    .limit = MIB(1024),
    .streamed = true,
    .compose = npm_compose,
    .find_package = npm_find_package,
    .targets = npm_targets,
    .pinned = pinned_document,
};

/* Always requests the full document from upstream, because the abbreviated one lacks the times that
 * policy needs. */
static struct document document_of(struct arena *a, const char *package, const char *variant)
{
    return (struct document){
        .kind = &packument,
        .path = npm_document_path(a, package),
        .package = package,
        .url_path = npm_url_name(a, package),
        .accept = "application/json",
        .variant = variant,
    };
}

static bool pinned_document(const struct document *d, const char *package, struct arena *a,
                            struct document *ret)
{
    if (!npm_name_valid(package))
        return false;
    *ret = document_of(a, package, strcmp(d->variant, NPM_FULL) == 0 ? NPM_FULL : NPM_SHORT);
    return true;
}

void npm_pins_find(struct http_request *req, const struct repo *repo, const char *package, pins_cb *done,
                   void *arg)
{
    const struct document d = document_of(&req->arena, package, NPM_SHORT);

    registry_pins_find(req, repo, &d, done, arg);
}

static void read_document(struct http_request *req, const struct repo *repo, const struct npm_path *path,
                          const char *variant)
{
    struct document d = document_of(&req->arena, path->package, variant);

    registry_document(req, repo, &d, npm_missing);
}

/* If Accept has both types, the client prefers the abbreviated document: npm lists it first, with a
 * higher weight. */
static const char *document_variant(struct http_request *req)
{
    const char *accept = http_header(req, "accept");

    /* Before a change, npm requests the full document with ?write (npm unpublish, npm
     * deprecate). */
    return accept && strstr(accept, "application/vnd.npm.install-v1+json") &&
                   !query_get(&req->arena, req->query, "write")
               ? NPM_SHORT
               : NPM_FULL;
}

static void read_tarball(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    const struct document index = document_of(&req->arena, path->package, NULL);
    const struct file_want want = {
        .path = path->file,
        .package = path->package,
        .version = path->version,
        .content_type = "application/octet-stream",
        .digest_kinds = DIGEST_SHA1 | DIGEST_SHA512,
        .index = &index,
        .locate = npm_locate,
    };

    registry_file(req, repo, &want, npm_missing);
}

/* Attestations never change, so they are served as published or as upstream sent them. */
static void read_attestations(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    struct arena *a = &req->arena;
    const struct file_want want = {
        .path = npm_attestations_path(a, path->package, path->version),
        .package = path->package,
        .url_path = arena_printf(a, "-/npm/v1/attestations/%s@%s", npm_url_name(a, path->package),
                                 percent_encode(a, path->version, false)),
        .accompanies = npm_tarball_path(a, path->package, path->version),
        .accept = "application/json",
        .content_type = "application/json",
    };

    registry_file(req, repo, &want, npm_missing);
}

void npm_read(struct http_request *req, const struct repo *repo, const struct npm_path *path)
{
    struct arena *a = &req->arena;

    if (path->what == NPM_PACKAGE)
        read_document(req, repo, path, document_variant(req));
    else if (path->what == NPM_MANIFEST)
        read_document(req, repo, path, arena_printf(a, NPM_ONE "%s", path->version));
    else if (path->what == NPM_TAGS && !path->word)
        read_document(req, repo, path, NPM_TAG_LIST);
    else if (path->what == NPM_TARBALL && !path->revision)
        read_tarball(req, repo, path);
    else if (path->what == NPM_ATTESTATIONS)
        read_attestations(req, repo, path);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path->whole);
}
