/* SPDX-License-Identifier: Apache-2.0 */
/* The job `retrieve` (retrieval.h). Nobody sees its deletion before that is complete, so an attempt that ends
 * early leaves nothing to restore, and the next one starts anew. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/artifacts/retrieval.h"
#include "pantera/meta/job.h"
#include "src/jobs/backup/retrieval/retrieval.h"

enum { BATCH_FILES = 100, BATCH_BYTES = KIB(256), REPORTED_MAX = 100 };

/* --- the deletion --- */

static enum err deletion_open(struct retrieval *r, int64_t *ret_id, struct why *why)
{
    struct job *j = r->job;
    struct job_row row = { 0 };
    json_t *result = NULL;
    enum err e = job_confirm(j, why);

    (void)job_get(j->worker.reader, &j->arena, j->id, &row);
    if (e == OK)
        e = job_propose(j, "retrieval.begin",
                        json_pack("{s:I, s:o, s:s*}", "repo_id", (json_int_t)r->repo.id, "request_id",
                                  json_sprintf("retrieve-%lld", (long long)j->id), "actor", row.by),
                        &result, why);
    *ret_id = json_integer_value(json_object_get(result, "id"));
    json_decref(result);
    return e;
}

/* The next files for retrieval.add, as a new array. */
static json_t *batch_json(const struct retrieval *r, struct file_list files, unsigned first)
{
    json_t *batch = json_array();
    struct arena scratch;
    size_t bytes = 0;

    arena_init(&scratch);
    for (unsigned i = first; i < files.count && i - first < BATCH_FILES && bytes < BATCH_BYTES; i++) {
        const char *text = retrieval_file_json(r->metadata, &scratch, r->source_id, files.all[i]->path);
        json_t *item = json_loads(text, 0, NULL);
        json_object_set_new(item, "key", json_string(files.all[i]->key));
        json_array_append_new(batch, item ? item : json_object());
        bytes += strlen(text);
    }
    arena_release(&scratch);
    return batch;
}

static enum err files_add(struct retrieval *r, int64_t id, struct file_list files, struct why *why)
{
    json_t *backup_ms = json_object_get(r->backup->manifest, "named_ms");
    enum err e = OK;

    for (unsigned at = 0; e == OK && at < files.count;) {
        json_t *result = NULL;
        e = job_propose(r->job, "retrieval.add",
                        json_pack("{s:I, s:s, s:O*, s:o}", "id", (json_int_t)id, "store", r->repo.store,
                                  "backup_ms", backup_ms, "files", batch_json(r, files, at)),
                        &result, why);
        at += (unsigned)json_integer_value(json_object_get(result, "added"));
        json_decref(result);
        e = e ? e : job_step(r->job, why);
    }
    return e;
}

static enum err deletion_close(struct retrieval *r, int64_t id, bool is_complete, struct why *why)
{
    return job_propose(r->job, "retrieval.end",
                       json_pack("{s:I, s:b}", "id", (json_int_t)id, "is_complete", is_complete), NULL, why);
}

static enum err deletion_record(struct retrieval *r, struct file_list files, struct why *why)
{
    int64_t id;
    enum err e = deletion_open(r, &id, why);

    e = e ? e : files_add(r, id, files, why);
    e = e ? e : job_confirm(r->job, why);
    e = e ? e : deletion_close(r, id, true, why);
    if (e == OK)
        job_note(r->job, "deletion", id);
    else if (id)
        (void)deletion_close(r, id, false, &(struct why){ "" });
    return e;
}

/* --- the report --- */

static json_t *unit_json(const struct retrieved_unit *unit, const char *obstacle)
{
    return json_pack("{s:s, s:I, s:b, s:o*}", "name", unit->title, "files", (json_int_t)unit->own_count,
                     "skipped", obstacle != NULL, "reason",
                     obstacle ? json_text_foreign(obstacle, strlen(obstacle)) : NULL);
}

/* `outcomes` has the form of an undo's items. Outside of a dry run, the undo reports what is restored. */
static void report(struct retrieval *r)
{
    json_t *skipped = json_array(), *restorable = json_in(&r->job->arena, json_array());

    for (const struct retrieved_unit *unit = r->units; unit < r->units + r->unit_count; unit++) {
        const char *obstacle = unit_obstacle(unit);
        json_t *list = obstacle ? skipped : restorable;
        job_add(r->job, obstacle ? "skipped" : unit->is_present ? "present" : "restorable", 1);
        if (obstacle && !unit->has_conflict && !unit->was_purged)
            job_lose(r->job, "%s", unit->title);
        if (!unit->is_present && (obstacle || r->is_dry_run) && json_array_size(list) < REPORTED_MAX)
            json_array_append_new(list, unit_json(unit, obstacle));
    }
    json_array_extend(skipped, restorable);
    json_object_set_new(r->job->progress, "outcomes", skipped);
}

/* --- the job --- */

static enum err target_find(struct retrieval *r, struct why *why)
{
    struct job *j = r->job;
    int64_t id = json_integer_value(json_object_get(j->args, "repo_id"));
    const char *name = repository_name_of(j->worker.reader, &j->arena, id);

    if (!name || repository_get(j->worker.reader, &j->arena, name, &r->repo) != OK || !r->repo.store)
        return fail(why, ERR_NOT_FOUND, "the repository or its storage location no longer exists");
    return OK;
}

static enum err retrieve(struct retrieval *r, struct why *why)
{
    enum err e = target_find(r, why);

    e = e ? e : named_files_find(r, why);
    if (e != OK)
        return e;
    json_object_set_new(r->job->progress, "backup", json_string(r->backup->name));
    e = units_plan(r, why);
    e = e ? e : contents_copy(r, wanted_files(r), why);
    if (e != OK || r->is_dry_run)
        return e;
    struct file_list files = wanted_files(r); /* without the units that have lost a file */
    return files.count > 0 ? deletion_record(r, files, why) : OK;
}

enum err job_retrieve(struct job *j, struct why *why)
{
    struct retrieval r = { .job = j, .is_dry_run = json_flag_at(j->args, "dry_run") };

    json_object_clear(j->progress);
    enum err e = retrieve(&r, why);
    if (e == OK)
        report(&r);
    contents_release(&r);
    meta_reader_close(r.metadata);
    catalog_release(&r.catalog);
    blob_store_close(r.store);
    return e;
}
