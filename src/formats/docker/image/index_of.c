/* SPDX-License-Identifier: Apache-2.0 */
/* Finds an index that lists a manifest. No row records this, so it reads the indexes of the image.
 *
 *   LIST the candidates → LOAD the next index → SEARCH it (pool) → done
 *                          ↑_____________________| it does not list the manifest */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "src/formats/docker/image/image.h"

struct index {
    const char *path;
    const char *title; /* for people; that of the outer index if this one is nested */
};

struct finding {
    struct request_task task;
    struct work work;
    struct arena loaded; /* `loaded` holds `text` */
    const char *image, *folder, *digest, *text;
    size_t size;
    struct index *indexes;
    json_t *seen; /* the digests of `indexes` */
    size_t count, next;
    bool is_tagged_only, found;
    format_whole_cb *done;
};

static void finding_end(struct finding *f, enum err e)
{
    struct http_request *req = f->task.req;
    format_whole_cb *done = f->done;
    const char *whole = req && f->found ? arena_strdup(&req->arena, f->indexes[f->next - 1].title) : NULL;

    arena_release(&f->loaded);
    task_free(&f->task);
    if (req)
        done(req, e, whole);
}

static void index_add(struct finding *f, const char *type, const struct oci_digest *digest, const char *title)
{
    struct arena *a = &f->task.arena;

    if ((strcmp(type, TYPE_OCI_INDEX) != 0 && strcmp(type, TYPE_DOCKER_LIST) != 0) ||
        json_object_get(f->seen, digest->hex))
        return;
    json_object_set_new(f->seen, digest->hex, json_true());
    f->indexes = arena_grow(a, f->indexes, f->count, sizeof *f->indexes);
    f->indexes[f->count++] = (struct index){ manifest_path(a, f->image, digest), arena_strdup(a, title) };
}

/* --- LOAD, SEARCH --- */

static void load_next(struct finding *f);

static void search(struct work *work)
{
    struct finding *f = container_of(work, struct finding, work);
    json_t *index = json_read_foreign(f->text, f->size, 0, NULL), *listed;
    struct oci_digest digest;
    size_t i;

    json_array_foreach (json_object_get(index, "manifests"), i, listed) {
        f->found = f->found || strcmp(json_get_text(listed, "digest"), f->digest) == 0;
        if (oci_digest_parse(json_get_text(listed, "digest"), &digest))
            index_add(f, json_get_text(listed, "mediaType"), &digest, f->indexes[f->next - 1].title);
    }
    json_decref(index);
}

static void on_searched(struct work *work)
{
    load_next(container_of(work, struct finding, work));
}

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct finding *f = arg;

    if (e && e != ERR_NOT_FOUND) {
        finding_end(f, e);
        return;
    }
    arena_reset(&f->loaded);
    f->size = e ? 0 : size; /* an index that was deleted meanwhile lists nothing */
    f->text = e ? "" : arena_memdup(&f->loaded, data, size);
    work_submit(&f->work, &f->task.worker->loop, search, on_searched);
}

static void load_next(struct finding *f)
{
    const struct repo *repo = task_repo(&f->task);

    if (!f->task.req || !repo || f->found || f->next == f->count)
        finding_end(f, OK);
    else
        registry_load(f->task.worker, repo, f->indexes[f->next++].path, MANIFEST_LIMIT, on_loaded, f);
}

/* --- LIST --- */

static void on_entries(const struct repo *repo, const struct registry_entry *entries, unsigned count,
                       struct arena *a, void *arg)
{
    struct finding *f = arg;
    struct registry_stat stat;

    for (unsigned i = 0; i < count; i++) {
        const char *path = arena_printf(a, "%s/%s", f->folder, entries[i].name);
        if (registry_stat(f->task.worker->registry, a, repo, path, &stat) || !stat.content_type)
            continue;
        if (oci_tag_subject(a, entries[i].name, &(struct oci_digest){ 0 }))
            continue; /* a client's own list of referrers, which may name missing manifests */
        struct oci_digest digest = oci_digest_of(&stat.digests, DIGEST_SHA256);
        const char *title = f->is_tagged_only ? arena_printf(a, "the tag %s", entries[i].name)
                                              : arena_printf(a, "the index sha256:%s", digest.hex);
        index_add(f, stat.content_type, &digest, title);
    }
}

static void on_listed(const struct repo *repo, enum err e, void *arg)
{
    if (e && e != ERR_NOT_FOUND)
        finding_end(arg, e);
    else
        load_next(arg);
}

static void index_find(struct http_request *req, const struct repo *repo, const char *path,
                       bool is_tagged_only, format_whole_cb *done)
{
    struct registry_stat stat;
    struct oci_digest digest;
    const char *image;

    if (!oci_manifest_at(&req->arena, path, &image, &digest) ||
        registry_stat(worker_of(req)->registry, &req->arena, repo, path, &stat)) {
        done(req, OK, NULL);
        return;
    }
    struct finding *f = task_new(sizeof *f, req, repo);
    arena_init(&f->loaded);
    f->is_tagged_only = is_tagged_only;
    f->image = arena_strdup(&f->task.arena, image);
    f->seen = json_in(&f->task.arena, json_object());
    f->folder = arena_printf(&f->task.arena, "%s/%s", image, is_tagged_only ? "_tags" : "_manifests/sha256");
    f->digest = oci_digest_text(&f->task.arena, &digest);
    f->done = done;
    registry_list_all(f->task.worker, repo, f->folder, on_entries, on_listed, f);
}

void oci_index_of(struct http_request *req, const struct repo *repo, const char *path, format_whole_cb *done)
{
    index_find(req, repo, path, false, done);
}

void oci_tagged_index_of(struct http_request *req, const struct repo *repo, const char *path,
                         format_whole_cb *done)
{
    index_find(req, repo, path, true, done);
}
