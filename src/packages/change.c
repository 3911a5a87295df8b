/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/change.c: changes releases that exist. One commit changes the package's document and its
 * files, so that no index ever names a missing file. */
#include <string.h>

#include "pantera/packages/package_restore.h"
#include "pantera/registry/reach.h"

enum { DELETED_AT_ONCE = COMMIT_ITEMS / 2 };

/* --- states --- */

/* Pool thread. */
static enum err state_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                             struct why *why)
{
    const struct package_state *s = u->format;
    struct releases all;
    struct arena a;
    unsigned changed = 0;

    arena_init(&a);
    releases_init(&all, &a);
    enum err e = releases_read(&all, data, size, why);
    for (unsigned i = 0; !e && i < all.count; i++) {
        struct release *r = &all.list[i];
        if (strcmp(release_key(r), s->key) != 0 ||
            (s->variant && strcmp(r->variant ? r->variant : "", s->variant) != 0))
            continue;
        r->state = s->state;
        r->reason = s->reason;
        e = s->amend ? s->amend(r, &a, why) : OK;
        changed++;
    }
    if (!e && !changed)
        e = fail(why, ERR_NOT_FOUND, "'%.150s' has no release %.60s", s->package, s->key);
    if (!e)
        e = releases_write(&all, ret);
    arena_release(&a);
    return e;
}

static const struct package_document state_document = { "application/x-ndjson", RELEASES_LIMIT,
                                                        state_change };

void package_set_state(struct http_request *req, const struct repo *repo, const struct package_state *s,
                       registry_done_cb *done)
{
    struct upload *u = package_change(req, repo, done);
    struct arena *a = &u->arena;
    struct package_state *kept = arena_memdup(a, s, sizeof *s);

    kept->package = arena_strdup(a, s->package);
    kept->key = arena_strdup(a, s->key);
    kept->variant = s->variant ? arena_strdup(a, s->variant) : NULL;
    kept->reason = s->reason ? arena_strdup(a, s->reason) : NULL;
    u->format = kept;
    u->package = kept->package;
    u->document = releases_path(a, s->package);
    package_change_run(u, &state_document);
}

/* --- deletions --- */

bool package_removes(const struct package_removal *r, const char *path)
{
    size_t n = strlen(r->path);

    return strcmp(path, r->path) == 0 || (r->tree && strncmp(path, r->path, n) == 0 && path[n] == '/');
}

/* Does the deletion include the release's first file? Then the release goes, with all its files. A release
 * without files goes with the folder that it would have. */
static bool is_deleted(struct upload *u, const struct release *release)
{
    const struct package_removal *r = u->format;
    struct arena *a = &u->arena;

    if (release->file_count)
        return package_removes(r, release->files[0].path);
    return r->tree &&
           package_removes(r, arena_printf(a, "%s/%s", releases_package(a, u->document), release->version));
}

/* Pool thread. */
static enum err remove_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                              struct why *why)
{
    const struct package_removal *r = u->format;
    struct releases all, left;
    struct arena a;
    unsigned deleted = 0;

    arena_init(&a);
    releases_init(&all, &a);
    releases_init(&left, &a);
    enum err e = releases_read(&all, data, size, why);
    for (unsigned i = 0; !e && i < all.count; i++) {
        const struct release *release = &all.list[i];
        if (!is_deleted(u, release)) {
            releases_add(&left, release);
            continue;
        }
        deleted += release->file_count;
        for (unsigned f = 0; deleted <= DELETED_AT_ONCE && f < release->file_count; f++)
            upload_delete(u, arena_strdup(&u->arena, release->files[f].path), true);
    }
    if (!r->tree && !deleted) /* a file that does not decide about its release */
        upload_delete(u, r->path, false);
    if (!e)
        e = releases_write(&left, ret);
    arena_release(&a);
    return e;
}

const struct package_document releases_removal = { "application/x-ndjson", RELEASES_LIMIT, remove_change };

/* The package whose files include `path`; NULL: there is none. */
static const char *package_at(struct registry *r, struct arena *a, const struct repo *repo, const char *path)
{
    struct registry_stat stat;
    char *package = arena_strdup(a, path);

    for (char *slash = package + strlen(package); slash; slash = strrchr(package, '/')) {
        *slash = 0;
        if (registry_stat(r, a, repo, releases_path(a, package), &stat) == OK)
            return package;
    }
    return NULL;
}

/* Deletes what is left of a folder when no document names its files any more. */
struct folder { /* the request's memory */
    struct repo_ref repo;
    const char *path;
    bool existed; /* the folder had files, or a document named a release in it */
    registry_done_cb *done;
    const char *document;  /* that names the folder's files; or NULL */
    int64_t document_size; /* before the deletion */
};

static int64_t document_size(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry_stat stat;

    return registry_stat(worker_of(req)->registry, &req->arena, repo, path, &stat) ? 0 : stat.size;
}

static bool folder_exists(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry_entry *entries;
    unsigned count;
    bool more;

    return !registry_list(worker_of(req)->registry, &req->arena, repo, path, NULL, 1, &entries, &count,
                          &more);
}

static void on_documents(struct http_request *req, enum err e, const struct why *why)
{
    struct folder *f = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &f->repo);

    if ((e && e != ERR_NOT_FOUND) || !repo)
        f->done(req, e ? e : ERR_NOT_FOUND, why);
    else if (f->existed && !folder_exists(req, repo, f->path))
        f->done(req, OK, why);
    else
        registry_delete_tree(req, repo, f->path, f->done);
}

/* The document that names the folder's files has changed. Packages below the folder have more documents. */
static void on_document(struct http_request *req, enum err e, const struct why *why)
{
    struct folder *f = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &f->repo);

    if ((e && e != ERR_NOT_FOUND) || !repo) { /* NOT_FOUND: files can be left that no document names */
        f->done(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    f->existed = f->existed || document_size(req, repo, f->document) < f->document_size;
    registry_delete_tree(req, repo, arena_printf(&req->arena, ".packages/%s", f->path), on_documents);
}

/* Prepares on_document and on_documents. */
static void folder_later(struct http_request *req, const struct repo *repo, const char *path,
                         const char *document, registry_done_cb *done)
{
    struct folder *f = arena_alloc(&req->arena, sizeof *f);

    *f = (struct folder){ .repo = repo_ref_of(repo),
                          .path = arena_strdup(&req->arena, path),
                          .existed = folder_exists(req, repo, path),
                          .done = done,
                          .document = document ? arena_strdup(&req->arena, document) : NULL,
                          .document_size = document ? document_size(req, repo, document) : 0 };
    req->context = f;
}

/* Handles refused paths, and those that no document names: a proxy's cache, and the whole repository. The
 * documents themselves are hidden and cannot be deleted, because the index would forget files that exist. */
static bool plain_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                         registry_done_cb *done)
{
    bool hosted = repository_kind(repo) == REPO_LOCAL;
    struct why why;

    if (!reach_admits_deletion(req, repo, path, tree, done))
        return true;
    if (hosted && *path == '.')
        done(req, fail(&why, ERR_NOT_FOUND, "'%.200s' not found", path), &why);
    else if (!hosted || !*path)
        (tree ? registry_delete_tree : registry_delete)(req, repo, path, done);
    else
        return false;
    return true;
}

void package_remove_from(struct http_request *req, const struct repo *repo, const struct package_removal *r,
                         const char *document, const struct package_document *kind, registry_done_cb *done)
{
    if (plain_remove(req, repo, r->path, r->tree, done))
        return;
    if (r->tree)
        folder_later(req, repo, r->path, document, done);
    struct upload *u = package_change(req, repo, r->tree ? on_document : done);
    struct package_removal kept = { arena_strdup(&u->arena, r->path), r->tree };
    u->format = arena_memdup(&u->arena, &kept, sizeof kept);
    u->document = arena_strdup(&u->arena, document);
    package_change_run(u, kind);
}

void package_remove_folder(struct http_request *req, const struct repo *repo, const char *path,
                           const char *documents, registry_done_cb *done)
{
    if (plain_remove(req, repo, path, true, done))
        return;
    /* First the documents, so that no index names a missing file. */
    folder_later(req, repo, path, NULL, done);
    registry_delete_tree(req, repo, documents, on_documents);
}

void package_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                    registry_done_cb *done)
{
    struct arena *a = &req->arena;

    if (plain_remove(req, repo, path, tree, done))
        return;
    const char *package = package_at(worker_of(req)->registry, a, repo, path);
    if (package) {
        package_remove_from(req, repo, &(struct package_removal){ path, tree }, releases_path(a, package),
                            &releases_removal, done);
    } else if (tree) {
        package_remove_folder(req, repo, path, arena_printf(a, ".packages/%s", path), done);
    } else {
        registry_delete(req, repo, path, done);
    }
}
