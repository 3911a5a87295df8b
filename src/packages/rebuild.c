/* SPDX-License-Identifier: Apache-2.0 */
/* Computes one lost file again, usually an index, from the other files (pantera/packages/rebuild.h).
 *
 *   PLAN     on_start asks the format which folders have the facts. An index of the whole repository goes to
 *            suite_reset.c instead.
 *   LIST     reads the rows of those folders, some in each turn of the loop
 *   CHOOSE   on the pool: turns the files into uploads, oldest first
 *   REPLAY   replay.c applies each upload to `result`
 *   FINISH   on the pool: the format completes the result, which is compared with the lost file's digest
 *   NOTE     stores what could not be recovered, as hidden files without content (*records*)
 *   STORE    replaces the lost file
 *
 * The sections below come in the reverse order. A *relisting* adds one file back to an index that still
 * exists. The same steps then replay only its upload, and begin with the present index.
 *
 * Nothing is locked. Each change of a package's files also changes its index, so the condition that the
 * index still has the lost bytes makes STORE fail if the rows were out of date. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/arena.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "src/packages/rebuilding.h"
#include "src/packages/suite/suite_build.h"

/* --- what a format calls --- */

void rebuild_add(struct rebuild *r, const struct rebuild_upload *upload)
{
    struct rebuilding *b = container_of(r, struct rebuilding, rebuild);

    check(upload->kind != NULL);
    b->uploads = arena_grow(&r->arena, b->uploads, b->upload_count, sizeof *upload);
    b->uploads[b->upload_count++] = *upload;
}

const struct stored_file *rebuild_file(const struct rebuild *r, const char *path)
{
    for (unsigned i = 0; i < r->file_count; i++)
        if (strcmp(r->files[i].path, path) == 0)
            return &r->files[i];
    return NULL;
}

void rebuild_note(struct rebuild *r, const char *format, ...)
{
    struct rebuilding *b = container_of(r, struct rebuilding, rebuild);
    char text[1024];
    va_list values;

    va_start(values, format);
    vsnprintf(text, sizeof text, format, values);
    va_end(values);
    strbuf_printf(&b->note, "%s%s", b->note.length ? "; " : "", text);
}

const char *rebuild_between(struct rebuild *r, const char *before, const char *after)
{
    size_t length = strlen(before);

    return strncmp(r->lost.path, before, length) == 0
               ? text_without_suffix(&r->arena, r->lost.path + length, after)
               : NULL;
}

bool rebuild_plan_releases(struct rebuild *r)
{
    const struct rebuilding *b = container_of(r, struct rebuilding, rebuild);
    const char *path = r->lost.path, *slash = strrchr(path, '/');
    const char *package = releases_package(&r->arena, path);

    if (package)
        r->plan = (struct rebuild_plan){ package, { package }, b->model->loses };
    else if (r->lost.hidden && *path != '.' && slash)
        r->plan =
            (struct rebuild_plan){ .package = r->lost.name,
                                   .folders = { arena_strndup(&r->arena, path, (size_t)(slash - path)) } };
    return r->plan.folders[0] != NULL;
}

bool rebuild_plan_nothing(struct rebuild *r)
{
    (void)r;
    return false;
}

/* --- the end --- */

void rebuilding_end(struct rebuilding *b, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    if (e == ERR_PRECONDITION) /* Somebody else has written the index. */
        e = b->relisting.file ? ERR_AGAIN : OK;
    b->done(e, &text, b->arg);
    stage_drop(b->record_stage);
    buf_free(&b->result);
    arena_release(&b->rebuild.arena);
    free(b);
}

const struct repo *rebuilding_repo(struct rebuilding *b)
{
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    if (!repo)
        rebuilding_end(b, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" });
    return repo;
}

static void refuse(struct rebuilding *b)
{
    struct why why;

    rebuilding_end(
        b,
        fail(&why, ERR_NOT_IMPLEMENTED, "'%.200s' cannot be rebuilt from other files", b->rebuild.lost.path),
        &why);
}

/* --- STORE --- */

static void on_stored(enum err e, const struct why *why, void *arg)
{
    struct rebuilding *b = arg;
    const struct repo *repo = repo_ref_get(b->worker->registry, &b->repo);

    if (!e && b->relisting.file)
        log_info("packages", "'%s' in repository '%s' was added back to the index", b->relisting.file,
                 b->repo.name);
    else if (!e)
        log_warn("packages", "the missing '%s' in repository '%s' was rebuilt from the stored files%s%s",
                 b->rebuild.lost.path, b->repo.name, b->note.length ? ": " : "", b->note.text);
    if (!e && repo && suite_kind_of(repo))
        suite_build(b->worker, &b->repo);
    rebuilding_end(b, e, why);
}

static void result_store(struct rebuilding *b)
{
    struct rebuild *r = &b->rebuild;
    const char *data = b->result.data;

    if (b->result.length == 0) /* Without a result, the file is deleted, unless it was empty before too. */
        data = r->lost.size ? NULL : "";

    const struct repo *repo = rebuilding_repo(b);
    if (repo)
        registry_repair(b->worker, repo, &r->lost, data, b->result.length,
                        suite_kind_of(repo) ? releases_package(&r->arena, r->lost.path) : NULL, on_stored, b);
}

/* --- NOTE: the note and the unlisted files are stored first, so that no index changes without them --- */

static void record_next(struct rebuilding *b);

static void on_recorded(enum err e, const struct why *why, void *arg)
{
    struct rebuilding *b = arg;

    if (e) {
        rebuilding_end(b, e, why);
        return;
    }
    b->record_stage = NULL; /* the commit took it */
    record_next(b);
}

/* Nodes that rebuild the same index at once write the same record. */
static void record_put(struct rebuilding *b, struct commit *c, const char *folder, const char *name,
                       const char *text)
{
    struct arena *a = &b->rebuild.arena;
    const char *both = arena_printf(a, "%s\n%s", b->rebuild.lost.path, text);
    unsigned char digest[32];
    char hex[33];

    sha256(both, strlen(both), digest);
    hex_encode(digest, 16, hex);
    const char *version = json_string_value(json_in(a, json_text_foreign(text, strlen(text))));
    commit_put(c, arena_printf(a, "%s/%s", folder, hex), b->record_stage,
               &(struct commit_what){ .name = name, .version = version, .hidden = true });
}

static void on_record_staged(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct rebuilding *b = arg;
    const struct rebuild *r = &b->rebuild;

    if (e) {
        rebuilding_end(b, e, why);
        return;
    }
    const struct repo *repo = rebuilding_repo(b);
    if (!repo)
        return;
    struct commit *c = commit_new(b->worker, repo, NULL);
    if (b->unlisted_count) {
        record_put(b, c, REBUILD_UNLISTED, r->lost.path, b->unlisted[--b->unlisted_count]);
    } else {
        record_put(b, c, REBUILD_NOTES, r->plan.package ? r->plan.package : r->lost.path, b->note.text);
        b->is_noted = true;
    }
    commit_run(c, on_recorded, b);
}

static void record_next(struct rebuilding *b)
{
    const struct repo *repo = rebuilding_repo(b);

    if (!repo)
        return;
    if (b->unlisted_count || (b->note.length && !b->is_noted))
        b->record_stage = stage_bytes(b->worker, repo, "", 0, 0, on_record_staged, b);
    else
        result_store(b);
}

static void on_finished(struct work *work)
{
    struct rebuilding *b = container_of(work, struct rebuilding, work);

    if (b->err == ERR_NOT_IMPLEMENTED)
        refuse(b);
    else if (b->err)
        rebuilding_end(b, b->err, &b->why);
    else
        record_next(b);
}

/* --- FINISH --- */

static void finish(struct work *work)
{
    struct rebuilding *b = container_of(work, struct rebuilding, work);
    struct rebuild *r = &b->rebuild;
    unsigned char digest[32];

    b->err = b->model->finish ? b->model->finish(r, &b->result, &b->why) : OK;
    sha256(b->result.data ? b->result.data : "", b->result.length, digest);
    if (b->err || memcmp(digest, b->lost_sha256, sizeof digest) == 0)
        return;
    /* Only indexes may disappear. A release needs its other files, even if nothing could replace them. */
    bool is_index = r->lost.hidden && (*r->lost.path == '.' || !r->plan.folders[0]);
    if (b->is_final || (!b->result.length && !is_index))
        b->err = ERR_NOT_IMPLEMENTED;
    else if (r->plan.loses && !b->relisting.file)
        rebuild_note(r, "the following data (if any) could not be recovered: %s", r->plan.loses);
}

void rebuilding_replayed(struct rebuilding *b)
{
    if (b->relisting.file && !b->has_changed)
        rebuilding_end(b, OK, NULL);
    else if (b->relisting.is_dry_run) /* ERR_AGAIN tells the caller that the index lacks the file. */
        rebuilding_end(b, ERR_AGAIN, NULL);
    else
        work_submit_parser(WORK_LARGE_REWRITES, (struct work_input){ .parsed = b->result.length }, &b->work,
                           &b->worker->loop, finish, on_finished);
}

/* --- CHOOSE --- */

static int by_age(const void *x, const void *y)
{
    const struct stored_file *a = x, *b = y;

    if (a->created_ms != b->created_ms)
        return a->created_ms < b->created_ms ? -1 : 1;
    return strcmp(a->path, b->path);
}

static void choose(struct work *work)
{
    struct rebuilding *b = container_of(work, struct rebuilding, work);
    struct rebuild *r = &b->rebuild;

    if (r->file_count)
        qsort(r->files, r->file_count, sizeof *r->files, by_age);
    for (unsigned i = 0; i < r->file_count; i++) {
        const struct stored_file *file = &r->files[i];
        struct rebuild_upload upload = { file, file->path, "", file->created_ms, b->model->publish };
        if (file->hidden || strcmp(file->path, r->lost.path) == 0)
            continue;
        if (b->relisting.file && strcmp(file->path, b->relisting.file) != 0)
            continue;
        if (b->model->uploads)
            b->model->uploads(r, &upload);
        else
            rebuild_add(r, &upload);
    }
}

static void on_chosen(struct work *work)
{
    replay_all(container_of(work, struct rebuilding, work));
}

/* --- LIST --- */

static void on_file(const struct stored_file *file, void *arg)
{
    struct rebuild *r = &((struct rebuilding *)arg)->rebuild;
    struct stored_file copy = *file;

    copy.path = arena_strdup_or_null(&r->arena, file->path);
    copy.content_type = arena_strdup_or_null(&r->arena, file->content_type);
    copy.owner = arena_strdup_or_null(&r->arena, file->owner);
    copy.name = arena_strdup_or_null(&r->arena, file->name);
    copy.version = arena_strdup_or_null(&r->arena, file->version);
    r->files = arena_grow(&r->arena, r->files, r->file_count, sizeof copy);
    r->files[r->file_count++] = copy;
}

static void list_next(void *arg)
{
    struct rebuilding *b = arg;
    const char *folder = b->folder < REBUILD_FOLDERS ? b->rebuild.plan.folders[b->folder++] : NULL;

    if (folder)
        stored_files_each(b->worker, b->repo.id, folder, on_file, list_next, b);
    else
        work_submit_to(WORK_LARGE_REWRITES, &b->work, &b->worker->loop, choose, on_chosen);
}

/* --- PLAN --- */

static void plan_begin(struct rebuilding *b, const struct repo *repo)
{
    bool (*plan)(struct rebuild * r) = b->model->plan ? b->model->plan : rebuild_plan_releases;

    if (repository_kind(repo) == REPO_LOCAL && plan(&b->rebuild))
        list_next(b);
    else
        refuse(b);
}

/* False if the file no longer has the lost bytes. The repair of a document expects its present revision, so
 * that no release is appended unnoticed. */
static bool lost_file_get(struct rebuilding *b)
{
    struct meta_reader *reader = b->worker->reader;
    struct rebuild *r = &b->rebuild;

    sql_snapshot_begin(reader);
    bool is_lost = stored_file_get(b->worker, &r->arena, b->repo.id, b->path, &r->lost) == OK &&
                   memcmp(r->lost.digests.sha256, b->lost_sha256, sizeof b->lost_sha256) == 0;
    (void)document_revision(reader, b->repo.id, b->path, r->lost.digests.sha256);
    sql_snapshot_end(reader);
    return is_lost;
}

static void on_start(struct task *task)
{
    struct rebuilding *b = container_of(task, struct rebuilding, task);
    struct rebuild *r = &b->rebuild;
    const struct package_model *kind = b->model;
    const struct repo *repo = rebuilding_repo(b);

    if (!repo)
        return;
    if (!lost_file_get(b)) /* It has been replaced or deleted meanwhile. */
        rebuilding_end(b, OK, NULL);
    else if (r->lost.hidden && !r->lost.size) /* a note or a mark: the row is all that matters */
        result_store(b);
    else if (suite_kind_of(repo) && suite_owns(kind, &r->lost))
        suite_reset(b);
    else
        plan_begin(b, repo);
}

static struct rebuilding *rebuilding_new(struct worker *w, const struct repo *repo, const char *path,
                                         commit_cb *done, void *arg)
{
    struct rebuilding *b = calloc(1, sizeof *b);

    check(b != NULL);
    arena_init(&b->rebuild.arena);
    buf_init(&b->result, RELEASES_LIMIT);
    b->model = package_model(repo->type);
    b->done = done;
    b->arg = arg;
    b->path = arena_strdup(&b->rebuild.arena, path);
    b->rebuild.config = json_in(&b->rebuild.arena, json_deep_copy(json_object_get(repo->config, "repo")));
    b->worker = w;
    b->repo = repo_ref_of(repo);
    b->note = strbuf_in(&b->rebuild.arena);
    return b;
}

void package_rebuild(struct worker *w, const struct repo *repo, const char *path,
                     const unsigned char lost_sha256[32], commit_cb *done, void *arg)
{
    struct rebuilding *b = rebuilding_new(w, repo, path, done, arg);

    memcpy(b->lost_sha256, lost_sha256, sizeof b->lost_sha256);
    b->task.run = on_start;
    loop_post(&w->loop, &b->task);
}

/* The index does not exist if the rebuild has left out all of its files. */
static void on_index_loaded(enum err e, const struct why *why, const char *data, size_t size,
                            const struct digest_values *digests, void *arg)
{
    struct rebuilding *b = arg;
    struct rebuild *r = &b->rebuild;
    const struct repo *repo = rebuilding_repo(b);

    if (!repo)
        return;
    if (e != OK && e != ERR_NOT_FOUND) {
        rebuilding_end(b, e, why);
        return;
    }
    r->lost = (struct stored_file){ .path = b->path, .size = -1, .hidden = true };
    if (e == OK) {
        (void)stored_file_get(b->worker, &r->arena, repo->id, b->path, &r->lost);
        r->lost.digests = *digests; /* The row may be newer than the bytes. */
        (void)buf_add(&b->result, data, size);
    }
    plan_begin(b, repo);
}

void package_relist(struct worker *w, const struct repo *repo, const struct relisting *order, commit_cb *done,
                    void *arg)
{
    struct rebuilding *b = rebuilding_new(w, repo, order->index, done, arg);

    b->relisting =
        (struct relisting){ b->path, arena_strdup(&b->rebuild.arena, order->file), order->is_dry_run };
    if (b->model->limit > b->result.limit)
        buf_init(&b->result, b->model->limit);
    registry_load_intact(w, repo, b->path, b->result.limit, on_index_loaded, b);
}
