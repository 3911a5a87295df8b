/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out when a tag or a manifest was published, because retention needs to know which are the newest. The
 * source's own date comes first. The registry protocol has none, so the image's build date stands in. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "src/cli/migrate/images.h"

#define CONFIG_BYTES_MAX MIB(4)

void image_date_note(json_t *dates, const char *image, const char *reference, int64_t published_ms)
{
    if (!dates || published_ms <= 0)
        return;
    if (!json_object_get(dates, image))
        json_object_set_new(dates, image, json_object());
    json_object_set_new(json_object_get(dates, image), reference, json_integer(published_ms));
}

static int64_t later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static int64_t config_created_ms(const struct image *image, const char *digest)
{
    const json_t *size = json_object_get(image->blobs, digest);
    struct answer got;
    struct arena a;

    if (!size || json_integer_value(size) > (json_int_t)CONFIG_BYTES_MAX)
        return 0;
    arena_init(&a);
    if (image->from->folder)
        got = layout_file(&a, layout_blob_path(&a, image->from->folder, digest));
    else
        got = registry_ask(image->from, &a, arena_printf(&a, "%s/blobs/%s", image->name, digest),
                           (struct question){ .header = "Accept: */*" });
    int64_t created_ms = oci_created_ms(json_get_text(answer_json(&a, &got), "created"));
    arena_release(&a);
    return created_ms;
}

/* An image can inherit a date from its base image, so the latest date counts. */
static int64_t manifest_built_ms(const struct image *image, const char *digest)
{
    json_t *known = json_object_get(image->manifests, digest);

    if (!known || json_object_get(known, "built_ms"))
        return json_integer_value(json_object_get(known, "built_ms"));
    const json_t *manifest = json_in(image->arena, json_loads(json_get_text(known, "text"), 0, NULL));
    const struct oci_parts parts = oci_parts_of(manifest);
    const char *annotated = json_get_text(json_object_get(manifest, "annotations"), OCI_CREATED_ANNOTATION);
    int64_t built_ms = later(oci_created_ms(annotated), config_created_ms(image, parts.config.digest));
    for (size_t i = 0; i < parts.members.count; i++)
        built_ms = later(built_ms, manifest_built_ms(image, oci_list_at(parts.members, i).digest));
    json_object_set_new(known, "built_ms", json_integer(built_ms));
    return built_ms;
}

/* A digest, a commit ID or a version number is as old as its build. A tag like "prod" may have been put on an
 * old image yesterday. */
static bool names_one_build(const char *reference)
{
    enum { COMMIT_ID_MIN = 7 };

    for (const char *at = reference; *at; at++)
        if (strspn(at, "0123456789abcdef") >= COMMIT_ID_MIN)
            return true;
    return fnmatch("[0-9]*", reference + (*reference == 'v'), 0) == 0 ||
           fnmatch("*[0-9].[0-9]*", reference, 0) == 0;
}

int64_t image_published_ms(const struct image *image, const char *reference, const char *digest)
{
    int64_t published_ms = json_integer_value(json_object_get(image->dates, reference));

    if (!published_ms && names_one_build(reference))
        published_ms = manifest_built_ms(image, digest);
    return published_ms < clock_wall_ms() ? published_ms : 0;
}
