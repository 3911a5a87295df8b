/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/retention.c: the tags that are not ordinary versions. */
#include <string.h>

#include "src/formats/common/retention.h"
#include "src/formats/docker/docker.h"

/* The digest in a tag like "sha256-HEX.sig", which cosign gives to signatures, attestations and SBOMs, or
 * "sha256-HEX", which is the specification's tag for a list of referrers. */
static bool subject_of(struct arena *a, const char *tag, struct oci_digest *ret)
{
    char *digest = arena_strndup(a, tag, strcspn(tag, ".")), *dash = strchr(digest, '-');

    if (!dash)
        return false;
    *dash = ':';
    return oci_digest_parse(digest, ret);
}

static void role_of(struct arena *a, const char *path, struct retention_role *ret)
{
    const char *folder = strstr(path, "/_tags/");
    struct oci_digest subject;

    if (!folder)
        return;
    const char *tag = folder + strlen("/_tags/");
    if (strcmp(tag, "latest") == 0)
        ret->name = "clients pull 'latest' if they name no tag";
    else if (subject_of(a, tag, &subject))
        ret->belongs_to = manifest_path(a, arena_strndup(a, path, (size_t)(folder - path)), &subject);
}

const struct retention_kind docker_retention = { .role = role_of };
