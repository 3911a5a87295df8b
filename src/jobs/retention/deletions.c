/* SPDX-License-Identifier: Apache-2.0 */
/* Retention can delete thousands of versions, which must not delay users' writes. Each deletion is a small
 * commit that succeeds or fails as a whole. An offer puts many of them into one artifact.commit; the
 * leader applies as many as its write budget allows, and reports how many are left. */
#include "pantera/base/json.h"
#include "src/jobs/retention/run.h"

enum { OFFERED_FILES_MAX = 400 }; /* a little more than one write takes */

json_t *deletion_append(const struct run *r, json_t *deletions)
{
    json_t *deletion =
        json_pack("{s:I, s:s, s:[]}", "repo_id", (json_int_t)r->rules->repo_id, "store", "", "items");

    json_array_append_new(deletions, deletion);
    return deletion;
}

json_t *deletion_add(json_t *deletion, const char *path, struct file_dates_seen seen)
{
    json_t *item = json_pack("{s:s, s:s, s:b, s:b, s:I, s:I}", "do", "delete", "path", path, "may_miss", true,
                             "unless_needed", true, "if_modified_ms", (json_int_t)seen.modified_ms,
                             "if_used_ms", (json_int_t)seen.used_ms);

    json_array_append_new(json_object_get(deletion, "items"), item);
    return item;
}

void deletion_mark(const struct run *r, json_t *deletion, const char *part)
{
    struct meta_reader *reader = r->job->worker.reader;
    int64_t repo_id = r->rules->repo_id;
    struct artifact_row row, mark_row;
    struct arena a;

    json_object_set_new(r->judge.own_marks, part, json_true());
    arena_init(&a);
    const char *mark = arena_printf(&a, RETENTION_MARKS "%s", part);
    if (artifact_get(reader, &a, repo_id, part, &row) == OK &&
        (artifact_get(reader, &a, repo_id, mark, &mark_row) != OK || mark_row.modified_ms < row.modified_ms))
        (void)retention_mark_add(reader, deletion, repo_id, part);
    arena_release(&a);
}

void deletions_log(const struct run *r, json_t *deletions, enum deletion_log log)
{
    struct arena a;

    arena_init(&a);
    json_t *envelope =
        json_in(&a, json_pack("{s:s, s:s}", "address", "", "request_id", run_request_id(r, &a)));
    for (size_t i = 0; i < json_array_size(deletions); i++) {
        json_t *deletion = json_array_get(deletions, i), *items = json_object_get(deletion, "items");
        if (log == DELETION_LOGGED_WHOLE)
            json_object_set(deletion, "_audit", envelope);
        for (size_t k = 0; log == DELETION_LOGGED_BY_FILE && k < json_array_size(items); k++)
            json_object_set(json_array_get(items, k), "_audit", envelope);
    }
    arena_release(&a);
}

static size_t offer_size(const json_t *deletions, size_t first)
{
    size_t end = first, files = 0;

    while (end < json_array_size(deletions) && files < OFFERED_FILES_MAX)
        files += json_array_size(json_object_get(json_array_get(deletions, end++), "items"));
    return end - first;
}

static enum err offer(struct run *r, const json_t *deletions, size_t *at, size_t count, struct why *why)
{
    json_t *items = json_array(), *result = NULL;

    for (size_t i = 0; i < count; i++) /* a copy, because the operation takes `_audit` out */
        json_array_append_new(items, json_pack("{s:s, s:o}", "do", "join", "commit",
                                               json_deep_copy(json_array_get(deletions, *at + i))));
    enum err e = job_propose(r->job, "artifact.commit",
                             json_pack("{s:I, s:b, s:b, s:o}", "repo_id", (json_int_t)r->rules->repo_id,
                                       "background", true, "in_steps", true, "items", items),
                             &result, why);
    if (e == OK)
        *at += count - (size_t)json_integer_value(json_object_get(result, "left"));
    json_decref(result);
    return e;
}

/* One deletion that fails takes the whole offer along, so smaller offers close in on it. */
enum err deletions_step(struct run *r, const json_t *deletions, size_t *at, struct why *why)
{
    size_t count = offer_size(deletions, *at);
    enum err e = offer(r, deletions, at, count, why);

    while (e != OK && count > 1 && judge_step(&r->judge, NULL) == OK) {
        count /= 2;
        e = offer(r, deletions, at, count, why);
    }
    return e;
}
