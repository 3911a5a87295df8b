/* SPDX-License-Identifier: Apache-2.0 */
/* Leaves out the images that were purged from the target repository. The server would reject their manifests,
 * but only after their layers have arrived, and it cannot tell which images a layer belongs to. */
#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

/* {path: true} for the purged manifests of this image name. A server that cannot list them gives none. */
static json_t *purged_paths(struct import *im, const struct image *image)
{
    struct arena *a = image->arena;
    const char *first =
        arena_printf(a, "/repositories/%s/purged?path=%s/_manifests", percent_encode(a, im->repo, false),
                     percent_encode(a, image->name, true));
    json_t *paths = json_in(a, json_object());

    for (const char *next = first; next;) {
        struct answer got = api_ask(im->cli, a, "GET", next, NULL);
        const json_t *page = answer_json(a, &got), *file;
        size_t i;
        json_array_foreach (json_object_get(page, "items"), i, file)
            json_object_set_new(paths, json_get_text(file, "path"), json_true());
        const char *marker = json_string_at(page, "marker");
        next = marker ? arena_printf(a, "%s&marker=%s", first, marker) : NULL;
    }
    return paths;
}

void image_purged_drop(struct import *im, struct image *image)
{
    const json_t *purged = purged_paths(im, image);
    json_t *kept = json_in(image->arena, json_object()), *value;
    const char *key;
    void *next;

    if (json_object_size(purged) == 0)
        return;
    json_object_foreach_safe (image->manifests, next, key, value) {
        if (!json_object_get(purged, image_stored_path(image, key))) {
            json_object_set_new(kept, key, json_true());
            continue;
        }
        im->failed++;
        import_show(
            im, IMPORT_FAILED, arena_printf(image->arena, "%s@%s", image->name, key),
            "this image was purged from the repository, so imports leave it out; use --include-purged "
            "to import it anyway");
        json_object_del(image->manifests, key);
    }
    json_object_foreach_safe (image->tags, next, key, value)
        if (!json_object_get(kept, json_string_value(value)))
            json_object_del(image->tags, key);
    image_trim(image, kept);
}
