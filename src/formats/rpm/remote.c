/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/remote.c: proxies and groups. Either their repodata is written again (join.c), or
 * upstream's repomd.xml and its signature pass unchanged, so that clients keep the keys that they have. Then
 * files are cached under the digests in repomd.xml; a client never gets one that its repomd.xml does not
 * name, even if upstream is changing. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/suite_signature.h"
#include "pantera/parse/xml.h"
#include "pantera/reply.h"
#include "src/formats/rpm/rpm.h"

#define LIST_MOST MIB(2) /* bytes of the list of an index's shards; larger files are sent while they arrive */

/* --- repomd.xml --- */

/* A folder belongs to the first member that has repodata there. With the variant "all" the result is the
 * repomd.xml of each member, ended by a NUL: repodata that is written again names files of them all. */
static enum err root_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    if (!q->variant)
        return document_pass(q, sources, count, ret, answer, why);
    for (unsigned i = 0; i < count; i++) {
        (void)buf_add(ret, sources[i].data, sources[i].size);
        buf_u8(ret, 0);
    }
    return buf_err(ret);
}

static const struct document_kind root_kind = {
    .name = "rpm-repomd", .limit = MIB(4), .compose = root_compose, .content = &rpm_content
};
static const struct suite_signature signature = { { SUITE_SIGNED("rpm-signed"), .content = &rpm_content },
                                                  rpm_hosted_get };

struct wanted {         /* the request's memory */
    const char *path;   /* in the repository */
    const char *folder; /* above repodata, with a slash at the end, or "" */
    struct repo_ref repo;
};

static struct document root_of(struct http_request *req, const char *variant)
{
    const struct wanted *w = req->context;

    return (struct document){ .kind = &root_kind,
                              .path = arena_printf(&req->arena, "%s" RPM_ROOT, w->folder),
                              .variant = variant };
}

/* --- files --- */

/* Answers from a hosted member or from the cache. */
static bool file_here(struct http_request *req, const struct repo *repo)
{
    const struct wanted *w = req->context;

    return suite_get(req, repo, w->path, reply_fail);
}

/* Reads the digest with which the name of a file begins. Shorter ones than SHA-1 may be random numbers. */
static bool name_digest(const char *name, struct digest_values *ret)
{
    size_t length = strcspn(name, "-");

    return length >= 2 * sizeof ret->sha1 && suite_digest_read(name, length, ret);
}

/* "DIGEST-primary.xml.gz" */
static void data_get(struct http_request *req, const struct repo *repo, const char *path,
                     const char *url_path)
{
    struct wanted *w = req->context;
    const char *name = strrchr(path, '/') + 1;
    struct file_want want = { .path = path, .url_path = url_path, .hidden = true };

    w->path = path;
    (void)suite_digest_read(name, strcspn(name, "-"), &want.expected);
    if (repository_kind(repo) == REPO_GROUP) { /* a hosted member may have the index in shards */
        want.here = file_here;
        want.here_most = LIST_MOST;
    }
    registry_file(req, repo, &want, reply_fail);
}

/* --- files without a digest in their name (createrepo_c --simple-md-filenames) --- */

struct finder {
    struct arena *arena;
    const char *href, *checksum; /* checksum: of the current element `data` */
    bool here;
    const char *found;
};

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct finder *f = arg;

    if (strcmp(path, "repomd/data/location") == 0)
        f->here = strcmp(xml_attribute(attributes, "href"), f->href) == 0;
}

static void on_close(void *arg, const char *path, const char *text)
{
    struct finder *f = arg;

    if (strcmp(path, "repomd/data/checksum") == 0)
        f->checksum = arena_strdup(f->arena, text);
    else if (strcmp(path, "repomd/data") == 0 && f->here && !f->found)
        f->found = f->checksum;
}

static void on_root(struct http_request *req, enum err e, const struct why *why, const char *data,
                    size_t size, void *arg)
{
    const struct wanted *w = req->context;
    struct arena *a = &req->arena;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &w->repo);
    struct finder f = { .arena = a, .href = w->path + strlen(w->folder) };
    const struct xml_reader reader = { .on_open = on_open, .on_close = on_close, .arg = &f };
    struct why text = *why;

    (void)arg;
    for (size_t at = 0; !e && !f.found && at < size; at += strlen(data + at) + 1)
        if (xml_read(data + at, strlen(data + at), &reader, &text))
            e = ERR_UPSTREAM;
    if (!e && (!f.found || !repo))
        e = fail(&text, ERR_NOT_FOUND, "'%.200s' not found", w->path);
    if (e) {
        reply_fail(req, e, &text);
        return;
    }
    const char *name = strrchr(w->path, '/') + 1;
    data_get(req, repo, arena_printf(a, "%srepodata/%s-%s", w->folder, f.found, name),
             percent_encode(a, w->path, true));
}

/* --- requests --- */

static void joint_failed(struct http_request *req, enum err e, const struct why *why)
{
    const struct wanted *w = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &w->repo);

    if (e == ERR_NOT_FOUND && repo && repository_kind(repo) == REPO_GROUP && !*w->folder)
        rpm_empty_get(req, repo, w->path);
    else
        reply_fail(req, e, why);
}

/* Answers with a file of the repodata that is written again. False: the file is not part of that. */
static bool joint_get(struct http_request *req, const struct repo *repo, const char *path,
                      const char *repodata)
{
    struct arena *a = &req->arena;
    const char *file = repodata + strlen("repodata/"), *name = file + strcspn(file, "-");
    const char *packed = *name ? text_without_suffix(a, name + 1, ".gz") : NULL;
    bool root = strcmp(repodata, RPM_ROOT) == 0 || strcmp(repodata, RPM_ROOT ".asc") == 0;

    if (!suite_signs(repo))
        return false;
    if (strcmp(repodata, RPM_ROOT ".key") == 0) {
        suite_key_get(req, repo, SUITE_KEY_OPENPGP);
        return true;
    }
    if (!root && (name - file != 64 || !packed || !rpm_index_of(packed)))
        return false;
    suite_joint_get(req, repo, &rpm_joint, arena_printf(a, "%.*s" RPM_ROOT, (int)(repodata - path), path), "",
                    path, joint_failed);
    return true;
}

void rpm_remote_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *name = path_file_name(path), *repodata = rpm_repodata(path);
    struct wanted *w = arena_alloc(a, sizeof *w);
    struct digest_values digest;

    *w = (struct wanted){ arena_strdup(a, path),
                          repodata ? arena_strndup(a, path, (size_t)(repodata - path)) : "",
                          repo_ref_of(repo) };
    req->context = w;
    if (repodata && joint_get(req, repo, w->path, rpm_repodata(w->path)))
        return;
    if (!repodata) {
        rpm_download(req, repo, w->path);
    } else if (strcmp(repodata, RPM_ROOT) == 0) {
        struct document d = root_of(req, NULL);
        registry_document(req, repo, &d, reply_fail);
    } else if (strncmp(repodata, RPM_ROOT, strlen(RPM_ROOT)) == 0) {
        suite_signature_get(req, repo, &signature, root_of(req, NULL).path, w->path);
    } else if (name_digest(name, &digest)) {
        data_get(req, repo, w->path, NULL);
    } else {
        struct document d = root_of(req, "all");
        registry_document_read(req, repo, &d, on_root, NULL);
    }
}
