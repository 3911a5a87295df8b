/* SPDX-License-Identifier: Apache-2.0 */
/* Finds an index that lists a manifest. No row records this, so it reads the indexes of the image.
 *
 *   LIST the candidates → LOAD the next index → SEARCH it (pool) → done
 *                          ↑_____________________| it does not list the manifest */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "src/formats/docker/image/image.h"

struct finding {
    struct request_task task;
    struct work work;
    struct arena loaded; /* holds `text`, the index that is being searched */
    const char *image, *folder, *digest, *text;
    unsigned digest_kind; /* of the names in `folder` */
    size_t size;
    struct oci_digest *indexes;
    size_t count, next;
    bool is_attachment; /* the manifest is a signature or the like */
    bool found;         /* indexes[next - 1] lists it */
    format_whole_cb *done;
};

static void finding_end(struct finding *f, enum err e)
{
    struct http_request *req = f->task.req;
    format_whole_cb *done = f->done;
    const char *whole = req && f->found ? arena_printf(&req->arena, "the index %s",
                                                       oci_digest_text(&req->arena, &f->indexes[f->next - 1]))
                                        : NULL;

    arena_release(&f->loaded);
    task_free(&f->task);
    if (req)
        done(req, e, whole);
}

/* --- LOAD, SEARCH --- */

static void load_next(struct finding *f);

static void search(struct work *work)
{
    struct finding *f = container_of(work, struct finding, work);
    json_t *index = json_read_foreign(f->text, f->size, 0, NULL);
    struct oci_list members = oci_parts_of(index).members;

    for (size_t i = 0; i < members.count; i++) {
        struct oci_descriptor member = oci_list_at(members, i);
        /* A client's own index of referrers must not keep a signature from being withdrawn. */
        bool is_referrer = f->is_attachment && !member.platform;
        if (!is_referrer && strcmp(member.digest, f->digest) == 0)
            f->found = true;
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
        registry_load(f->task.worker, repo, manifest_path(&f->task.arena, f->image, &f->indexes[f->next++]),
                      MANIFEST_LIMIT, on_loaded, f);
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
        if (!oci_type_is_index(stat.content_type))
            continue;
        f->indexes = arena_grow(&f->task.arena, f->indexes, f->count, sizeof *f->indexes);
        f->indexes[f->count++] = oci_digest_of(&stat.digests, f->digest_kind);
    }
}

static void on_listed(const struct repo *repo, enum err e, void *arg);

static void folder_list(struct finding *f, const struct repo *repo, const char *algorithm,
                        unsigned digest_kind)
{
    f->digest_kind = digest_kind;
    f->folder = arena_printf(&f->task.arena, "%s/_manifests/%s", f->image, algorithm);
    registry_list_all(f->task.worker, repo, f->folder, on_entries, on_listed, f);
}

static void on_listed(const struct repo *repo, enum err e, void *arg)
{
    struct finding *f = arg;

    if (e && e != ERR_NOT_FOUND)
        finding_end(f, e);
    else if (repo && f->digest_kind == DIGEST_SHA256)
        folder_list(f, repo, "sha512", DIGEST_SHA512);
    else
        load_next(f);
}

void oci_index_of(struct http_request *req, const struct repo *repo, const char *path, format_whole_cb *done)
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
    f->is_attachment = registry_is_attachment(f->task.worker, repo, path);
    f->image = arena_strdup(&f->task.arena, image);
    f->digest = oci_digest_text(&f->task.arena, &digest);
    f->done = done;
    folder_list(f, repo, "sha256", DIGEST_SHA256);
}
