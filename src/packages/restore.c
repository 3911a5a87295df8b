/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/restore.c: restores deleted files of a package, with the releases that they belong to. A
 * deletion keeps the package's document as it was (meta/artifacts/deleted.h). The releases come from there,
 * so they are what they were: with their dates, yanked or not.
 *
 *   deleted files → the document before their deletion → one commit: document, files → answer */
#include "pantera/packages/package_restore.h"

#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry/task.h"
#include "src/packages/publish/publication.h"

enum { FILES = 200 }; /* of one request */

struct restore {
    struct request_task task;
    const struct package_model *model;
    const char *path;    /* NULL: the caller has chosen the files */
    const char *package; /* NULL: no document lists the files */
    struct deleted_row document;
    const char **files;
    unsigned file_count;
    const char *type;  /* of the repository */
    struct buf before; /* the document before the deletion */
    struct buf before_tail;
    struct package_restoring restoring;
    const struct restore_way *way; /* the request's memory */
    registry_restored_cb *done;
};

static void restore_free(struct restore *r)
{
    buf_free(&r->before);
    buf_free(&r->before_tail);
    task_free(&r->task);
}

/* --- the commit --- */

struct answer { /* the request's memory */
    struct http_request *req;
    const char *path;
    struct repo_ref repo;
    struct restored result;
    registry_restored_cb *done;
};

static void on_committed(enum err e, const struct why *why, void *arg)
{
    struct answer *a = arg;
    struct http_request *req = a->req;

    if (e == OK && a->path) {
        struct deleted_row *rows = arena_alloc(&req->arena, FILES * sizeof *rows);
        unsigned count = deleted_list(worker_of(req)->reader, &req->arena, a->repo.id, a->path,
                                      a->result.way->choice.deleted_id, FILES, rows);
        for (unsigned i = 0; i < count; i++)
            a->result.more = a->result.more || !rows[i].hidden;
    }
    a->done(req, e, why, &a->result);
}

bool restoring_concerns(const struct releases_edit *edit, const char *path)
{
    const struct package_restoring *r = (const struct package_restoring *)edit;

    for (unsigned i = 0; i < r->file_count; i++)
        if (strcmp(path, r->files[i]) == 0)
            return true;
    return false;
}

static bool comes_back(const struct release_file *file, const struct package_restoring *r)
{
    return restoring_concerns(&r->edit, file->path);
}

static bool is_among(const struct release *release, const struct package_restoring *r)
{
    for (unsigned f = 0; f < release->file_count; f++)
        if (comes_back(&release->files[f], r))
            return true;
    return false;
}

static bool has_file(const struct release *release, const char *path)
{
    for (unsigned f = 0; f < release->file_count; f++)
        if (strcmp(release->files[f].path, path) == 0)
            return true;
    return false;
}

/* Gives a release the files back that were deleted without it, such as its symbols. */
static void additions_restore(const struct package_restoring *r, const struct release *before,
                              struct release *known, struct arena *a, struct upload *u)
{
    struct release missing = { 0 };

    if (!known->file_count || digests_differ(&known->files[0].digests, &before->files[0].digests))
        return;
    for (unsigned f = 0; f < before->file_count; f++)
        if (!has_file(known, before->files[f].path))
            release_add_file(&missing, a, &before->files[f]);
    if (!is_among(&missing, r))
        return;
    for (unsigned f = 0; f < missing.file_count; f++) {
        release_add_file(known, a, &missing.files[f]);
        upload_restore(u, arena_strdup(&u->arena, missing.files[f].path));
    }
}

/* Makes a release describe the content that its files get back. Its entry is made from its first file. */
static void release_swap(const struct package_restoring *r, const struct release *before,
                         struct release *known)
{
    if (comes_back(&before->files[0], r)) {
        *known = *before;
        return;
    }
    for (const struct release_file *old = before->files; old < before->files + before->file_count; old++)
        for (unsigned f = 0; f < known->file_count; f++)
            if (comes_back(old, r) && strcmp(known->files[f].path, old->path) == 0)
                known->files[f] = *old;
}

/* False if somebody has moved `latest` further back than the deletion of `restored` did. */
static bool is_stand_in(const struct meta_format *rules, const struct releases *all, const char *latest,
                        const char *restored)
{
    for (const struct release *r = all->list; r < all->list + all->count; r++)
        if (!r->is_off_latest && !version_is_prerelease(rules, r->version) &&
            rules->version_compare(r->version, latest) > 0 &&
            (!restored || rules->version_compare(r->version, restored) < 0))
            return false;
    return true;
}

/* The first version of a package is the latest under any tag. Such a version brings `latest` only to a
 * package that was empty too, and loses it to any regular release. A version that was published after the
 * deletion keeps `latest`. */
static bool takes_latest(const struct package_restoring *r, struct releases *all,
                         const struct releases *before, const struct release *release)
{
    const char *now = json_get_text(all->tags, "latest");
    const struct release *holder = releases_find(all, now, NULL);

    if (release->is_off_latest)
        return all->count == 1;
    if (!*now || (holder && holder->is_off_latest))
        return true;
    if (!r->rules->version_compare)
        return false;
    bool is_higher = r->rules->version_compare(release->version, now) > 0;
    if (r->copied_version)
        return is_higher;
    if (holder && holder->released_ms > r->deleted_ms)
        return false;
    if (is_higher)
        return is_stand_in(r->rules, all, now, release->version);
    /* `latest` was deliberately below the highest version, to which the deletion has moved it. */
    return releases_find(before, now, NULL) && is_stand_in(r->rules, all, now, NULL);
}

/* A restored version gets a tag back only if no other version has it now. A copy also moves tags forwards,
 * as a publication would. */
static bool takes_tag(const struct package_restoring *r, struct releases *all, const struct releases *before,
                      const char *tag, const struct release *release)
{
    const char *now = json_get_text(all->tags, tag);

    if (strcmp(tag, "latest") == 0)
        return takes_latest(r, all, before, release);
    return !*now || (r->copied_version && r->rules->version_compare &&
                     r->rules->version_compare(release->version, now) > 0);
}

static void tags_restore(const struct package_restoring *r, struct releases *all,
                         const struct releases *before, const struct release *release)
{
    const char *tag;
    json_t *tagged;

    json_object_foreach (before->tags, tag, tagged)
        if (json_is_string(tagged) && strcmp(json_string_value(tagged), release->version) == 0 &&
            takes_tag(r, all, before, tag, release))
            json_object_set_new(all->tags, tag, json_string(release->version));
    if (r->copied_version && !release->is_off_latest && !version_is_prerelease(r->rules, release->version) &&
        takes_latest(r, all, before, release))
        json_object_set_new(all->tags, "latest", json_string(release->version));
}

/* Where the old list has both releases, its order decides. */
static bool comes_later(const struct releases *before, const struct release *present,
                        const struct release *restored)
{
    const struct release *old = releases_find(before, release_key(present), present->variant);

    return old ? old > restored : present->released_ms > restored->released_ms;
}

/* Moves the releases from `first` on, which were restored in the order of `before`, back to their places. */
static void order_restore(struct releases *all, const struct releases *before, unsigned first)
{
    const struct releases mixed = *all;
    unsigned present = 0;

    all->list = NULL;
    all->count = 0;
    json_object_clear(all->index);
    for (const struct release *r = mixed.list + first; r < mixed.list + mixed.count; r++) {
        const struct release *old = releases_find(before, release_key(r), r->variant);
        while (present < first && !comes_later(before, &mixed.list[present], old))
            releases_add(all, &mixed.list[present++]);
        releases_add(all, r);
    }
    while (present < first)
        releases_add(all, &mixed.list[present++]);
}

/* A release can be published again under another path, for example with another spelling of its version. */
static bool is_superseded(const struct release *release, const struct release *known)
{
    return !known->file_count || strcmp(known->files[0].path, release->files[0].path) != 0;
}

enum err releases_restore(const struct releases_edit *edit, struct releases *all, struct upload *u,
                          struct why *why)
{
    const struct package_restoring *r = (const struct package_restoring *)edit;
    struct releases before;
    enum err e = edit_read_releases(edit, all->arena, r->before, r->before_size, &before, why);
    unsigned present_count = all->count;

    for (unsigned i = 0; e == OK && i < before.count; i++) {
        const struct release *release = &before.list[i];
        if (!is_among(release, r))
            continue;
        struct release *known = releases_find(all, release_key(release), release->variant);
        if (known && r->is_undo && is_superseded(release, known))
            return fail(why, ERR_CONFLICT, "version %.100s has been published again", release->version);
        if (known && r->swaps)
            release_swap(r, release, known);
        /* A copy can replace its files, with their digests. */
        if (known && edit->model->kind == MODEL_CATALOG && r->copied_version)
            *known = *release;
        if (known && edit->model->kind == MODEL_RELEASE_LIST && !r->copied_version)
            additions_restore(r, release, known, all->arena, u);
        if (known)
            continue;
        releases_add(all, release);
        if (all->tags)
            tags_restore(r, all, &before, release);
        for (unsigned f = 0; f < release->file_count; f++)
            if (!release->files[f].may_miss)
                upload_restore(u, arena_strdup(&u->arena, release->files[f].path));
    }
    if (e == OK && !r->copied_version && all->count > present_count)
        order_restore(all, &before, present_count);
    u->needless = e == OK && r->is_dry_run;
    return u->needless ? ERR_AGAIN : e;
}

static void release_restore(void *arg)
{
    restore_free(arg);
}

/* An undo takes only the copy of its own deletion. */
static void side_document_restore(const struct restore *r, struct upload *u, const char *file)
{
    const char *path = r->model->side_document ? r->model->side_document(&u->arena, file) : NULL;
    const struct deleted_choice choice = r->way->choice;
    struct meta_reader *reader = r->task.worker->reader;
    struct deleted_row copy;

    if (path && deleted_chosen(reader, &u->arena, r->task.repo.id, path, choice, &copy) == OK &&
        (!choice.deletion_id || deleted_deletion_id(reader, copy.id) == choice.deletion_id))
        upload_restore(u, path);
}

static void restore_commit(struct restore *r)
{
    const struct repo *repo = task_repo(&r->task);
    struct http_request *req = r->task.req;

    if (!repo) {
        r->done(req, ERR_NOT_FOUND, NULL, &(struct restored){ r->way });
        restore_free(r);
        return;
    }
    struct answer *a = arena_alloc(&req->arena, sizeof *a);
    *a = (struct answer){ .req = req,
                          .path = r->path ? arena_strdup(&req->arena, r->path) : NULL,
                          .repo = r->task.repo,
                          .result = { r->way, r->file_count },
                          .done = r->done };
    struct upload *u = package_change_with(req, repo, on_committed, a);
    struct publication *p = container_of(u, struct publication, upload);
    p->restores_from = r->way->choice;
    p->restored_document_bytes = r->before.length;
    p->defers_suite = r->way->defers_suite;
    r->restoring =
        (struct package_restoring){ .edit = { r->model, r->package, releases_restore, restoring_concerns },
                                    .rules = type_rules(repo->type),
                                    .before = r->before.data,
                                    .before_size = r->before.length,
                                    .files = r->files,
                                    .file_count = r->file_count,
                                    .deleted_ms = r->document.deleted_ms,
                                    .is_undo = r->way->choice.deletion_id != 0,
                                    .swaps = r->way->swaps,
                                    .is_dry_run = r->way->is_dry_run };
    arena_on_release(&u->arena, release_restore, r); /* the change may outlive the request */
    for (unsigned i = 0; i < r->file_count; i++) {
        upload_restore(u, arena_strdup(&u->arena, r->files[i]));
        side_document_restore(r, u, r->files[i]);
    }
    if (r->package)
        package_model_change(u, &r->restoring.edit);
    else
        package_change_run(u, NULL);
}

/* --- the document before the deletion --- */

/* Leaves out the files that the document does not list. It is then the document of an earlier deletion,
 * because the one of their own deletion is lost. Only an import can list such files again. */
static enum err unlisted_files_skip(struct restore *r, struct why *why)
{
    struct releases before;
    struct arena a;
    unsigned count = 0;

    arena_init(&a);
    json_t *listed = json_in(&a, json_object());
    budget_begin(r->before.length);
    enum err e =
        package_read_releases(r->model, &a, r->package, r->before.data, r->before.length, &before, why);
    e = budget_end(e, "the index of the deleted files", why);
    for (unsigned i = 0; e == OK && i < before.count; i++)
        for (unsigned f = 0; f < before.list[i].file_count; f++)
            json_object_set_new(listed, before.list[i].files[f].path, json_true());
    for (unsigned i = 0; i < r->file_count; i++)
        if (json_object_get(listed, r->files[i]))
            r->files[count++] = r->files[i];
    r->file_count = count;
    arena_release(&a);
    return e;
}

/* Pool thread. */
static enum err document_look(int fd, struct why *why, void *arg)
{
    struct restore *r = arg;
    enum err e = look_read(fd, &r->before, why);

    if (e == OK)
        e = tail_verify_and_merge(r->type, &r->before, r->document.digests.sha256, &r->before_tail, why);
    return e == OK && r->path && r->model->kind == MODEL_DOCUMENT ? unlisted_files_skip(r, why) : e;
}

static void on_document(enum err e, const struct why *why, void *arg)
{
    struct restore *r = arg;
    struct http_request *req = r->task.req;
    const struct repo *repo = req ? task_repo(&r->task) : NULL;

    if (repo && e == OK && r->file_count) {
        restore_commit(r);
        return;
    }
    if (repo && e == OK)
        registry_restore(req, repo, arena_strdup(&req->arena, r->path), r->way, r->done);
    else if (req)
        r->done(req, e == OK ? ERR_NOT_FOUND : e, why, &(struct restored){ r->way });
    restore_free(r);
}

/* --- the files --- */

/* The package whose document listed the file before its deletion; NULL: there is none. */
static const char *package_of(struct restore *r, const struct deleted_row *row, struct deleted_row *ret)
{
    char *package = arena_strdup(&r->task.arena, row->path);

    for (char *slash = package + strlen(package); slash; slash = strrchr(package, '/')) {
        *slash = 0;
        if (deleted_before(r->task.worker->reader, &r->task.arena, r->task.repo.id,
                           r->model->path(&r->task.arena, package), row->id, ret) == OK)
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
    struct deleted_row *rows = arena_alloc(&r->task.arena, FILES * sizeof *rows), document;
    unsigned n = deleted_list(r->task.worker->reader, &r->task.arena, r->task.repo.id, r->path,
                              r->way->choice.deleted_id, FILES, rows);

    r->files = arena_alloc(&r->task.arena, FILES * sizeof *r->files);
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

static struct restore *restore_new(struct http_request *req, const struct repo *repo,
                                   const struct restore_way *way, registry_restored_cb *done)
{
    struct restore *r = task_new(sizeof *r, req, repo);

    r->model = package_model(repo->type);
    r->way = way;
    r->done = done;
    r->type = arena_strdup(&r->task.arena, repo->type);
    buf_init(&r->before, r->model->limit);
    buf_init(&r->before_tail, TAIL_BYTES_MAX);
    return r;
}

static void document_load(struct restore *r)
{
    document_tail_read_kept(r->task.worker->reader, r->document.id, &r->before_tail);
    registry_look_deleted(r->task.worker, &r->document, document_look, on_document, r);
}

void package_restore_listed(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                            const char *package, const struct deleted_row *document,
                            const struct deleted_row *rows, unsigned count, registry_restored_cb *done)
{
    struct restore *r = restore_new(req, repo, way, done);
    struct arena *a = &r->task.arena;

    r->package = arena_strdup(a, package);
    r->document = *document;
    r->files = arena_alloc(a, count * sizeof *r->files);
    for (; r->file_count < count; r->file_count++)
        r->files[r->file_count] = arena_strdup(a, rows[r->file_count].path);
    document_load(r);
}

void package_restore(struct http_request *req, const struct repo *repo, const char *path,
                     const struct restore_way *way, registry_restored_cb *done)
{
    struct worker *w = worker_of(req);
    struct restore *r = restore_new(req, repo, way, done);
    struct why why = { "" };
    enum err e = OK;

    r->path = arena_strdup(&r->task.arena, path);
    if (model_has_package_documents(r->model))
        files_find(r);
    /* A list of releases need not name every file, and such a file only needs its row back. */
    if (!r->package && r->model->kind != MODEL_RELEASE_LIST) {
        restore_free(r);
        registry_restore(req, repo, path, way, done);
        return;
    }
    if (!cluster_current(w->cluster))
        e = ERR_NOT_CURRENT;
    else if (!r->file_count)
        e = fail(&why, ERR_NOT_FOUND, "no restorable files found at '%.200s'", path);
    if (e) {
        restore_free(r);
        done(req, e, &why, &(struct restored){ way });
        return;
    }
    if (r->package)
        document_load(r);
    else
        restore_commit(r);
}
