/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/restore.c: restores deleted files of a package, with the releases that they belong to. A
 * deletion keeps the package's document as it was (meta/artifacts/deleted.h). The releases come from there,
 * so they are what they were: with their dates, yanked or not.
 *
 *   deleted files → the document before their deletion → one commit: document, files → answer */
#include "pantera/packages/package_restore.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/http/tether.h"
#include "pantera/meta/artifacts/deleted.h"
#include "src/packages/publish/publication.h"

enum { FILES = 200 }; /* of one request */

struct restore {
    struct http_request *req; /* NULL: the client is gone */
    struct arena arena;
    struct worker *worker;
    struct repo_ref repo;
    const struct package_restore_kind *kind;
    const char *path, *package; /* package NULL: no document lists the files */
    struct deleted_row document;
    const char **files;
    unsigned file_count;
    struct buf before; /* the document before the deletion */
    struct package_restoring restoring;
    registry_restored_cb *done;
};

static void restore_free(struct restore *r)
{
    buf_free(&r->before);
    arena_release(&r->arena);
    tether_free(r);
}

/* --- the commit --- */

struct answer { /* the request's memory */
    const char *path;
    struct repo_ref repo;
    struct restored result;
    registry_restored_cb *done;
};

static void on_committed(struct http_request *req, enum err e, const struct why *why)
{
    struct answer *a = req->context;
    struct deleted_row row;

    a->result.more = !e &&
                     deleted_list(worker_of(req)->reader, &req->arena, a->repo.id, a->path, "", 1, &row) &&
                     !row.hidden;
    a->done(req, e, why, &a->result);
}

bool package_restores(const struct package_restoring *r, const char *path)
{
    for (unsigned i = 0; i < r->file_count; i++)
        if (strcmp(path, r->files[i]) == 0)
            return true;
    return false;
}

static bool is_among(const struct release *release, const struct package_restoring *r)
{
    for (unsigned f = 0; f < release->file_count; f++)
        if (package_restores(r, release->files[f].path))
            return true;
    return false;
}

/* Pool thread. Adds the releases of the restored files to the document of today. */
static enum err restore_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                               struct why *why)
{
    const struct package_restoring *r = u->format;
    struct releases all, before;
    struct arena a;

    arena_init(&a);
    releases_init(&all, &a);
    releases_init(&before, &a);
    enum err e = releases_read(&all, data, size, why);
    if (!e)
        e = releases_read(&before, r->before, r->before_size, why);
    for (unsigned i = 0; !e && i < before.count; i++) {
        const struct release *release = &before.list[i];
        if (!is_among(release, r) || releases_find(&all, release_key(release), release->variant))
            continue;
        releases_add(&all, release);
        for (unsigned f = 0; f < release->file_count; f++)
            upload_restore(u, arena_strdup(&u->arena, release->files[f].path));
    }
    if (!e)
        e = releases_write(&all, ret);
    arena_release(&a);
    return e;
}

const struct package_restore_kind releases_restore = {
    releases_path, { "application/x-ndjson", RELEASES_LIMIT, restore_change }, &releases_removal
};

static void release_restore(void *arg)
{
    restore_free(arg);
}

static void restore_commit(struct restore *r)
{
    const struct repo *repo = repo_ref_get(r->worker->registry, &r->repo);
    struct http_request *req = r->req;

    if (!repo) {
        r->done(req, ERR_NOT_FOUND, NULL, NULL);
        restore_free(r);
        return;
    }
    struct answer *a = arena_alloc(&req->arena, sizeof *a);
    *a = (struct answer){ arena_strdup(&req->arena, r->path), r->repo, { r->file_count, false }, r->done };
    req->context = a;
    struct upload *u = package_change(req, repo, on_committed);
    r->restoring = (struct package_restoring){ r->package, r->before.data, r->before.length,
                                               r->files,   r->file_count,  NULL };
    u->format = &r->restoring;
    arena_on_release(&u->arena, release_restore, r); /* the change may outlive the request */
    for (unsigned i = 0; i < r->file_count; i++)
        upload_restore(u, arena_strdup(&u->arena, r->files[i]));
    if (r->package)
        u->document = r->kind->path(&u->arena, r->package);
    package_change_run(u, r->package ? &r->kind->document : NULL);
}

/* --- the document before the deletion --- */

static enum err document_look(int fd, struct why *why, void *arg)
{
    struct restore *r = arg;

    return look_read(fd, &r->before, why);
}

static void on_document(enum err e, const struct why *why, void *arg)
{
    struct restore *r = arg;

    if (!r->req) {
        restore_free(r);
    } else if (e) {
        r->done(r->req, e, why, NULL);
        restore_free(r);
    } else {
        restore_commit(r);
    }
}

/* --- the files --- */

/* The package whose document listed the file before its deletion; NULL: there is none. */
static const char *package_of(struct restore *r, const struct deleted_row *row, struct deleted_row *ret)
{
    char *package = arena_strdup(&r->arena, row->path);

    for (char *slash = strrchr(package, '/'); slash; slash = strrchr(package, '/')) {
        *slash = 0;
        if (deleted_before(r->worker->reader, &r->arena, r->repo.id, r->kind->path(&r->arena, package),
                           row->id, ret) == OK)
            return package;
    }
    return NULL;
}

static bool is_same(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Takes the files of one package, and the newest document that lists them all. */
static void files_find(struct restore *r)
{
    struct deleted_row *rows = arena_alloc(&r->arena, FILES * sizeof *rows), document;
    unsigned n = deleted_list(r->worker->reader, &r->arena, r->repo.id, r->path, "", FILES, rows);

    r->files = arena_alloc(&r->arena, FILES * sizeof *r->files);
    for (unsigned i = 0; i < n; i++) {
        const char *package = rows[i].hidden ? NULL : package_of(r, &rows[i], &document);
        if (rows[i].hidden ||
            (r->file_count && (!is_same(package, r->package) || (package && document.id != r->document.id))))
            continue;
        if (!r->file_count && package)
            r->document = document;
        r->package = package;
        r->files[r->file_count++] = rows[i].path;
    }
}

static struct restore *restore_new(struct worker *w, const struct repo *repo, const char *path,
                                   const struct package_restore_kind *kind)
{
    struct restore *r = tether_new(sizeof *r);

    arena_init(&r->arena);
    buf_init(&r->before, kind->document.limit);
    r->worker = w;
    r->repo = repo_ref_of(repo);
    r->kind = kind;
    r->path = arena_strdup(&r->arena, path);
    files_find(r);
    return r;
}

bool package_restorable(struct http_request *req, const struct repo *repo, const char *path,
                        const struct package_restore_kind *kind)
{
    struct restore *r = restore_new(worker_of(req), repo, path, kind);
    bool has_document = r->package != NULL;

    restore_free(r);
    return has_document;
}

void package_restore(struct http_request *req, const struct repo *repo, const char *path,
                     const struct package_restore_kind *kind, registry_restored_cb *done)
{
    struct worker *w = worker_of(req);
    struct restore *r = restore_new(w, repo, path, kind);
    struct why why = { "" };
    enum err e = OK;

    r->done = done;
    if (!cluster_current(w->cluster))
        e = ERR_NOT_CURRENT;
    else if (!r->file_count)
        e = fail(&why, ERR_NOT_FOUND, "nothing that was deleted at '%.200s' is kept", path);
    if (e) {
        restore_free(r);
        done(req, e, &why, NULL);
        return;
    }
    tether_tie(r, req, &r->req);
    if (r->package)
        registry_look_deleted(w, &r->document, document_look, on_document, r);
    else
        restore_commit(r);
}
