/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the document of a package, which has its tags (verdict.h). Each read takes along the documents
 * that forecast.c predicts. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "src/jobs/retention/reads.h"

#define READ_AHEAD_BYTES_MAX MIB(1) /* of one document */

/* A failure is ignored, because the document is read again if it is really needed. */
static enum err on_read(void *judge, const struct stored_read *file, enum err e, const struct buf *content,
                        struct why *why)
{
    const struct judge *j = judge;

    if (e == OK)
        json_object_set_new(j->documents, file->key, json_stringn_nocheck(content->data, content->length));
    return OK;
}

static void read_start(struct judge *j, struct arena *a, struct reads *all, const char *path)
{
    struct artifact_row row;
    struct why ignored;

    if (!judge_file_get(j, a, path, &row) || row.size > (int64_t)READ_AHEAD_BYTES_MAX)
        return;
    struct stored_read *file = arena_alloc(a, sizeof *file);
    *file = (struct stored_read){ .path = path, .store = row.store, .key = row.key, .size = row.size };
    (void)!reads_add(all, file, &ignored);
}

/* Replaces the judge's `documents`. */
static void read_ahead(struct judge *j, struct arena *a, const char *path)
{
    const char *paths[TRANSFERS] = { path }, *next;
    unsigned count = 1;
    struct why ignored;

    while (count < TRANSFERS && (next = judge_predict(j, a)))
        if (strcmp(next, path) != 0)
            paths[count++] = next;
    json_object_clear(j->documents);
    struct reads *all = reads_begin(j, a, on_read, j);
    for (unsigned i = 0; i < count; i++)
        read_start(j, a, all, paths[i]);
    (void)!reads_end(all, &ignored);
}

/* An object never changes, so a copy that was read ahead is as good as a new one. */
static enum err object_read(struct judge *j, struct arena *a, const char *path,
                            const struct artifact_row *row, struct buf *ret, struct why *why)
{
    if (row->size <= (int64_t)READ_AHEAD_BYTES_MAX && !json_object_get(j->documents, row->key))
        read_ahead(j, a, path);
    const json_t *content = json_object_get(j->documents, row->key);
    if (!content)
        return judge_read(j, path, row, ret, why);
    buf_init(ret, json_string_length(content) + 1);
    return buf_add(ret, json_string_value(content), json_string_length(content));
}

enum err judge_document_read(struct judge *j, struct arena *a, const char *package, struct buf *ret,
                             struct why *why)
{
    struct meta_reader *reader = j->job->worker.reader;
    const char *path = j->model->path(a, package);
    struct artifact_row row;
    struct buf tail;

    buf_init(&tail, TAIL_BYTES_MAX);
    sql_snapshot_begin(reader);
    bool exists = judge_file_get(j, a, path, &row);
    document_tail_read(reader, j->rules->repo_id, path, &tail);
    sql_snapshot_end(reader);
    enum err e = exists ? object_read(j, a, path, &row, ret, why) : OK;
    if (exists && e == OK)
        e = tail_verify_and_merge(j->format->name, ret, row.digests.sha256, &tail, why);
    buf_free(&tail);
    return e;
}
