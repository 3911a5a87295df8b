/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/needs.c: what a manifest needs, for retention and sweep.c. Every digest in its
 * text counts, also in unknown media types. So a layer goes only if no manifest of the image mentions it. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/format.h"
#include "src/formats/docker/docker.h"

static void digests_add(struct arena *a, const char *image, const char *text, const char *algorithm,
                        size_t length, struct format_needs *ret)
{
    struct oci_digest d;

    for (const char *at = strstr(text, algorithm); at; at = strstr(at + 1, algorithm)) {
        if (!oci_digest_parse(arena_strndup(a, at, length), &d))
            continue;
        ret->paths = arena_grow(a, ret->paths, ret->count, sizeof *ret->paths);
        ret->paths[ret->count++] = manifest_path(a, image, &d);
        ret->paths = arena_grow(a, ret->paths, ret->count, sizeof *ret->paths);
        ret->paths[ret->count++] = blob_path(a, image, &d);
    }
}

void oci_digests_need(struct arena *a, const char *image, const char *text, struct format_needs *ret)
{
    digests_add(a, image, text, "sha256:", 7 + 64, ret);
    digests_add(a, image, text, "sha512:", 7 + 128, ret);
}

bool oci_needs(struct arena *a, const char *path, const char *data, size_t size, struct format_needs *ret)
{
    const char *image, *subject;
    struct oci_digest digest;

    if (!oci_manifest_at(a, path, &image, &digest))
        return true;
    ret->list = referrers_path(a, image, &digest);
    json_t *root = json_read(data, size, 0, NULL);
    if (!root)
        return false;
    oci_digests_need(a, image, json_text(a, json_incref(root)), ret); /* without the sender's escapes */
    subject = json_string_value(json_object_get(json_object_get(root, "subject"), "digest"));
    if (subject && oci_digest_parse(subject, &digest))
        ret->belongs_to = manifest_path(a, image, &digest);
    json_decref(root);
    return true;
}
