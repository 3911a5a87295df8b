/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the versions that the verdicts name, in batches.
 *
 *   confirm the verdicts → one commit for each document, with the files of its versions (unlist.c)
 *                        → the files that no document lists (deletions.c) */
#include "pantera/base/json.h"
#include "src/jobs/retention/freed.h"
#include "src/jobs/retention/run.h"

enum { DELETION_FILES_MAX = 20 }; /* a larger version goes in several deletions */

static struct verdict verdict_copy(struct arena *a, const struct verdict *v)
{
    struct verdict copy = { .package = arena_strdup(a, v->package),
                            .version = arena_strdup(a, v->version),
                            .build = arena_strdup_or_null(a, v->build),
                            .file_count = v->file_count,
                            .bytes = v->bytes,
                            .facts.path = arena_strdup(a, v->facts.path),
                            .serial = v->serial };
    struct retention_file *files = arena_alloc(a, v->file_count * sizeof *files);

    copy.files = arena_alloc(a, v->file_count * sizeof(const struct retention_file *));
    for (unsigned i = 0; i < v->file_count; i++) {
        files[i] = *v->files[i];
        files[i].path = arena_strdup(a, files[i].path);
        files[i].version = arena_strdup(a, files[i].version);
        files[i].folder = arena_strdup(a, files[i].folder);
        copy.files[i] = &files[i];
    }
    return copy;
}

void versions_add(struct run *r, const struct verdict *v)
{
    struct version_batch *batch = &r->batch;

    if (batch->file_count + v->file_count > BATCH_FILES_MAX)
        versions_delete(r);
    batch->list = arena_grow(&batch->arena, batch->list, batch->count, sizeof *batch->list);
    batch->list[batch->count++] = (struct doomed_version){ .verdict = verdict_copy(&batch->arena, v) };
    batch->file_count += v->file_count;
}

void versions_confirm(struct run *r)
{
    for (unsigned i = 0; i < r->batch.count; i++)
        if (!verdict_holds(&r->judge, &r->batch.list[i].verdict))
            r->batch.list[i].stays = true;
}

/* --- the files that no document lists --- */

/* Lets this run's parts_sweep delete the parts of the version, whatever the rules say about their paths. */
static void parts_release(struct run *r, json_t *deletion, const struct verdict *v)
{
    if (!*r->rules->folder)
        return;
    const char *part = retention_named_part(r->job->worker.reader, &r->batch.arena, r->rules->repo_id,
                                            r->rules->folder, v->package, v->files[0]->sha256);
    if (part)
        deletion_mark(r, deletion, part);
}

static void deletions_append(struct run *r, json_t *deletions, const struct verdict *v)
{
    json_t *deletion = NULL;
    unsigned count = 0;
    struct artifact_row row;

    for (unsigned i = 0; i < v->file_count; i++) {
        const struct retention_file *file = v->files[i];
        if (artifact_get(r->job->worker.reader, &r->batch.arena, r->rules->repo_id, file->path, &row) != OK)
            continue;
        if (count++ % DELETION_FILES_MAX == 0) {
            deletion = deletion_append(r, deletions);
            parts_release(r, deletion, v);
        }
        deletion_add(deletion, file->path, (struct file_dates_seen){ file->changed_ms, ANY_DATE });
    }
}

/* The audit log gets the rows that a client's deletion would cause. */
static enum deletion_log log_of(const struct package_model *model)
{
    if (model_has_document(model) || model->kind == MODEL_FILE_SETS)
        return DELETION_LOGGED_WHOLE;
    return DELETION_LOGGED_BY_FILE;
}

static void version_count(struct run *r, const struct doomed_version *doomed)
{
    if (doomed->stays)
        return;
    job_add(r->job, doomed->verdict.build ? "builds" : "versions", 1);
    job_add(r->job, "bytes", doomed->verdict.bytes);
}

/* Also counts the versions that have gone with a change of their document. */
static void files_delete(struct run *r)
{
    struct version_batch *batch = &r->batch;
    json_t *deletions = json_in(&batch->arena, json_array());
    size_t *ends = arena_alloc(&batch->arena, batch->count * sizeof *ends); /* of each version's deletions */
    size_t at = 0;

    for (unsigned i = 0; i < batch->count; i++) {
        if (!batch->list[i].stays)
            deletions_append(r, deletions, &batch->list[i].verdict);
        ends[i] = json_array_size(deletions);
    }
    deletions_log(r, deletions, log_of(r->judge.model));
    for (unsigned done = 0;;) {
        for (; done < batch->count && ends[done] <= at; done++)
            version_count(r, &batch->list[done]);
        if (done == batch->count || !run_goes_on(r))
            return;
        struct why why = { "" };
        enum err e = deletions_step(r, deletions, &at, &why);
        if (e == OK)
            continue;
        if (e != ERR_PRECONDITION && !run_goes_on(r))
            return;
        if (e != ERR_PRECONDITION)
            run_fail(r, batch->list[done].verdict.facts.path, e, &why);
        batch->list[done].stays = true;
        at = ends[done];
    }
}

void versions_delete(struct run *r)
{
    struct version_batch *batch = &r->batch;

    if (batch->count > 0 && run_goes_on(r)) {
        only_copies_keep(r);
        versions_confirm(r);
        struct freed freed = freed_begin(&r->judge, &batch->arena);
        for (unsigned i = 0; i < batch->count; i++)
            freed_note_version(&freed, &batch->list[i].verdict);
        if (model_has_document(r->judge.model))
            listed_versions_delete(r);
        files_delete(r);
        freed_report(&freed);
    }
    for (unsigned i = 0; i < batch->count; i++)
        r->waiting = r->waiting || batch->list[i].stays;
    arena_reset(&batch->arena);
    batch->list = NULL;
    batch->count = batch->file_count = 0;
}
