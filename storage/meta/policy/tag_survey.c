/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a tag leaves out (pantera/meta/policy/tag_survey.h). */
#include "pantera/meta/policy/tag_survey.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/content_history.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/policy/block_part.h"

enum { IMAGES_SHOWN = 3, PLATFORMS_SHOWN = 8 };

static void image_add(json_t *images, struct path_content image)
{
    if (image.until_ms > json_integer_value(json_object_get(images, image.digest)))
        json_object_set_new(images, image.digest, json_integer(image.until_ms));
}

/* If the tag had its image number `last` before, adds the images that it had in between. */
static void rollback_find(struct tag_survey *s, struct path_contents history, unsigned last)
{
    bool had_it = false;

    for (const struct path_content *image = history.list; image < history.list + last; image++) {
        had_it |= strcmp(image->digest, history.list[last].digest) == 0;
        if (had_it && json_object_get(s->others, image->digest))
            image_add(s->rolled_back, *image);
    }
}

static void platforms_add(struct tag_survey *s, struct arena *a, const char *index,
                          struct index_platforms all)
{
    bool has_own = false;

    for (unsigned i = 0; i < all.count; i++)
        has_own |= !all.list[i].is_shared;
    for (unsigned i = 0; i < all.count; i++) {
        const char *digest = arena_printf(a, "sha256:%s", all.list[i].hex);
        if (all.list[i].is_shared)
            json_object_set_new(s->shared_platforms, digest, json_boolean(!has_own));
        else
            json_object_set_new(s->own_platforms, digest, json_string(index));
    }
}

struct tag_survey tag_survey(struct meta_reader *r, struct arena *a, const struct block *tag, json_t *images)
{
    struct tag_survey s = { .title = arena_printf(a, "%s:%s", tag->package, tag->versions),
                            .others = json_in(a, json_object()),
                            .rolled_back = json_in(a, json_object()),
                            .own_platforms = json_in(a, json_object()),
                            .shared_platforms = json_in(a, json_object()) };
    const char *meant = json_text(a, json_incref(images));
    const struct tag_places places = block_tag_places(r, a, tag);

    for (unsigned p = 0; p < places.count; p++) {
        const struct tag_place place = places.list[p];
        const struct path_contents history =
            path_contents(r, a, place.repo_id, image_reference_path(a, place.image, tag->versions));
        for (unsigned i = 0; i < history.count; i++) {
            const char *digest = history.list[i].digest;
            if (!json_object_get(images, digest)) {
                image_add(s.others, history.list[i]);
                continue;
            }
            platforms_add(&s, a, digest, index_platforms(r, a, place, digest, meant, clock_wall_ms()));
            if (i > 0 && history.list[i - 1].until_ms <= tag->created_ms)
                rollback_find(&s, history, i);
        }
    }
    return s;
}

static int newest_first(const void *left, const void *right)
{
    const struct path_content *a = left, *b = right;

    return (a->until_ms < b->until_ms) - (a->until_ms > b->until_ms);
}

const char *former_images_text(struct arena *a, json_t *images, const json_t *known, int64_t since_ms)
{
    struct path_content *list = arena_alloc(a, (json_object_size(images) + 1) * sizeof *list);
    json_t *texts = json_in(a, json_object());
    const json_t *until_ms;
    const char *digest;
    size_t count = 0;
    char date[32];

    json_object_foreach (images, digest, until_ms)
        if (!json_object_get(known, digest) && json_integer_value(until_ms) >= since_ms)
            list[count++] = (struct path_content){ digest, json_integer_value(until_ms) };
    qsort(list, count, sizeof *list, newest_first);
    for (const struct path_content *image = list; image < list + count; image++) {
        const char *until = image->until_ms == INT64_MAX ? "now" : clock_rfc3339(image->until_ms, date);
        json_object_set_new(texts, arena_printf(a, "%s (until %s)", image->digest, until), json_null());
    }
    return count ? json_keys_text(a, texts, IMAGES_SHOWN) : NULL;
}

const char *shared_platforms_text(struct arena *a, const struct tag_survey *s, const json_t *known,
                                  bool *ret_is_index_only)
{
    json_t *left_out = json_in(a, json_object());
    const json_t *is_index_only;
    const char *digest;

    *ret_is_index_only = false;
    json_object_foreach (s->shared_platforms, digest, is_index_only) {
        if (json_object_get(known, digest))
            continue;
        json_object_set_new(left_out, digest, json_null());
        *ret_is_index_only |= json_is_true(is_index_only);
    }
    return json_object_size(left_out) ? json_keys_text(a, left_out, PLATFORMS_SHOWN) : NULL;
}
