/* SPDX-License-Identifier: Apache-2.0 */
/* Serves a detached signature, such as Release.gpg, that matches the root index (Release) which this
 * repository serves. It reads the root index first, to learn its digest and the member that it comes from,
 * and then asks that member for the signature (pantera/packages/suite_signature.h). */
#include "pantera/packages/suite_signature.h"

#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "pantera/worker.h"

enum { HEX_LENGTH = 64 };

struct signature_request { /* in the request's arena */
    const struct suite_signature *kind;
    const char *root_path, *path;
    struct repo_ref member;
};

static const char *root_digest(struct arena *a, const struct document_source *root)
{
    char *hex = arena_alloc(a, HEX_LENGTH + 1);
    unsigned char digest[32];

    sha256(root->data, root->size, digest);
    hex_encode(digest, sizeof digest, hex);
    return hex;
}

static const char *stored_path(struct arena *a, const char *hex, const char *path)
{
    const char *name = path_file_name(path);

    return arena_printf(a, "%.*s%.*s-%s", (int)(name - path), path, HEX_LENGTH, hex, name);
}

const char *suite_signature_path(struct arena *a, const struct document_source *root, const char *path)
{
    return stored_path(a, root_digest(a, root), path);
}

/* Identifies the root index that clients get, as the text "DIGEST MEMBER" that on_root reads. */
enum err suite_signed_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    return buf_printf(ret, "%s %s", root_digest(q->arena, sources), sources->repo);
}

static const struct document_kind signature_kind = { .name = "suite-signature",
                                                     .limit = MIB(1),
                                                     .compose = document_pass };
DOCUMENT_NAMED(signature_kind);

static struct document signature_document(struct arena *a, const char *root_hex, const char *root_path,
                                          const char *path)
{
    return (struct document){ .kind = &signature_kind,
                              .path = stored_path(a, root_hex, path),
                              .signs = root_path,
                              .url_path = percent_encode(a, path, true) };
}

struct document suite_signature_document(struct arena *a, const struct document_source *root,
                                         const char *root_path, const char *path)
{
    return signature_document(a, root_digest(a, root), root_path, path);
}

/* Releases up to 0.4.0 stored a signature under its plain path. */
static void on_signature_failed(struct http_request *req, enum err e, const struct why *why)
{
    const struct signature_request *wanted = req->context;
    const struct repo *proxy = repo_ref_get(worker_of(req)->registry, &wanted->member);

    if (!err_is_outage(e) || !proxy || !registry_get(req, proxy, wanted->path, reply_fail))
        reply_fail(req, e, why);
}

static void on_root(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    struct signature_request *wanted = arg;
    struct arena *a = &req->arena;

    if (e != OK) {
        reply_fail(req, e, why);
        return;
    }
    const char *origin = arena_strndup(a, data, size), *name = strchr(origin, ' ');
    const struct repo *member = name ? registry_repo(worker_of(req)->registry, name + 1) : NULL;
    const struct document d = signature_document(a, origin, wanted->root_path, wanted->path);
    if (!member) {
        reply_fail(req, ERR_NOT_FOUND, why);
    } else if (repository_kind(member) == REPO_LOCAL) {
        wanted->kind->hosted_get(req, member, wanted->path);
    } else {
        wanted->member = repo_ref_of(member);
        req->context = wanted;
        registry_document(req, member, &d, on_signature_failed);
    }
}

void suite_signature_get(struct http_request *req, const struct repo *repo,
                         const struct suite_signature *kind, const char *root_path, const char *path)
{
    const struct signature_request wanted = { .kind = kind, .root_path = root_path, .path = path };
    const struct document root = { .kind = &kind->root, .path = root_path };

    registry_document_read(req, repo, &root, on_root, arena_memdup(&req->arena, &wanted, sizeof wanted));
}
