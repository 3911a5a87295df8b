/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/changes.c: the files that end an upload by dput (deb-changes(5), deb-buildinfo(5)).
 *
 * dput sends the .dsc, the archives, the binary packages, the .buildinfo and then the .changes. The .dsc
 * comes too early to be published, so it waits in PACKAGE/incoming, and the .changes publishes it. Neither of
 * the two last files is stored, because apt has no use for them.
 *
 *   deb_changes_put loads the waiting .dsc → on_dsc passes its text on in req->context → changes_begin →
 *   changes_inspect reads the list of files → changes_compare checks that they have all arrived */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"
#include "pantera/reply/warnings.h"
#include "src/formats/deb/deb.h"

enum { FILES_MAX = 2000 };

struct changes {
    const char *dsc;        /* the text of the .dsc that waits; or NULL */
    struct deb_file *files; /* packages that must be in the repository already */
    unsigned count;
};

static void accepted(struct http_request *req, const struct upload *u)
{
    (void)u;
    reply_text(req, 200, "");
}

/* --- .changes --- */

static void changes_begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct changes *c = u->format = arena_alloc(&u->arena, sizeof *c);

    (void)repo;
    if (req && req->context)
        c->dsc = arena_strdup(&u->arena, req->context);
}

static void changes_to_inspect(struct parcel *p, struct upload *u)
{
    struct changes *c = upload_format(u, sizeof *c);

    parcel_text_or_null(p, &c->dsc);
}

static void changes_from_inspect(struct parcel *p, struct upload *u)
{
    struct changes *c = u->format;

    parcel_list(p, &c->files, &c->count, sizeof *c->files);
    parcel_require(p, c->count <= FILES_MAX);
    for (unsigned i = 0; i < c->count; i++) {
        parcel_text(p, &c->files[i].name);
        parcel_text(p, &c->files[i].digest);
    }
}

static bool has_digest(const char *text, const char *hex)
{
    unsigned char digest[32];
    char its[65];

    sha256(text, strlen(text), digest);
    hex_encode(digest, sizeof digest, its);
    return strcmp(its, hex) == 0;
}

static enum err changes_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    struct changes *c = u->format;
    const char *at = deb_release_list(deb_unsigned_text(a, u->parts->data), "Checksums-Sha256");
    bool names_dsc = false;
    struct deb_file file;

    (void)fd;
    if (!at || !*at)
        return fail(why, ERR_BAD_REQUEST, "invalid .changes file: the Checksums-Sha256 list is missing");
    while (deb_release_next(a, &at, &file)) {
        const struct publish *kind = deb_upload_kind(file.name);
        if (c->count == FILES_MAX)
            return fail(why, ERR_TOO_BIG, "a .changes file can list at most %d packages", FILES_MAX);
        if (kind == &deb_source && c->dsc && !names_dsc && has_digest(c->dsc, file.digest)) {
            names_dsc = true;
        } else if (kind == &deb_source || kind == &deb_binary) {
            c->files = arena_grow(a, c->files, c->count, sizeof file);
            c->files[c->count++] = file;
        }
    }
    if (u->imported)
        u->omitted = ".changes files are not stored";
    return names_dsc ? deb_source_describe(u, c->dsc, false, why) : OK;
}

/* True if the repository has a file with this digest, other than one that waits in incoming/. */
static bool is_published(struct upload *u, struct worker *w, const struct repo *repo,
                         const struct deb_file *file)
{
    struct digest_values digest;
    const char *paths[2];
    unsigned count =
        suite_digest_read(file->digest, strlen(file->digest), &digest) && digest.kinds == DIGEST_SHA256
            ? deb_files_with(u, w, repo, &digest, paths, 2)
            : 0;

    return count > 1 || (count && !strstr(paths[0], "/incoming/"));
}

/* Success must mean that the whole upload has arrived. */
static enum err changes_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct changes *c = u->format;

    for (unsigned i = 0; i < c->count && !u->imported; i++) /* an import has no order */
        if (!is_published(u, w, repo, &c->files[i]))
            return fail(why, ERR_BAD_REQUEST,
                        "%.150s is not in the repository, or has a different digest; upload it first",
                        c->files[i].name);
    return deb_source_compare(u, w, repo, why);
}

const struct publish deb_changes = {
    .body = PUBLISH_TEXT,
    .text_limit = MIB(4),
    .begin = changes_begin,
    .inspect = changes_inspect,
    .to_inspect = changes_to_inspect,
    .from_inspect = changes_from_inspect,
    .compare = changes_compare,
    .answer = accepted,
    .fail = reply_fail,
};

struct loading {
    struct request_task task;
    const char *path; /* the request's memory */
};

static void on_dsc(enum err e, const struct why *why, const char *data, size_t size,
                   const struct digest_values *digests, void *arg)
{
    struct loading *l = arg;
    struct http_request *req = l->task.req;
    const struct repo *repo = req ? task_repo(&l->task) : NULL;

    (void)digests;
    if (repo && (!e || e == ERR_NOT_FOUND)) {
        req->context = e ? NULL : arena_strndup(&req->arena, data, size);
        package_publish(req, repo, l->path, &deb_changes);
    } else if (req) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
    }
    task_free(&l->task);
}

/* PACKAGE_VERSION_ARCHITECTURE.changes belongs to PACKAGE_VERSION.dsc. */
void deb_changes_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *name = path_file_name(path), *end = strrchr(name, '_');
    const char *dsc = end ? deb_incoming_path(a, arena_printf(a, "%.*s.dsc", (int)(end - name), name)) : NULL;

    req->context = NULL;
    if (!dsc) {
        package_publish(req, repo, path, &deb_changes);
        return;
    }
    struct loading *l = task_new(sizeof *l, req, repo);
    l->path = path;
    registry_load(worker_of(req), repo, dsc, DEB_CONTROL_MOST, on_dsc, l);
}

/* --- .buildinfo --- */

static enum err buildinfo_inspect(struct upload *u, int fd, struct why *why)
{
    (void)fd;
    if (!deb_release_list(deb_unsigned_text(&u->arena, u->parts->data), "Checksums-Sha256"))
        return fail(why, ERR_BAD_REQUEST, "invalid .buildinfo file: the Checksums-Sha256 list is missing");
    if (u->imported)
        u->omitted = ".buildinfo files are not stored";
    return OK;
}

const struct publish deb_buildinfo = {
    .body = PUBLISH_TEXT,
    .text_limit = MIB(4),
    .inspect = buildinfo_inspect,
    .answer = accepted,
    .fail = reply_fail,
};
