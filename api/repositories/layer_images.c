/* SPDX-License-Identifier: Apache-2.0 */
/* Names the stored images that have a layer. No row says that, so this reads the manifests of the layer's
 * image name, and goes up from a platform's manifest to its indexes.
 *
 *     layer_next → manifest_next ⇄ on_looked → layer_next → ... → done
 *
 * A manifest *holds* its layers, and an index holds its platforms' manifests. An incomplete list would
 * mislead, so a layer gets none if one of those manifests cannot be read. */
#include <string.h>

#include "api/repositories/purge.h"
#include "api/repositories/shared_parts.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/registry/look.h"
#include "pantera/registry/task.h"

enum { MANIFESTS_READ_MAX = 300, INDEX_LEVELS_MAX = 4 };

struct naming {
    struct request_task task;
    void (*done)(struct http_request *req);
    json_t *layers;
    size_t next;     /* in `layers` */
    unsigned budget; /* the manifests that may still be read */
    json_t *known;   /* {"REPOSITORY/NAME": its holders, or null if they are incomplete} */

    /* These describe the image name of the next layer. */
    struct repo_ref repo;
    const struct format *format;
    const char *package, *key;
    json_t *holders; /* {a part's path: [the paths of its holders]} */
    json_t *unread;  /* the paths of manifests; the first one is being read */
    struct format_needs parts;
};

/* --- from holders to names --- */

struct tag_search {
    struct naming *naming;
    json_t *names;
    bool has_tag;
};

static void on_same_manifest(const struct content_copy *copy, void *arg)
{
    struct tag_search *s = arg;
    struct arena *a = &s->naming->task.arena;

    if (copy->state != CONTENT_STORED || copy->repo_id != s->naming->repo.id)
        return;
    struct image_reference image = image_reference_at(a, copy->path);
    if (image.is_tag && strcmp(image.package, s->naming->package) == 0) {
        json_object_set_new(s->names, image_path_to_name(a, copy->path), json_true());
        s->has_tag = true;
    }
}

/* Adds the tags of the part's holders. Only an image without a tag or an index is named by its digest. */
/* NOLINTNEXTLINE(misc-no-recursion): at most INDEX_LEVELS_MAX deep */
static void names_add(struct naming *n, const char *part, unsigned level, json_t *names)
{
    struct meta_reader *reader = n->task.worker->reader;
    struct arena *a = &n->task.arena;
    struct artifact_row row;
    const json_t *holder;
    size_t i;

    json_array_foreach (json_object_get(n->holders, part), i, holder) {
        const char *manifest = json_string_value(holder);
        struct tag_search search = { n, names };
        if (artifact_get(reader, a, n->repo.id, manifest, &row) != OK)
            continue;
        content_copies_each(reader, row.digests.sha256, on_same_manifest, &search);
        if (level < INDEX_LEVELS_MAX && json_object_get(n->holders, manifest))
            names_add(n, manifest, level + 1, names);
        else if (!search.has_tag)
            json_object_set_new(names, image_path_to_name(a, manifest), json_true());
    }
}

static void layer_name(struct naming *n, json_t *layer)
{
    json_t *names = json_in(&n->task.arena, json_object()), *images = json_array(), *value;
    const char *name;

    names_add(n, json_get_text(layer, "path"), 0, names);
    json_object_foreach (names, name, value)
        json_array_append_new(images, json_string(name));
    json_object_set_new(layer, "images", images);
}

/* --- reading the manifests of one image name --- */

static void layer_next(struct naming *n);
static void manifest_next(struct naming *n);

static const char *manifest_in_work(const struct naming *n)
{
    return json_string_value(json_array_get(n->unread, 0));
}

static void reading_end(struct naming *n, bool is_complete)
{
    json_object_set(n->known, n->key, is_complete ? n->holders : json_null());
    layer_next(n);
}

/* Pool thread. */
static enum err manifest_look(int fd, struct why *why, void *arg)
{
    struct naming *n = arg;

    return manifest_parts_read(fd, n->format, manifest_in_work(n), &n->task.arena, &n->parts, why);
}

static void on_looked(enum err e, const struct why *why, void *arg)
{
    struct naming *n = arg;

    if (e != OK) {
        reading_end(n, false);
        return;
    }
    for (unsigned i = 0; i < n->parts.own_count; i++) {
        const char *part = n->parts.own_paths[i];
        if (!json_object_get(n->holders, part))
            json_object_set_new(n->holders, part, json_array());
        json_array_append_new(json_object_get(n->holders, part), json_string(manifest_in_work(n)));
    }
    json_array_remove(n->unread, 0);
    manifest_next(n);
}

static void manifest_next(struct naming *n)
{
    const struct repo *repo = repo_ref_get(n->task.worker->registry, &n->repo);

    n->parts = (struct format_needs){ 0 };
    if (n->task.req && repo && manifest_in_work(n))
        registry_look(n->task.worker, repo, manifest_in_work(n), MANIFEST_BYTES_MAX, manifest_look, on_looked,
                      n);
    else
        reading_end(n, !manifest_in_work(n));
}

static bool on_manifest_listed(const struct artifact_label *file, void *arg)
{
    struct naming *n = arg;

    json_array_append_new(n->unread, json_string(file->path));
    return json_array_size(n->unread) <= n->budget;
}

static void reading_begin(struct naming *n)
{
    struct arena *a = &n->task.arena;

    n->holders = json_in(a, json_object());
    json_array_clear(n->unread);
    artifact_labels(n->task.worker->reader, n->repo.id, arena_printf(a, "%s/_manifests", n->package), false,
                    on_manifest_listed, n);
    if (json_array_size(n->unread) > n->budget) {
        reading_end(n, false);
        return;
    }
    n->budget -= (unsigned)json_array_size(n->unread);
    manifest_next(n);
}

/* --- the layers --- */

/* False: it is not a layer of a hosted image. */
static bool layer_select(struct naming *n, const json_t *layer)
{
    struct arena *a = &n->task.arena;
    const struct repo *repo = registry_repo(n->task.worker->registry, json_get_text(layer, "repository"));
    const char *path = json_get_text(layer, "path"), *name_end = strstr(path, LAYERS_FOLDER);

    n->format = repo ? format_find(repo->format) : NULL;
    if (!n->format || !n->format->needs || !name_end)
        return false;
    n->repo = repo_ref_of(repo);
    n->package = arena_strndup(a, path, (size_t)(name_end - path));
    n->key = arena_printf(a, "%s/%s", repo->name, n->package);
    n->holders = json_object_get(n->known, n->key);
    return true;
}

static void layer_next(struct naming *n)
{
    for (json_t *layer; n->task.req && (layer = json_array_get(n->layers, n->next)); n->next++) {
        if (!layer_select(n, layer))
            continue;
        if (!n->holders) {
            reading_begin(n);
            return;
        }
        if (!json_is_null(n->holders))
            layer_name(n, layer);
    }
    if (n->task.req)
        n->done(n->task.req);
    task_free(&n->task);
}

void layer_images_add(struct http_request *req, json_t *layers, void (*done)(struct http_request *req))
{
    struct naming *n = task_new(sizeof *n, req, NULL);
    struct arena *a = &n->task.arena;

    n->done = done;
    n->layers = json_in(a, json_incref(layers));
    n->budget = MANIFESTS_READ_MAX;
    n->known = json_in(a, json_object());
    n->unread = json_in(a, json_array());
    layer_next(n);
}
