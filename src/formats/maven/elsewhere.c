/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/elsewhere.c: files of proxies and groups. Upstream's SHA-1 of a file is
 * requested with it, and a file that does not match is not kept. For a cached file, clients get our
 * checksum; otherwise upstream's. If upstream does not have that kind, the file is fetched to
 * compute it. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/stage.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/metadata.h"

static bool lists_version(const struct document_source *metadata, const char *version, struct arena *a)
{
    struct maven_metadata m;

    maven_metadata_init(&m, a);
    if (maven_metadata_read(&m, metadata->data, metadata->size, NULL) != OK)
        return false;
    for (unsigned i = 0; i < m.version_count; i++)
        if (strcmp(m.versions[i], version) == 0)
            return true;
    return false;
}

/* Reads a file's digest from upstream's .sha1. Without one the file is not verified. */
static enum err sha1_locate(const struct document_source *index, const struct file_want *want,
                            struct arena *a, struct file_facts *ret, struct why *why)
{
    char hex[129];

    if (want->index->kind == &maven_metadata_kind)
        return lists_version(index, want->version, a) ? OK : ERR_NOT_FOUND;
    if (maven_checksum_read(index->data, DIGEST_SHA1, hex) && hex_decode(hex, 40, ret->digests.sha1))
        ret->digests.kinds = DIGEST_SHA1;
    return OK;
}

static bool is_signature(const char *name)
{
    return text_has_suffix(name, ".asc");
}

static bool is_accepted(struct http_request *req, const struct repo *repo, const char *file)
{
    const struct repo **proxy = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_PROXY);

    while (*proxy && !registry_accepted(*proxy, file).kinds)
        proxy++;
    return *proxy != NULL;
}

const struct document *maven_version_list(struct arena *a, const struct maven_path *p)
{
    if (!p->home)
        return NULL;
    const struct document list = { .kind = &maven_metadata_kind,
                                   .path = arena_printf(a, "%s/maven-metadata.xml", p->home),
                                   .package = maven_coordinates(a, p) };
    return arena_memdup(a, &list, sizeof list);
}

/* Everything is in the request's memory. */
static struct file_want file_want_of(struct http_request *req, const struct maven_path *p)
{
    struct arena *a = &req->arena;
    struct document sha1 = { .kind = &maven_checksum_kind,
                             .path = arena_printf(a, "%s.sha1", p->file),
                             .package = maven_coordinates(a, p) };
    struct file_want want = {
        .path = p->file,
        .package = maven_coordinates(a, p),
        .version = p->version ? p->version : p->release,
        .accompanies = text_without_suffix(a, p->file, ".asc"),
        .digest_kinds = MAVEN_DIGESTS,
        .owns = maven_owns,
    };

    if (p->kind == MAVEN_ARTIFACT && !is_signature(p->name) && strlen(sha1.path) <= LIMIT_PATH) {
        want.index = arena_memdup(a, &sha1, sizeof sha1);
        want.index_optional = want.index_is_checksum = true;
        want.locate = sha1_locate;
    }
    if (want.locate && want.version)
        want.version_list = maven_version_list(a, p);
    return want;
}

void maven_elsewhere_get(struct http_request *req, const struct repo *repo, const struct maven_path *p)
{
    struct file_want want = file_want_of(req, p);

    registry_file(req, repo, &want, reply_fail);
}

struct question { /* the request's memory */
    struct repo_ref repo;
    struct maven_path path;
};

static bool on_here(struct http_request *req, const struct repo *repo)
{
    const struct question *q = req->context;

    return maven_checksum_of(req, repo, &q->path);
}

/* Upstream lacks this checksum, but it may have the file. */
static void on_missing(struct http_request *req, enum err e, const struct why *why)
{
    const struct question *q = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &q->repo);
    struct file_want want;

    if (e != ERR_NOT_FOUND || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    want = file_want_of(req, &q->path);
    want.here = on_here;
    registry_file(req, repo, &want, reply_fail);
}

/* The checksum must be that of the file that a download gives. Where a proxy has a rival or the file changes,
 * only a download can tell. False: no member that may answer has stored the file. */
static bool stored_checksum_reply(struct http_request *req, const struct repo *repo,
                                  const struct maven_path *p, enum fetcher *ret_fetcher)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    const char *package = maven_coordinates(a, p);
    bool asks_upstream = registry_asks_upstream(r, a, repo, package, maven_owns);

    for (const struct repo **member = registry_members(r, a, repo, REPO_GROUP); *member; member++) {
        bool is_proxy = repository_kind(*member) == REPO_PROXY;
        if (is_proxy && !(asks_upstream && registry_asks_upstream(r, a, *member, package, NULL)))
            continue;
        if (is_proxy && (member[1] || file_identify(a, repo->type, p->file).kind == FILE_CHANGING)) {
            on_missing(req, ERR_NOT_FOUND, NULL);
            return true;
        }
        if (maven_checksum_of(req, *member, p))
            return true;
        if (is_proxy)
            *ret_fetcher = registry_fetcher(worker_of(req), *member, p->file);
        if (*ret_fetcher == FETCHER_THIS_NODE) {
            on_missing(req, ERR_NOT_FOUND, NULL);
            return true;
        }
    }
    return false;
}

void maven_elsewhere_checksum(struct http_request *req, const struct repo *repo, const struct maven_path *p)
{
    struct question *q = arena_alloc(&req->arena, sizeof *q);
    struct document d = { .kind = &maven_checksum_kind,
                          .owns = maven_owns,
                          .version_list = maven_version_list(&req->arena, p),
                          .path = arena_printf(&req->arena, "%s%s", p->file, maven_suffix(p->checksum)),
                          .package = maven_coordinates(&req->arena, p) };

    *q = (struct question){ repo_ref_of(repo), *p };
    req->context = q;
    enum fetcher fetcher = FETCHER_NONE;
    if (stored_checksum_reply(req, repo, p, &fetcher))
        return;
    d.is_transient = fetcher == FETCHER_OTHER_NODE; /* The file's row will soon have the digest. */
    if (is_accepted(req, repo, p->file))
        on_missing(req, ERR_NOT_FOUND, NULL); /* upstream's checksum is wrong */
    else
        registry_document(req, repo, &d, on_missing);
}
