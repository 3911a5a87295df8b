/* SPDX-License-Identifier: Apache-2.0 */
/* The state of retention in one repository, and the questions that it asks about single files (verdict.h). */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/registry.h"
#include "src/jobs/retention/verdict.h"

void judge_init(struct judge *j, struct job *job, const struct retention *rules, int64_t now_ms)
{
    static const struct package_model plain = { 0 };
    const struct format *format = format_find(rules->type); /* NULL for a proxy, which can fetch again */

    *j = (struct judge){ .job = job, .rules = rules, .now_ms = now_ms, .format = format };
    j->deletes_orphans = retention_deletes_orphans(job->worker.reader);
    j->model = format ? format->rules.model : &plain;
    arena_init(&j->arena);
    j->own_marks = json_in(&j->arena, json_object());
    j->doomed = json_in(&j->arena, json_object());
    j->recent_links = json_in(&j->arena, json_object());
    j->forecast.paths = json_in(&j->arena, json_array());
    j->forecast.unselected = json_in(&j->arena, json_object());
    j->documents = json_in(&j->arena, json_object());
    j->arrivals = json_in(&j->arena, json_object());
    j->arrivals_serial = retention_serial(job->worker.reader);
}

void judge_release(struct judge *j)
{
    blob_store_close(j->store);
    arena_release(&j->arena);
}

bool judge_has_parts(const struct judge *j)
{
    return j->format && j->format->needs && *j->rules->folder;
}

enum err judge_step(struct judge *j, struct why *why)
{
    if (j->abandoned)
        return atomic_load(j->abandoned) ? ERR_CANCELED : OK;
    return job_step(j->job, why);
}

enum err judge_open(struct judge *j, const char *name, struct why *why)
{
    if (j->store && strcmp(j->store_name, name) == 0)
        return OK;
    blob_store_close(j->store);
    j->store = NULL;
    j->store_name = arena_strdup(&j->arena, name);
    return registry_store_open(&j->job->worker, name, &j->store, why);
}

enum err judge_read(struct judge *j, const char *path, const struct artifact_row *row, struct buf *ret,
                    struct why *why)
{
    struct why cause = { "" };

    buf_init(ret, (size_t)row->size + 1);
    if (judge_step(j, why) != OK)
        return ERR_CANCELED;
    enum err e = judge_open(j, row->store, &cause);
    e = e ? e : store_read(j->job, j->store, row->key, row->size, ret, &cause);
    return e ? fail(why, e, "cannot read '%.200s': %.200s", path, why_text(&cause, e)) : OK;
}

bool judge_file_get(const struct judge *j, struct arena *a, const char *path, struct artifact_row *ret)
{
    return artifact_get(j->job->worker.reader, a, j->rules->repo_id, path, ret) == OK;
}

/* The files of a proxy have no roles, because it can fetch each of them again. */
struct file_identity judge_role_of(const struct judge *j, struct arena *a, const char *path)
{
    struct file_identity identity = { 0 };

    if (j->format)
        j->format->rules.identify(a, path, &identity);
    return identity;
}

/* Returns the path of the file that `path` accompanies, or NULL. An ordinary image can have a tag that
 * looks like a signature's, so the content decides unless the file is already marked as an attachment; the
 * leader sets some of those marks late. If the file cannot be read, its name decides. */
const char *judge_belongs_to(struct judge *j, struct arena *a, const char *path)
{
    const char *subject = judge_role_of(j, a, path).belongs_to;
    struct format_needs needs = { 0 };
    struct artifact_row row;
    struct buf content;
    struct why why;

    if (!subject || !j->format->needs || file_is_attachment(j->job->worker.reader, j->rules->repo_id, path) ||
        !judge_file_get(j, a, path, &row))
        return subject;
    if (judge_read(j, path, &row, &content, &why) == OK &&
        (j->format->needs)(a, path, content.data, content.length, &needs))
        subject = needs.belongs_to;
    buf_free(&content);
    return subject;
}

const char *judge_need(const struct judge *j, struct arena *a, const char *path)
{
    struct image_need need = image_need_of(j->job->worker.reader, a, j->rules->repo_id, path, NEED_POSSIBLE);

    return j->names_workloads ? need.detail : need.summary;
}

const char *judge_need_anywhere(const struct judge *j, struct arena *a, const char *path)
{
    struct image_need need = image_need_anywhere(j->job->worker.reader, a, path);

    return j->names_workloads ? need.detail : need.summary;
}
