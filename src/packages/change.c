/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/change.c: changes releases that exist. One commit changes the package's document and its
 * files, so that no index ever names a missing file. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/import_label.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/packages/model.h"
#include "pantera/packages/removal.h"
#include "pantera/packages/suite.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/indexed_tree.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/task.h"
#include "src/packages/publish/publication.h"

void upload_describe(struct upload *u, const char *effect, const char *version, const char *tag)
{
    struct publication *p = container_of(u, struct publication, upload);

    if (!p->edits)
        p->edits = json_in(&u->arena, json_array());
    json_array_append_new(p->edits, json_pack("{s:s, s:s, s:s*, s:s*}", "effect", effect, "package",
                                              u->package, "version", version, "tag", tag));
}

/* --- states --- */

static const char *state_effect(enum release_state from, enum release_state to)
{
    if (to == RELEASE_LISTED)
        return from == RELEASE_DEPRECATED ? "version.undeprecate" : "version.unyank";
    return to == RELEASE_DEPRECATED ? "version.deprecate" : "version.yank";
}

struct state_edit {
    struct releases_edit edit;
    struct package_state wanted; /* its version is a key */
};

static enum err state_apply(const struct releases_edit *edit, struct releases *all, struct upload *u,
                            struct why *why)
{
    const struct package_state *s = &((const struct state_edit *)edit)->wanted;
    json_t *yanks = json_in(&u->arena, json_object());
    bool found = false;
    enum err e = OK;

    container_of(u, struct publication, upload)->yanks = yanks;
    for (unsigned i = 0; e == OK && i < all->count; i++) {
        struct release *r = &all->list[i];
        if (strcmp(release_key(r), s->version) != 0 ||
            (s->variant && strcmp(r->variant ? r->variant : "", s->variant) != 0))
            continue;
        if (!found)
            upload_describe(u, state_effect(r->state, s->state), r->version, NULL);
        r->state = s->state;
        r->reason = s->reason;
        for (unsigned f = 0; f < r->file_count; f++)
            json_object_set_new(yanks, r->files[f].path, json_boolean(s->state == RELEASE_YANKED));
        e = edit->model->amend ? edit->model->amend(r, all->arena, why) : OK;
        found = true;
    }
    return found ? e : fail(why, ERR_NOT_FOUND, "'%.150s' has no release %.60s", edit->package, s->version);
}

void package_set_state(struct http_request *req, const struct repo *repo, const struct package_state *s,
                       registry_done_cb *done)
{
    const struct package_model *model = package_model(repo->type);
    struct upload *u = package_change(req, repo, done);
    struct arena *a = &u->arena;
    struct state_edit *change = arena_alloc(a, sizeof *change);
    const char *key = version_key(a, repo->type, s->version);

    u->package = arena_strdup(a, package_key(a, repo->type, s->package));
    change->edit = (struct releases_edit){ model, u->package, state_apply };
    change->wanted = (struct package_state){ .version = arena_strdup(a, key),
                                             .variant = s->variant ? arena_strdup(a, s->variant) : NULL,
                                             .state = s->state,
                                             .reason = s->reason ? arena_strdup(a, s->reason) : NULL };
    package_model_change(u, &change->edit);
}

/* --- deletions --- */

static bool removal_covers(const struct package_removal *r, const char *path)
{
    size_t n = strlen(r->path);

    return strcmp(path, r->path) == 0 || (r->tree && strncmp(path, r->path, n) == 0 && path[n] == '/');
}

bool removal_concerns(const struct releases_edit *edit, const char *path)
{
    return removal_covers((const struct package_removal *)edit, path);
}

/* Does the deletion include a file that the release needs? Then the release goes, with all its files. A
 * release without files goes with the folder that it would have. */
static bool is_deleted(struct arena *a, const struct package_removal *r, const struct release *release)
{
    for (unsigned i = 1; r->edit.model->needs_all_files && i < release->file_count; i++)
        if (removal_covers(r, release->files[i].path))
            return true;
    if (release->file_count)
        return removal_covers(r, release->files[0].path);
    return r->tree && removal_covers(r, arena_printf(a, "%s/%s", r->edit.package, release->version));
}

enum err releases_remove(const struct releases_edit *edit, struct releases *all, struct upload *u,
                         struct why *why)
{
    const struct package_removal *r = (const struct package_removal *)edit;
    const struct releases before = *all;
    unsigned deleted = 0;

    all->list = NULL;
    all->count = 0;
    json_object_clear(all->index);
    for (unsigned i = 0; i < before.count; i++) {
        const struct release *release = &before.list[i];
        if (!is_deleted(all->arena, r, release)) {
            releases_add(all, release);
        } else if (deleted && deleted + release->file_count > BATCH_FILES) {
            releases_add(all, release);
            u->again = true;
        } else {
            for (unsigned f = 0; f < release->file_count; f++, deleted++)
                upload_delete(u, arena_strdup(&u->arena, release->files[f].path), true);
        }
    }
    if (all->count < before.count)
        return OK;
    if (r->tree)
        return fail(why, ERR_NOT_FOUND, "'%.200s' not found", r->path);
    upload_delete(u, r->path, false); /* a file that does not decide about its release */
    return ERR_AGAIN;
}

const char *package_at(struct meta_reader *r, struct arena *a, int64_t repo_id,
                       const struct package_model *model, const char *path)
{
    struct artifact_row row;
    char *package = arena_strdup(a, path);

    for (char *slash = package + strlen(package); slash; slash = strrchr(package, '/')) {
        *slash = 0;
        if (artifact_get(r, a, repo_id, model->path(a, package), &row) == OK)
            return package;
    }
    return NULL;
}

struct upload *package_change_in_background(struct http_request *req, const struct repo *repo,
                                            const json_t *deletions, registry_done_cb *done)
{
    struct upload *u = package_change(req, repo, done);
    struct publication *p = container_of(u, struct publication, upload);

    p->is_background = p->defers_suite = true;
    p->deletions = deletions;
    return u;
}

void package_indexes_wait(struct http_request *req, const struct repo *repo, const char *document,
                          commit_cb *done, void *arg)
{
    const char *package = releases_package(&req->arena, document);
    struct repo_ref ref = repo_ref_of(repo);

    suite_wait(worker_of(req), &ref, package ? package : document, done, arg);
}

/* Deletes what is left of a folder when no document names its files any more. */
struct folder { /* the request's memory */
    struct repo_ref repo;
    const char *path;
    bool existed; /* the folder had files, or a document named a release in it */
    registry_done_cb *done;
    const char *document;  /* that names the folder's files; or NULL */
    int64_t document_size; /* before the deletion */
    bool had_packages;     /* documents below the folder were deleted */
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

/* No document names an import of metadata only. */
static bool has_bare_label(struct http_request *req, const struct repo *repo, const char *path, bool tree)
{
    return import_label_next_bare(worker_of(req)->reader, &req->arena, repo->id, path, tree, "") != NULL;
}

static void on_indexes_current(enum err e, const struct why *why, void *arg)
{
    struct request_task *task = arg;

    if (task->req) {
        const struct folder *f = task->req->context;
        f->done(task->req, e, why);
    }
    task_free(task);
}

/* The roots join the queue behind the deleted packages, so the indexes are current once they are signed. */
static void on_files(struct http_request *req, enum err e, const struct why *why)
{
    const struct folder *f = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &f->repo);
    struct why reason;

    if (e == OK && f->had_packages && repo && suite_kind_of(repo))
        suite_sign_again(worker_of(req), repo, on_indexes_current,
                         task_new(sizeof(struct request_task), req, repo));
    else if (e == ERR_NOT_FOUND && repo && suite_kind_of(repo) && folder_exists(req, repo, f->path))
        f->done(req, fail(&reason, e, "'%.150s' has only indexes, which cannot be deleted", f->path),
                &reason);
    else
        f->done(req, e, why);
}

static void on_documents(struct http_request *req, enum err e, const struct why *why)
{
    struct folder *f = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &f->repo);

    f->had_packages = e == OK;
    if ((e && e != ERR_NOT_FOUND) || !repo)
        f->done(req, e ? e : ERR_NOT_FOUND, why);
    else if (f->existed && !folder_exists(req, repo, f->path) && !has_bare_label(req, repo, f->path, true))
        on_files(req, OK, why);
    else if (suite_kind_of(repo))
        registry_delete_indexed_files(req, repo, f->path, on_files);
    else
        registry_delete_tree(req, repo, f->path, on_files);
}

/* Packages below the folder have documents too. They go first, so that no index names a missing file. */
static void documents_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *folder = package_model(repo->type)->folder;

    if (!folder) {
        on_documents(req, ERR_NOT_FOUND, &(struct why){ "" });
        return;
    }
    const char *documents = arena_printf(&req->arena, "%s/%s", folder, path);
    if (suite_kind_of(repo))
        registry_delete_documents(req, repo, documents, ".packages/", ".json", on_documents);
    else
        registry_delete_tree(req, repo, documents, on_documents);
}

/* The document that names the folder's files has changed. */
static void on_document(struct http_request *req, enum err e, const struct why *why)
{
    struct folder *f = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &f->repo);

    if ((e && e != ERR_NOT_FOUND) || !repo) { /* NOT_FOUND: files can be left that no document names */
        f->done(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    f->existed = f->existed || document_size(req, repo, f->document) < f->document_size;
    documents_delete(req, repo, f->path);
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
    bool listed = repository_kind(repo) == REPO_LOCAL && model_has_document(package_model(repo->type));
    struct why why;

    if (!reach_admits_deletion(req, repo, path, tree, done) || (tree && !if_match_admits_many(req, done)))
        return true;
    if (listed && *path == '.')
        done(req, fail(&why, ERR_NOT_FOUND, "'%.200s' not found", path), &why);
    else if (!listed || !*path || (!tree && has_bare_label(req, repo, path, false)))
        (tree ? registry_delete_tree : registry_delete)(req, repo, path, done);
    else
        return false;
    return true;
}

void package_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                    registry_done_cb *done)
{
    const struct package_model *model = package_model(repo->type);

    if (plain_remove(req, repo, path, tree, done))
        return;
    const char *package = package_at(worker_of(req)->reader, &req->arena, repo->id, model, path);
    if (tree)
        folder_later(req, repo, path, package ? model->path(&req->arena, package) : NULL, done);
    if (package) {
        struct upload *u = package_change(req, repo, tree ? on_document : done);
        struct package_removal *r = arena_alloc(&u->arena, sizeof *r);
        r->edit = (struct releases_edit){ model, arena_strdup(&u->arena, package), releases_remove,
                                          removal_concerns };
        r->path = arena_strdup(&u->arena, path);
        r->tree = tree;
        package_model_change(u, &r->edit);
    } else if (tree) {
        documents_delete(req, repo, path);
    } else {
        registry_delete(req, repo, path, done);
    }
}

static enum err releases_forget(const struct releases_edit *edit, struct releases *all, struct upload *u,
                                struct why *why)
{
    const struct package_removal *r = (const struct package_removal *)edit;

    return edit->model->forget(all, r->path) ? OK : releases_remove(edit, all, u, why);
}

void package_forget(struct http_request *req, const struct repo *repo, const char *path,
                    registry_done_cb *done)
{
    const struct package_model *model = package_model(repo->type);
    const char *package = package_at(worker_of(req)->reader, &req->arena, repo->id, model, path);

    if (!package) {
        done(req, ERR_NOT_FOUND, &(struct why){ "" });
        return;
    }
    struct upload *u = package_change(req, repo, done);
    struct package_removal *r = arena_alloc(&u->arena, sizeof *r);
    *r = (struct package_removal){ .edit = { model, arena_strdup(&u->arena, package), releases_forget },
                                   .path = arena_strdup(&u->arena, path) };
    package_model_change(u, &r->edit);
}
