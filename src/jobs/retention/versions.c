/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the versions that the verdicts name, in batches.
 *
 *   confirm the verdicts → change each document once (unlist.c) → delete the files (deletions.c)
 *
 * So no index names a missing file. After a crash, files remain that no index lists, and the next run finds
 * them by their rows. */
#include "pantera/base/json.h"
#include "src/jobs/retention/run.h"

enum {
    BATCH_WITH_DOCUMENTS = 2000, /* versions; each batch stores its documents again */
    BATCH_WITHOUT_DOCUMENTS = 200,
    DELETION_FILES_MAX = 20, /* a larger version goes in several deletions */
};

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
    unsigned full = model_has_document(r->judge.model) ? BATCH_WITH_DOCUMENTS : BATCH_WITHOUT_DOCUMENTS;

    batch->list = arena_grow(&batch->arena, batch->list, batch->count, sizeof *batch->list);
    batch->list[batch->count++] = (struct doomed_version){ .verdict = verdict_copy(&batch->arena, v) };
    if (batch->count == full)
        versions_delete(r);
}

/* --- the files --- */

/* {path: the date that the verdict saw, or ANY_DATE}, in the order of deletion. The document's order comes
 * first, because there each hidden file follows the file that it describes. */
static json_t *files_of(const struct doomed_version *doomed)
{
    const struct verdict *v = &doomed->verdict;
    json_t *files = json_object();

    for (size_t i = 0; i < json_array_size(doomed->unlisted); i++)
        json_object_set_new(files, json_string_value(json_array_get(doomed->unlisted, i)),
                            json_integer(ANY_DATE));
    for (unsigned i = 0; i < v->file_count; i++)
        json_object_set_new(files, v->files[i]->path, json_integer(v->files[i]->changed_ms));
    return files;
}

/* The mark lets parts_sweep delete the parts of the version, whatever the rules say about their paths. */
static void parts_release(struct run *r, json_t *deletion, const struct verdict *v)
{
    if (!*r->rules->folder)
        return;
    const char *part = retention_named_part(r->job->worker.reader, &r->batch.arena, r->rules, v->package,
                                            v->files[0]->sha256);
    if (part)
        deletion_mark(r, deletion, v->package, part);
}

/* A hidden file can be restored only if it goes together with a visible one. */
static void deletions_append(struct run *r, json_t *deletions, const struct doomed_version *doomed)
{
    json_t *files = files_of(doomed), *deletion = NULL, *date;
    unsigned count = 0;
    struct artifact_row row;
    const char *path;

    json_object_foreach (files, path, date) {
        if (artifact_get(r->job->worker.reader, &r->batch.arena, r->rules->repo_id, path, &row) != OK)
            continue;
        if (!deletion || (count >= DELETION_FILES_MAX && !row.hidden)) {
            deletion = deletion_append(r, deletions);
            parts_release(r, deletion, &doomed->verdict);
            count = 0;
        }
        deletion_add(deletion, path, (struct file_dates_seen){ json_integer_value(date), ANY_DATE });
        count++;
    }
    json_decref(files);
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

/* Versions that no document lists any more are deleted even if the run stops, or nobody would find them. */
static void files_delete(struct run *r, bool are_unlisted)
{
    struct version_batch *batch = &r->batch;
    json_t *deletions = json_in(&batch->arena, json_array());
    size_t *ends = arena_alloc(&batch->arena, batch->count * sizeof *ends); /* of each version's deletions */
    size_t at = 0;

    for (unsigned i = 0; i < batch->count; i++) {
        if (!batch->list[i].stays)
            deletions_append(r, deletions, &batch->list[i]);
        ends[i] = json_array_size(deletions);
    }
    deletions_log(r, deletions, log_of(r->judge.model));
    for (unsigned done = 0;;) {
        for (; done < batch->count && ends[done] <= at; done++)
            version_count(r, &batch->list[done]);
        if (done == batch->count || (!run_goes_on(r) && !are_unlisted))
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
        for (unsigned i = 0; i < batch->count; i++)
            batch->list[i].stays = !verdict_holds(&r->judge, &batch->list[i].verdict);
        struct unlisting *unlisting = model_has_document(r->judge.model) ? unlisting_begin(r) : NULL;
        files_delete(r, unlisting != NULL);
        if (unlisting)
            unlisting_end(unlisting);
    }
    for (unsigned i = 0; i < batch->count; i++)
        r->waiting = r->waiting || batch->list[i].stays;
    arena_reset(&batch->arena);
    batch->list = NULL;
    batch->count = 0;
}
