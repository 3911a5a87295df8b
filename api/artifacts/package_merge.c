/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the pages that the members of a group have of one package. As in the group's indexes, the first
 * member that has a tag or a version wins, unless the group has recorded another owner. */
#include "api/artifacts/artifacts.h"
#include "pantera/base/json.h"
#include "pantera/registry/document.h"
#include "pantera/registry/recorded_owner.h"
#include "pantera/worker.h"

/* Adds the tags of `item` to the set `seen`. */
static void tags_note(json_t *seen, const json_t *item)
{
    json_t *tag;
    size_t i;

    json_array_foreach (json_object_get(item, "tags"), i, tag)
        json_object_set_new(seen, json_string_value(tag), json_true());
}

static void tags_drop(json_t *item, const json_t *taken)
{
    json_t *tags = json_object_get(item, "tags");

    for (size_t i = json_array_size(tags); i > 0; i--)
        if (json_object_get(taken, json_string_value(json_array_get(tags, i - 1))))
            json_array_remove(tags, i - 1);
}

/* The tags and digests of images are versions, so this must come before versions_merge. */
static void images_merge(json_t *page, const json_t *later)
{
    json_t *images = json_object_get(page, "images"), *versions = json_object_get(page, "versions");
    json_t *image, *same;
    size_t i, n;

    json_array_foreach (json_object_get(later, "images"), i, image) {
        tags_drop(image, versions);
        if (!json_object_get(versions, json_get_text(image, "digest")))
            json_array_append(images, image);
        else
            json_array_foreach (images, n, same)
                if (json_equal(json_object_get(same, "digest"), json_object_get(image, "digest")))
                    json_array_extend(json_object_get(same, "tags"), json_object_get(image, "tags"));
    }
}

bool page_version_is_owned(const json_t *item)
{
    return json_object_get(item, "blocked") || !json_object_get(item, VERSION_UNLISTED);
}

static void versions_merge(json_t *page, const json_t *later)
{
    json_t *versions = json_object_get(page, "versions"), *taken = json_object(), *item;
    const char *version;

    json_object_foreach (versions, version, item)
        tags_note(taken, item);
    json_object_foreach (json_object_get(later, "versions"), version, item) {
        const json_t *earlier = json_object_get(versions, version);
        if (earlier && (page_version_is_owned(earlier) || !page_version_is_owned(item)))
            continue;
        tags_drop(item, taken);
        if (json_object_get(earlier, "tags")) {
            json_array_extend(json_object_get(earlier, "tags"), json_object_get(item, "tags"));
            json_object_set(item, "tags", json_object_get(earlier, "tags"));
        }
        json_object_set(item, "repository", json_object_get(later, "repository"));
        json_object_set(versions, version, item);
    }
    json_decref(taken);
}

void package_page_merge(json_t *page, const json_t *later)
{
    images_merge(page, later);
    versions_merge(page, later);
    if (json_is_true(json_object_get(later, "hasMore")))
        json_object_set_new(page, "hasMore", json_true());
}

void page_versions_yield(struct http_request *req, const struct repo *group, const struct repo *member,
                         const char *package, json_t *versions)
{
    const char *version;
    json_t *item;
    void *next;

    if (repository_kind(member) != REPO_PROXY)
        return;
    json_object_foreach_safe (versions, next, version, item) {
        const struct repo *owner =
            owner_of_version(worker_of(req)->registry, &req->arena, group, package, version);
        if (owner && owner->id != member->id)
            json_object_del(versions, version);
    }
}
