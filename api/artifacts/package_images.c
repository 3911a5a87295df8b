/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to the page of a package what only images have: kinds, and parts that are no versions of their own. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/manifest.h"

static void kinds_set(json_t *versions, const json_t *parts, const char *kind)
{
    const json_t *part;
    size_t i;

    json_array_foreach (parts, i, part) {
        json_t *item = json_object_get(versions, json_get_text(part, "digest"));
        if (item && !json_object_get(item, "kind"))
            json_object_set_new(item, "kind", json_string(kind));
    }
}

/* `images` describes only the newest manifests, and the rows know a platform only when the leader has read
 * its index. Together they cover all. */
void package_images_describe(struct http_request *req, const struct repo *member, const char *package,
                             const json_t *images, json_t *versions)
{
    const char *version;
    json_t *item;
    size_t i;

    json_array_foreach (images, i, item)
        kinds_set(versions, json_object_get(item, "platforms"), MANIFEST_PLATFORM);
    json_object_foreach (versions, version, item) {
        struct manifest_facts facts =
            manifest_facts_get(worker_of(req)->reader, &req->arena, member->id, package, version);
        if (!facts.kind)
            continue;
        /* Only the row knows that a manifest's layers make it an image. */
        const char *kind = json_string_at(item, "kind");
        if (!kind || (facts.is_kind_stored && strcmp(kind, MANIFEST_PLATFORM) != 0 &&
                      strcmp(facts.kind, MANIFEST_IMAGE) == 0))
            json_object_set_new(item, "kind", json_string(facts.kind));
        json_object_set_new(item, "downloads", json_integer(facts.downloads));
    }
}

/* A tag that a person has chosen makes anything a version, and a block must stay in sight. */
static bool is_part(const json_t *item)
{
    const char *kind = json_get_text(item, "kind"), *version = json_get_text(item, "version");
    bool is_chosen_tag = !strchr(version, ':') && strncmp(version, "sha256-", strlen("sha256-")) != 0;

    if (is_chosen_tag || json_object_get(item, "blocked"))
        return false;
    return strcmp(kind, MANIFEST_PLATFORM) == 0 || strcmp(kind, MANIFEST_ATTACHMENT) == 0;
}

void package_parts_separate(json_t *page)
{
    json_t *versions = json_array(), *parts = json_array(), *item;
    size_t i;

    json_array_foreach (json_object_get(page, "versions"), i, item)
        json_array_append(is_part(item) ? parts : versions, item);
    if (json_array_size(versions)) { /* a name can consist of nothing but signatures */
        json_object_set(page, "versions", versions);
        json_object_set(page, "parts", parts);
    }
    json_decref(versions);
    json_decref(parts);
}
