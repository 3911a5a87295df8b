/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the parts of a package that no version needs any more, such as manifests without a tag and their
 * layers.
 *
 *   list the parts → read what can name others → mark what is needed → one commit deletes the rest
 *
 * A part can go if a rule fits it, or if it belonged to a version that retention has deleted
 * (RETENTION_MARKS). A companion with a name of its own, such as the tag of a signature, goes with the part
 * that it belongs to.
 *
 * The commit fails if somebody has published or deleted a version meanwhile. The next run tries again. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/registry.h"
#include "src/jobs/job.h"

enum { DELETED_AT_ONCE = 4000, CONTENT_MOST = 4 << 20 };

struct sweep {
    struct job *job;
    struct arena arena;
    struct retention_part *parts; /* in the order of their paths */
    struct format_needs *needs;   /* of each part */
    unsigned count;
    struct retention_part *marks;
    unsigned mark_count;
    bool *needed; /* of each part */
};

/* --- what is needed --- */

static int by_path(const void *path, const void *part)
{
    return strcmp(path, ((const struct retention_part *)part)->path);
}

static const struct retention_part *part_at(const struct sweep *s, const char *path)
{
    return path ? bsearch(path, s->parts, s->count, sizeof *s->parts, by_path) : NULL;
}

/* True: the part exists, and was not in the set before. */
static bool set_add(const struct sweep *s, bool *set, const struct retention_part *p)
{
    bool is_new = p && !set[p - s->parts];

    if (is_new)
        set[p - s->parts] = true;
    return is_new;
}

/* Adds all parts that the set's parts need, and all that belong to them. */
static void set_complete(const struct sweep *s, bool *set)
{
    for (bool more = true; more;) {
        more = false;
        for (unsigned i = 0; i < s->count; i++) {
            const struct format_needs *n = &s->needs[i];
            const struct retention_part *whole = part_at(s, n->belongs_to);
            if (whole && set[whole - s->parts])
                more = set_add(s, set, &s->parts[i]) || more;
            for (unsigned k = 0; set[i] && k < n->count; k++)
                more = set_add(s, set, part_at(s, n->paths[k])) || more;
        }
    }
}

static void need_add(struct sweep *s, struct format_needs *n, const char *path)
{
    n->paths = arena_grow(&s->arena, n->paths, n->count, sizeof *n->paths);
    n->paths[n->count++] = path;
}

/* A version is a name of the part with the same bytes. */
static void versions_link(struct sweep *s, const char *type)
{
    for (unsigned v = 0; v < s->count; v++) {
        struct retention_part *version = &s->parts[v];
        if (!version->version)
            continue;
        for (unsigned i = 0; i < s->count; i++)
            if (!s->parts[i].version && s->parts[i].blob == version->blob)
                need_add(s, &s->needs[v], s->parts[i].path);
        struct file_identity role = file_identify(&s->arena, type, version->path);
        if (!part_at(s, role.belongs_to))
            continue;
        s->needs[v].belongs_to = role.belongs_to;
        need_add(s, &s->needs[v], role.belongs_to);
        version->ripe = version->rested;
    }
}

static void needed_find(struct sweep *s)
{
    bool *released = arena_alloc(&s->arena, s->count * sizeof *released);

    for (unsigned m = 0; m < s->mark_count; m++)
        for (unsigned i = 0; i < s->count; i++)
            released[i] = released[i] || (!s->parts[i].version && s->parts[i].blob == s->marks[m].blob);
    set_complete(s, released);
    s->needed = arena_alloc(&s->arena, s->count * sizeof *s->needed);
    for (unsigned i = 0; i < s->count; i++)
        s->needed[i] = !s->parts[i].ripe && !(released[i] && s->parts[i].rested);
    set_complete(s, s->needed);
}

/* A mark has done its work when its part goes, or when another version names the part. */
static bool mark_is_spent(const struct sweep *s, const struct retention_part *mark)
{
    bool stays = false;

    for (unsigned i = 0; i < s->count; i++) {
        if (s->parts[i].blob != mark->blob || !s->needed[i])
            continue;
        if (s->parts[i].version)
            return true;
        stays = true;
    }
    return !stays;
}

/* --- reading --- */

static enum err needs_read(struct sweep *s, const struct format *f, struct why *why)
{
    struct blob_store *store = NULL;
    const char *name = "";
    enum err e = OK;

    s->needs = arena_alloc(&s->arena, s->count * sizeof *s->needs);
    for (unsigned i = 0; i < s->count && !e; i++) {
        const struct retention_part *p = &s->parts[i];
        struct why cause = { "" };
        struct buf content;
        if (p->hidden || p->version)
            continue;
        if (strcmp(name, p->store) != 0) {
            blob_store_close(store);
            store = NULL;
            e = registry_store_open(&s->job->worker, name = p->store, &store, &cause);
        }
        buf_init(&content, CONTENT_MOST);
        e = e ? e : store_read(s->job, store, p->key, p->size, &content, &cause);
        if (!e && !(f->needs)(&s->arena, p->path, content.data, content.length, &s->needs[i]))
            e = fail(&cause, ERR_BAD_REQUEST, "it is damaged");
        if (e)
            fail(why, e, "'%.200s' can't be read: %.200s", p->path, why_text(&cause, e));
        buf_free(&content);
        e = e ? e : job_step(s->job, why);
    }
    blob_store_close(store);
    return e;
}

/* --- deleting --- */

static void deletion_add(json_t *items, const char *path)
{
    if (path)
        json_array_append_new(items,
                              json_pack("{s:s, s:s, s:b}", "do", "delete", "path", path, "may_miss", 1));
}

static enum err delete_rest(struct sweep *s, int64_t repo_id, const char *package, struct why *why)
{
    json_t *items = json_array();
    int64_t parts = 0, bytes = 0, files = 0, stamp = 0;

    for (unsigned i = 0; i < s->count; i++) {
        files += !s->parts[i].hidden;
        stamp += s->parts[i].hidden ? 0 : s->parts[i].changed_ms;
    }
    json_array_append_new(items, json_pack("{s:s, s:s, s:I, s:I}", "do", "unchanged", "path", package,
                                           "files", (json_int_t)files, "stamp", (json_int_t)stamp));

    for (unsigned i = 0; i < s->count && json_array_size(items) < DELETED_AT_ONCE; i++) {
        if (s->needed[i])
            continue;
        deletion_add(items, s->parts[i].path);
        deletion_add(items, s->needs[i].list);
        parts++;
        bytes += s->parts[i].size;
    }
    for (unsigned m = 0; m < s->mark_count && json_array_size(items) < DELETED_AT_ONCE; m++)
        if (mark_is_spent(s, &s->marks[m]))
            deletion_add(items, s->marks[m].path);
    enum err e = json_array_size(items) > 1
                     ? job_propose(s->job, "artifact.commit",
                                   json_pack("{s:I, s:s, s:O}", "repo_id", (json_int_t)repo_id, "store", "",
                                             "items", items),
                                   NULL, why)
                     : OK;
    json_decref(items);
    if (e || !parts)
        return e;
    log_info("jobs", "retention: '%s' had %lld parts that no version needs", package, (long long)parts);
    job_add(s->job, "parts", parts);
    job_add(s->job, "bytes", bytes);
    return OK;
}

enum err parts_release(struct job *j, const struct retention *t, const char *package, const char *path,
                       struct why *why)
{
    struct artifact_row row;
    struct arena a;
    char sha256[65];
    enum err e = OK;

    arena_init(&a);
    if (*t->folder && artifact_get(j->worker.reader, &a, t->repo_id, path, &row) == OK) {
        hex_encode(row.digests.sha256, sizeof row.digests.sha256, sha256);
        json_t *link = json_pack("{s:s, s:s, s:I, s:s, s:s, s:s, s:b}", "do", "link", "path",
                                 arena_printf(&a, RETENTION_MARKS "%s/_released/%s", package, sha256),
                                 "from_repo", (json_int_t)t->repo_id, "from_path", path, "sha256", sha256,
                                 "name", package, "hidden", 1);
        e = job_propose(j, "artifact.commit",
                        json_pack("{s:I, s:s, s:[o]}", "repo_id", (json_int_t)t->repo_id, "store", row.store,
                                  "items", link),
                        NULL, why);
    }
    arena_release(&a);
    return e;
}

enum err parts_sweep(struct job *j, const struct retention *t, const char *package, int64_t now_ms,
                     struct why *why)
{
    const struct format *f = format_find(t->type);
    struct sweep s = { .job = j };
    bool ripe = false;
    enum err e = OK;

    if (!f || !f->needs || !*t->folder)
        return OK;
    arena_init(&s.arena);
    s.count = retention_parts(j->worker.reader, &s.arena, t, package, now_ms, &s.parts);
    for (unsigned i = 0; i < s.count; i++)
        ripe = ripe || s.parts[i].ripe;
    s.mark_count = retention_parts(j->worker.reader, &s.arena, t,
                                   arena_printf(&s.arena, RETENTION_MARKS "%s", package), now_ms, &s.marks);
    enum err unread = ripe || s.mark_count ? needs_read(&s, f, why) : OK;
    if (s.needs && !unread) {
        versions_link(&s, f->name);
        needed_find(&s);
        e = delete_rest(&s, t->repo_id, package, why);
    }
    arena_release(&s.arena);
    if (unread)
        return unread;
    if (!e || e == ERR_CANCELED)
        return e;
    log_info("jobs", "retention leaves the parts of '%s' for the next run: %s", package, why->text);
    return OK;
}
