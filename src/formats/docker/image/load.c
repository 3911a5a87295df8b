/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the manifests and configurations of an image from its repository. It never asks upstream.
 *
 *   LIST tags and manifests → DESCRIBE (pool) → done
 *                               ↑      ↓ needs files: an index names manifests, and they name configurations
 *                               LOAD, some at a time */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"
#include "src/formats/docker/image/image.h"

enum { LISTED_MAX = 1000, OPENED_MAX = 200, LOADS_MAX = 2000, LOADS_AT_ONCE = 8 };
#define LOADED_MAX MIB(16)

struct loading {
    struct request_task task;
    struct work work;
    struct image_files f;
    json_t *images;          /* the result; NULL while DESCRIBE needs more files */
    void *next;              /* iterator of f.files */
    unsigned running, loads; /* under way, and begun in total */
    size_t loaded_bytes;
    bool is_unavailable; /* now, so a page without some images would mislead */
    struct why why;
    format_images_cb *done;
    void *arg;
};

struct load {
    struct loading *loading;
    const char *path;
};

/* --- LIST --- */

struct stored {
    const char *digest, *path, *tag; /* tag or NULL */
    int64_t modified_ms;
};
struct stored_list {
    struct stored *list;
    size_t count;
};

static void stored_add(struct loading *l, const struct repo *repo, struct stored_list *all, const char *path,
                       const char *tag)
{
    struct arena *a = &l->f.arena;
    struct registry_stat stat;

    if (registry_stat(l->task.worker->registry, a, repo, path, &stat))
        return;
    struct oci_digest digest = oci_digest_of(&stat.digests, DIGEST_SHA256);
    all->list = arena_grow(a, all->list, all->count, sizeof *all->list);
    all->list[all->count++] = (struct stored){ oci_digest_text(a, &digest), path, tag, stat.modified_ms };
}

static void folder_add(struct loading *l, const struct repo *repo, struct stored_list *all, bool tags)
{
    struct arena *a = &l->f.arena;
    const char *folder = arena_printf(a, "%s/%s", l->f.name, tags ? "_tags" : "_manifests/sha256");
    struct registry_entry *entries;
    unsigned count;
    bool more;

    if (registry_list(l->task.worker->registry, a, repo, folder, NULL, LISTED_MAX, &entries, &count, &more))
        return;
    for (unsigned i = 0; i < count; i++)
        stored_add(l, repo, all, arena_printf(a, "%s/%s", folder, entries[i].name),
                   tags ? entries[i].name : NULL);
}

static int newest_first(const void *left, const void *right)
{
    const struct stored *a = left, *b = right;

    if (a->modified_ms != b->modified_ms)
        return a->modified_ms < b->modified_ms ? 1 : -1;
    return strcmp(a->path, b->path);
}

/* Makes one entry for each digest. `only`: the digest that was asked for, or NULL. */
static void entries_make(struct image_files *f, struct stored_list *all, const char *only)
{
    json_t *by_digest = json_in(&f->arena, json_object());
    char time[32];

    if (all->count)
        qsort(all->list, all->count, sizeof *all->list, newest_first);
    for (size_t i = 0; i < all->count; i++) {
        const struct stored *s = &all->list[i];
        bool is_repeated = s->tag && json_object_get(f->tagged, s->tag);
        if (s->tag)
            json_object_set_new(f->tagged, s->tag, json_string(s->digest));
        if (is_repeated || (only && strcmp(s->digest, only) != 0))
            continue;
        json_t *entry = json_object_get(by_digest, s->digest);
        if (!entry) {
            entry = json_pack("{s:s, s:s, s:[], s:s}", "digest", s->digest, "path", s->path, "tags", "pushed",
                              clock_rfc3339(s->modified_ms, time));
            json_object_set_new(by_digest, s->digest, entry);
            json_array_append(f->entries, entry);
        }
        if (s->tag)
            json_array_append_new(json_object_get(entry, "tags"), json_string(s->tag));
    }
}

static void entries_list(struct loading *l, const struct repo *repo, const char *reference)
{
    struct arena *a = &l->f.arena;
    struct stored_list all = { 0 };
    struct oci_digest digest;

    if (!reference)
        folder_add(l, repo, &all, false);
    else if (oci_digest_parse(reference, &digest))
        stored_add(l, repo, &all, manifest_path(a, l->f.name, &digest), NULL);
    else if (oci_tag_valid(reference))
        stored_add(l, repo, &all, tag_path(a, l->f.name, reference), reference);
    const char *only = reference && all.count ? all.list->digest : reference;
    folder_add(l, repo, &all, true);
    entries_make(&l->f, &all, only);
}

/* --- DESCRIBE and LOAD --- */

static void describe_run(struct work *work)
{
    struct loading *l = container_of(work, struct loading, work);

    budget_begin(l->loaded_bytes);
    l->images = images_describe(&l->f);
    enum err e = budget_end(OK, "the image", &l->why);
    l->is_unavailable = l->is_unavailable || e == ERR_UNAVAILABLE;
    if (e) {
        json_decref(l->images);
        l->images = json_array(); /* the page still shows the tags as versions */
    }
}

static void loads_start(struct loading *l);

static void on_described(struct work *work)
{
    struct loading *l = container_of(work, struct loading, work);

    if (l->task.req && !l->images && !l->is_unavailable) {
        l->next = json_object_iter(l->f.files);
        loads_start(l);
        return;
    }
    if (l->task.req && l->is_unavailable)
        reply_fail(l->task.req, ERR_UNAVAILABLE, &l->why);
    else if (l->task.req)
        l->done(l->task.req, l->images, l->arg);
    json_decref(l->images);
    arena_release(&l->f.arena);
    task_free(&l->task);
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    const struct load *load = arg;
    struct loading *l = load->loading;

    if (!e) {
        l->loaded_bytes += size;
        json_object_set_new(l->f.files, load->path, json_stringn_nocheck(data, size));
    } else if (e == ERR_UNAVAILABLE) {
        l->is_unavailable = true;
        l->why = *why;
    }
    l->running--;
    loads_start(l);
}

/* A file that cannot be loaded, or is beyond the limits, counts as not stored. */
static void loads_start(struct loading *l)
{
    const struct repo *repo = l->task.req ? task_repo(&l->task) : NULL;

    for (; l->next && l->running < LOADS_AT_ONCE; l->next = json_object_iter_next(l->f.files, l->next)) {
        if (!json_is_false(json_object_iter_value(l->next)))
            continue;
        json_object_iter_set_new(l->f.files, l->next, json_null());
        if (!repo || l->loads++ >= LOADS_MAX || l->loaded_bytes > LOADED_MAX)
            continue;
        struct load *load = arena_alloc(&l->f.arena, sizeof *load);
        *load = (struct load){ l, json_object_iter_key(l->next) };
        l->running++;
        registry_load(l->task.worker, repo, load->path, MANIFEST_LIMIT, on_loaded, load);
    }
    if (!l->running)
        work_submit_parser(WORK_INDEXES, (struct work_input){ .parsed = l->loaded_bytes }, &l->work,
                           &l->task.worker->loop, describe_run, on_described);
}

void oci_images(struct http_request *req, const struct repo *repo, const char *name, const char *reference,
                format_images_cb *done, void *arg)
{
    struct loading *l = task_new(sizeof *l, req, repo);
    struct arena *a = &l->f.arena;

    arena_init(a);
    l->done = done;
    l->arg = arg;
    l->f.name = arena_strdup(a, name);
    l->f.detailed = reference != NULL;
    l->f.opened = OPENED_MAX;
    l->f.entries = json_in(a, json_array());
    l->f.tagged = json_in(a, json_object());
    l->f.files = json_in(a, json_object());
    entries_list(l, repo, reference);
    loads_start(l);
}
