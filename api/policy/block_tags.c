/* SPDX-License-Identifier: Apache-2.0 */
/* Warns about the images that a new block of tags leaves out (pantera/meta/policy/tag_survey.h). */
#include "api/policy/block_tags.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/policy/tag_survey.h"
#include "pantera/meta/repositories/image_type.h"

#define RECENT_MS (30LL * 24 * 3600 * 1000)

/* The digests of the parts as keys. `tag` NULL: of all tags. */
static json_t *digests_of(struct arena *a, struct block_parts parts, const char *tag)
{
    json_t *digests = json_in(a, json_object());

    for (unsigned i = 0; i < parts.count; i++)
        if (!tag || strcmp(parts.list[i].versions, tag) == 0)
            json_object_set_new(digests, arena_printf(a, "sha256:%s", parts.list[i].key), json_null());
    return digests;
}

static void survey_warn(struct http_request *req, const struct tag_survey *s, const json_t *known)
{
    const char *rolled_back = former_images_text(&req->arena, s->rolled_back, NULL, 0);
    const char *others = former_images_text(&req->arena, s->others, known, clock_wall_ms() - RECENT_MS);
    bool is_index_only;
    const char *platforms = shared_platforms_text(&req->arena, s, known, &is_index_only);

    if (platforms)
        reply_warn(
            req,
            "%s platforms of %s can still be pulled, because an image that is not blocked has them too. "
            "If they are bad, block that image's tag or their digests: %s",
            is_index_only ? "all" : "some", s->title, platforms);
    if (rolled_back)
        reply_warn(
            req,
            "%s was rolled back, so this block may cover the good image. In between, the tag named %s. "
            "If the bad image is among those, remove this block and run `pantera block add "
            "sha256:DIGEST`",
            s->title, rolled_back);
    else if (others)
        reply_warn(
            req,
            "%s has recently named other images, which this block does not cover: %s. If the bad image "
            "has already been replaced, block its digest instead of the tag",
            s->title, others);
}

void block_tags_warn(struct http_request *req, const struct block *b, struct block_parts parts)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct block tag = *b;

    if (!type_has_images(b->kind))
        return;
    json_t *known = digests_of(a, parts, NULL);
    json_object_update(known, digests_of(a, block_present_images(r, a, b), NULL)); /* warned of already */
    tag.created_ms = INT64_MAX; /* The leader's clock can be ahead of ours. */
    for (char *rest = arena_strdup(a, b->versions); rest;) {
        tag.versions = strsep(&rest, " |");
        if (!*tag.versions)
            continue;
        const struct tag_survey survey = tag_survey(r, a, &tag, digests_of(a, parts, tag.versions));
        survey_warn(req, &survey, known);
    }
}
