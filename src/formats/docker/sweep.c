/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/sweep.c: deletes blobs that no manifest of their image names. In a proxy: everything
 * that is old, because it can be fetched again.
 *
 *   PAGE of the repository's files ─→ the next image is complete ─→ LOAD each of its manifests → COMMIT
 *     ↑_______________________________________________________________________________________|
 *
 * A manifest that is pushed meanwhile can name such a blob again. So the deletion fails if the image's
 * manifests or tags have changed meanwhile (commit_unchanged); the blobs then stay for the next sweep.
 * They also stay if a manifest cannot be read. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/format.h"
#include "pantera/registry/background.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/worker.h"
#include "src/formats/docker/docker.h"

enum { PAGE = 500, DELETED_AT_ONCE = 200 };

struct sweep {
    struct request_task task;
    struct task turn;
    int64_t before_ms;
    struct swept *sum;
    registry_done_cb *done;
    char after[LIMIT_PATH + 1];
    /* one image */
    const char *image; /* NULL: none yet */
    struct registry_file *blobs, *manifests;
    size_t blob_count, manifest_count, at;
    int64_t files, stamp; /* of its manifests and tags, for commit_unchanged */
    json_t *wanted;       /* the paths that a manifest names */
    unsigned deleting;
    int64_t bytes;
};

static void image_reset(struct sweep *s)
{
    arena_reset(&s->task.arena);
    s->image = NULL;
    s->blobs = s->manifests = NULL;
    s->blob_count = s->manifest_count = s->at = 0;
    s->files = s->stamp = 0;
    json_object_clear(s->wanted);
}

static void sweep_end(struct sweep *s, enum err e, const struct why *why)
{
    struct http_request *req = s->task.req;
    registry_done_cb *done = s->done;
    struct why text = why ? *why : (struct why){ "" };

    json_decref(s->wanted);
    task_free(&s->task);
    if (req)
        done(req, e, &text);
}

/* --- COMMIT --- */

static void image_delete(struct sweep *s, const struct repo *repo);

static void on_deleted(enum err e, const struct why *why, void *arg)
{
    struct sweep *s = arg;
    const struct repo *repo = s->task.req ? task_repo(&s->task) : NULL;

    if (!repo || (e && e != ERR_PRECONDITION)) {
        sweep_end(s, e, why);
        return;
    }
    if (!e) {
        s->sum->deleted += s->deleting;
        s->sum->bytes += s->bytes;
    }
    if (!e && s->at < s->blob_count) {
        image_delete(s, repo);
        return;
    }
    image_reset(s);
    loop_post(&s->task.worker->loop, &s->turn);
}

static void image_delete(struct sweep *s, const struct repo *repo)
{
    struct commit *c = commit_new(s->task.worker, repo, s->task.req);

    commit_in_background(c);
    s->deleting = 0;
    s->bytes = 0;
    if (s->image && repository_kind(repo) == REPO_LOCAL)
        commit_unchanged(c, s->image, s->files, s->stamp);
    for (; s->at < s->blob_count && s->deleting < DELETED_AT_ONCE; s->at++) {
        const struct registry_file *blob = &s->blobs[s->at];
        if (json_object_get(s->wanted, blob->path))
            continue;
        commit_delete(c, blob->path, NULL, true);
        s->deleting++;
        s->bytes += blob->size;
    }
    if (s->deleting) {
        commit_run(c, on_deleted, s);
        return;
    }
    commit_drop(c);
    image_reset(s);
    loop_post(&s->task.worker->loop, &s->turn);
}

/* --- LOAD --- */

static bool mark(struct sweep *s, const char *data, size_t size)
{
    struct format_needs needs = { 0 };

    if (!oci_needs(&s->task.arena, s->manifests[s->at].path, data, size, &needs))
        return false;
    for (unsigned i = 0; i < needs.count; i++)
        json_object_set_new(s->wanted, needs.paths[i], json_true());
    return true;
}

static void manifests_load(struct sweep *s);

static void on_loaded(enum err e, const struct why *why, const char *data, size_t size,
                      const struct digest_values *digests, void *arg)
{
    struct sweep *s = arg;

    (void)digests;
    if (!s->task.req) {
        sweep_end(s, OK, NULL);
    } else if (e || !mark(s, data, size)) {
        log_warn("docker", "the blobs of '%s/%s' stay, because a manifest can't be read: %s",
                 s->task.repo.name, s->image, e ? why_text(why, e) : "it is not JSON");
        image_reset(s);
        loop_post(&s->task.worker->loop, &s->turn);
    } else {
        s->at++;
        manifests_load(s);
    }
}

static void manifests_load(struct sweep *s)
{
    const struct repo *repo = task_repo(&s->task);

    if (!repo) {
        sweep_end(s, ERR_NOT_FOUND, NULL);
    } else if (s->at < s->manifest_count) {
        registry_load(s->task.worker, repo, s->manifests[s->at].path, MANIFEST_LIMIT, on_loaded, s);
    } else {
        s->at = 0;
        image_delete(s, repo);
    }
}

/* --- PAGE --- */

static void keep(struct sweep *s, struct registry_file **list, size_t *count, const struct registry_file *f)
{
    *list = arena_grow(&s->task.arena, *list, *count, sizeof **list);
    (*list)[(*count)++] =
        (struct registry_file){ arena_strdup(&s->task.arena, f->path), f->size, f->modified_ms };
}

/* Takes a file of the current image. False: it belongs to the next one. */
static bool take(struct sweep *s, const struct registry_file *f)
{
    const char *part = *f->path == '.' ? NULL : strstr(f->path, "/_");
    size_t length = part ? (size_t)(part - f->path) : 0;

    if (!part)
        return true; /* an index of the server */
    if (s->image && (strlen(s->image) != length || strncmp(s->image, f->path, length) != 0))
        return false;
    if (!s->image)
        s->image = arena_strndup(&s->task.arena, f->path, length);
    if (strncmp(part, "/_blobs/", 8) == 0) {
        if (f->modified_ms < s->before_ms)
            keep(s, &s->blobs, &s->blob_count, f);
        return true;
    }
    if (strncmp(part, "/_manifests/", 12) == 0)
        keep(s, &s->manifests, &s->manifest_count, f);
    s->files++;
    s->stamp += f->modified_ms;
    return true;
}

static bool take_cached(struct sweep *s, const struct registry_file *f)
{
    if (f->modified_ms < s->before_ms)
        keep(s, &s->blobs, &s->blob_count, f);
    return true;
}

static void page(struct task *task)
{
    struct sweep *s = container_of(task, struct sweep, turn);
    const struct repo *repo = s->task.req ? task_repo(&s->task) : NULL;
    struct registry_file files[PAGE];
    struct arena a;
    unsigned count, taken = 0;

    if (!repo) {
        sweep_end(s, s->task.req ? ERR_NOT_FOUND : OK, NULL);
        return;
    }
    arena_init(&a);
    bool local = repository_kind(repo) == REPO_LOCAL;
    count = registry_files(s->task.worker->registry, &a, repo, s->after, PAGE, files);
    while (taken < count) {
        if ((local ? take : take_cached)(s, &files[taken]))
            snprintf(s->after, sizeof s->after, "%s", files[taken++].path);
        else if (s->blob_count)
            break;
        else
            image_reset(s); /* has no old blobs, so its manifests do not matter */
    }
    s->sum->seen += taken;
    arena_release(&a);
    if (taken < count || (count < PAGE && s->blob_count) || (!local && s->blob_count))
        manifests_load(s); /* the image is complete */
    else if (count < PAGE)
        sweep_end(s, OK, NULL);
    else
        loop_post(&s->task.worker->loop, &s->turn);
}

void oci_sweep(struct http_request *req, const struct repo *repo, int64_t before_ms, struct swept *sum,
               registry_done_cb *done)
{
    struct sweep *s = task_new(sizeof *s, req, repo);

    s->turn.run = page;
    s->before_ms = before_ms;
    s->sum = sum;
    s->done = done;
    s->wanted = json_object();
    loop_post(&s->task.worker->loop, &s->turn);
}
