/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/checksums.c: .md5, .sha1, .sha256 and .sha512 of every file, which were computed when the
 * file was stored and are in its row, and of maven-metadata.xml. */
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/maven/maven.h"

static void checksum_reply(struct http_request *req, const struct digest_values *d, enum digest_kind kind)
{
    size_t size;
    const void *digest = maven_digest(d, kind, &size);
    char hex[129];

    hex_encode(digest, size, hex);
    http_reply(req, 200, "text/plain", hex, 2 * size);
}

bool maven_checksum_of(struct http_request *req, const struct repo *repo, const struct maven_path *p)
{
    struct worker *w = worker_of(req);
    struct registry_stat stat;

    if (registry_stat(w->registry, &req->arena, repo, p->file, &stat))
        return false;
    if (!(stat.digests.kinds & p->checksum))
        reply_refuse(req, ERR_NOT_FOUND, NULL);
    else if (!cluster_current(w->cluster))
        reply_fail(req, ERR_NOT_CURRENT, NULL);
    else
        checksum_reply(req, &stat.digests, p->checksum);
    return true;
}

void maven_checksum_get(struct http_request *req, const struct repo *repo, const char *path,
                        const struct maven_path *p)
{
    if (repository_kind(repo) != REPO_LOCAL)
        maven_elsewhere_checksum(req, repo, p);
    /* A path with a checksum's suffix is a plain file if the file that it would belong to does not exist. */
    else if (!maven_checksum_of(req, repo, p) && !registry_get(req, repo, path, reply_fail))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- GET maven-metadata.xml, or its checksum --- */

static void on_read(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    const struct maven_path *p = arg;
    struct digest_values digests;
    struct digester *d;

    if (e) {
        reply_fail(req, e, why);
        return;
    }
    d = digester_new(p->checksum);
    digester_update(d, data, size);
    digester_final(d, &digests);
    digester_free(d);
    checksum_reply(req, &digests, p->checksum);
}

void maven_document_get(struct http_request *req, const struct repo *repo, const struct maven_path *p)
{
    struct document d = { .kind = &maven_metadata_kind,
                          .path = p->file,
                          .package = maven_coordinates(&req->arena, p),
                          .version_list = p->version ? maven_version_list(&req->arena, p) : NULL,
                          .owns = maven_owns };

    if (p->checksum)
        registry_document_read(req, repo, &d, on_read, arena_memdup(&req->arena, p, sizeof *p));
    else
        registry_document(req, repo, &d, reply_fail);
}
