/* SPDX-License-Identifier: Apache-2.0 */
/* How docker repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/docker/docker.h"

/* The list of tags is computed from the rows, so only lists of referrers are stored. */
static bool plan(struct rebuild *r)
{
    const char *rest = rebuild_between(r, ".docker/", ""), *end = rest ? strstr(rest, "/_referrers/") : NULL;

    if (!end)
        return false;
    r->plan.package = arena_strndup(&r->arena, rest, (size_t)(end - rest));
    r->plan.folders[0] = arena_printf(&r->arena, "%s/_manifests", r->plan.package);
    return true;
}

/* Replays a stored manifest as a push of IMAGE@DIGEST, which adds it to its subject's referrers. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    const char *digest = upload->path + strlen(r->plan.folders[0]) + 1; /* ALGORITHM/HEX */

    upload->path =
        arena_printf(&r->arena, "%s@%s", r->plan.package, text_replace(&r->arena, digest, "/", ":"));
    rebuild_add(r, upload);
}

static void tag_identify(struct arena *a, const char *tag, struct file_identity *ret)
{
    struct oci_digest subject;

    ret->version = tag;
    ret->kind = FILE_CHANGING;
    if (strcmp(tag, "latest") == 0)
        ret->alias = "clients pull 'latest' when no tag is specified";
    else if (oci_tag_subject(a, tag, &subject))
        ret->belongs_to = manifest_path(a, ret->package, &subject);
}

/* IMAGE/_tags/TAG, IMAGE/_manifests/ALGORITHM/HEX, the URL IMAGE/manifests/REFERENCE, or only the image. */
void identify_docker(struct arena *a, const char *path, struct file_identity *ret)
{
    const char *own = strstr(path, "/_"), *end = own ? own : strstr(path, "/manifests/");

    if (*path == '.')
        return;
    ret->package = end ? arena_strndup(a, path, (size_t)(end - path)) : path;
    if (!end)
        ret->reference = ":latest";
    else if (!own)
        ret->version = end + strlen("/manifests/");
    else if (strncmp(own, "/_tags/", strlen("/_tags/")) == 0)
        tag_identify(a, own + strlen("/_tags/"), ret);
    else if (strncmp(own, "/_manifests/", strlen("/_manifests/")) == 0)
        ret->version = text_replace(a, own + strlen("/_manifests/"), "/", ":");
    if (ret->version)
        ret->reference = arena_printf(a, "%c%s", strchr(ret->version, ':') ? '@' : ':', ret->version);
}

const struct package_model docker_model = {
    .kind = MODEL_GRAPH,
    .publish = &oci_manifest_publish,
    .plan = plan,
    .uploads = uploads,
};
