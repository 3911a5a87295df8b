/* SPDX-License-Identifier: Apache-2.0 */
/* Reads deleted manifests to find the layers that a purge must spare (shared_parts.h).
 *
 *     shared_parts_find -> manifest_next -> manifest_look (pool) -> on_looked -> manifest_next -> ...
 *
 * A *need* says that a deleted manifest refers to a layer that the search is about. One search reads at
 * most PARTS_MANIFESTS_MAX manifests. If more may be left, its result has the id of the last one read. */
#include "api/repositories/shared_parts.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/registry/restore.h"
#include "pantera/registry/task.h"

enum { STEP_PARTS = 100 };

struct search {
    struct request_task task;
    int64_t deletion_id; /* The search is about the layers of this deletion. 0: about all layers. */
    const struct format *format;
    shared_parts_cb *done;
    json_t *needs, *noted_paths;

    int64_t manifest_ids[PARTS_MANIFESTS_MAX];
    unsigned count, read_count;
    struct deleted_row manifest; /* the one that is being read */
    struct format_needs mentioned;
};

static void search_end(struct search *s, enum err e, const struct why *why)
{
    bool more = s->read_count < s->count || s->count == PARTS_MANIFESTS_MAX;
    const struct shared_parts found = { s->needs, more ? s->manifest.id : 0 };

    if (s->task.req)
        s->done(s->task.req, e, why, &found);
    task_free(&s->task);
}

enum err manifest_parts_read(int fd, const struct format *format, const char *path, struct arena *a,
                             struct format_needs *ret, struct why *why)
{
    struct buf text;

    buf_init(&text, MANIFEST_BYTES_MAX);
    enum err e = look_read(fd, &text, why);
    if (e == OK)
        (void)format->needs(a, path, text.data, text.length, ret);
    buf_free(&text);
    return e;
}

/* Pool thread. */
static enum err manifest_look(int fd, struct why *why, void *arg)
{
    struct search *s = arg;

    return manifest_parts_read(fd, s->format, s->manifest.path, &s->task.arena, &s->mentioned, why);
}

/* A manifest that is only mentioned, as an image is by its signature, is not needed. */
static bool is_wanted(struct search *s, const char *path, bool is_own)
{
    struct deletion_file part;

    if (!s->deletion_id)
        return is_own;
    return deletion_kept_part(s->task.worker->reader, &s->task.arena, s->deletion_id, path, &part) &&
           (is_own || part.role == DELETION_PART);
}

static void need_note(struct search *s, const char *path, bool is_own)
{
    if (json_object_get(s->noted_paths, path) || !is_wanted(s, path, is_own))
        return;
    json_object_set_new(s->noted_paths, path, json_true());
    json_array_append_new(s->needs,
                          json_pack("{s:I, s:s}", "manifest_id", (json_int_t)s->manifest.id, "path", path));
}

static void manifest_next(struct search *s);

/* The image of a lost manifest cannot be restored anyway. */
static void on_looked(enum err e, const struct why *why, void *arg)
{
    struct search *s = arg;

    if (e != OK && e != ERR_NOT_FOUND && e != ERR_GONE && e != ERR_DIGEST_MISMATCH) {
        search_end(s, e, why);
        return;
    }
    for (unsigned i = 0; i < s->mentioned.own_count; i++)
        need_note(s, s->mentioned.own_paths[i], true);
    for (unsigned i = 0; i < s->mentioned.count; i++)
        need_note(s, s->mentioned.paths[i], false);
    manifest_next(s);
}

static void manifest_next(struct search *s)
{
    bool is_step_full = s->deletion_id && json_array_size(s->needs) >= STEP_PARTS;

    while (s->task.req && s->read_count < s->count && !is_step_full) {
        s->manifest.id = s->manifest_ids[s->read_count++];
        s->mentioned = (struct format_needs){ 0 };
        if (deleted_get_row(s->task.worker->reader, &s->task.arena, s->manifest.id, &s->manifest) == OK) {
            registry_look_deleted(s->task.worker, &s->manifest, manifest_look, on_looked, s);
            return;
        }
    }
    search_end(s, OK, NULL);
}

static struct search *search_new(struct http_request *req, const struct format *format, shared_parts_cb *done)
{
    struct search *s = task_new(sizeof *s, req, NULL);

    s->format = format;
    s->done = done;
    s->needs = json_in(&s->task.arena, json_array());
    s->noted_paths = json_in(&s->task.arena, json_object());
    return s;
}

void shared_parts_find(struct http_request *req, int64_t deletion_id, const struct format *format,
                       shared_parts_cb *done)
{
    struct search *s = search_new(req, format, done);

    s->deletion_id = deletion_id;
    s->count =
        deletion_other_manifests(s->task.worker->reader, deletion_id, PARTS_MANIFESTS_MAX, s->manifest_ids);
    manifest_next(s);
}

void manifest_parts_find(struct http_request *req, const int64_t *manifest_ids, unsigned count,
                         const struct format *format, shared_parts_cb *done)
{
    struct search *s = search_new(req, format, done);

    s->count = count;
    memcpy(s->manifest_ids, manifest_ids, count * sizeof *manifest_ids);
    manifest_next(s);
}
