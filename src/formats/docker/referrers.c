/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/docker/referrers.c: edits the list of manifests that refer to a digest. The list is
 * stored and served as an image index. Pure: runs on pool threads. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/parse/folded.h"
#include "src/formats/docker/docker.h"

static json_t *list_load(const char *data, size_t size, json_t **ret_manifests)
{
    json_t *root = data && size ? folded_read(data, size) : NULL;

    *ret_manifests = folded_open_member(root, "manifests");
    if (json_is_array(*ret_manifests))
        return root;
    json_decref(root);
    *ret_manifests = json_array();
    return json_pack("{s:i, s:s, s:o}", "schemaVersion", 2, "mediaType", TYPE_OCI_INDEX, "manifests",
                     *ret_manifests);
}

static enum err list_write(json_t *root, struct buf *ret, struct why *why)
{
    enum err e = folded_write(ret, root, 0);

    json_decref(root);
    return e ? fail(why, ERR_TOO_BIG,
                    "too many referrers (such as signatures or SBOMs) are attached to this manifest. "
                    "Delete old ones to make room")
             : OK;
}

/* True: the digest was in the list. */
static bool list_remove(json_t *manifests, const char *digest)
{
    bool found = false;

    for (size_t i = json_array_size(manifests); i-- > 0;) {
        json_t *listed = folded_get(json_array_get(manifests, i), "digest");
        if (json_is_string(listed) && strcmp(json_string_value(listed), digest) == 0) {
            json_array_remove(manifests, i);
            found = true;
        }
        json_decref(listed);
    }
    return found;
}

json_t *referrers_descriptor(const struct oci_manifest *m, const char *digest, size_t size)
{
    return json_pack("{s:s, s:s, s:I, s:s*, s:O*}", "mediaType", m->media_type, "digest", digest, "size",
                     (json_int_t)size, "artifactType", m->artifact_type, "annotations", m->annotations);
}

enum err referrers_add(const char *data, size_t size, json_t *descriptor, struct buf *ret, struct why *why)
{
    json_t *manifests, *root = list_load(data, size, &manifests);

    list_remove(manifests, json_string_value(json_object_get(descriptor, "digest")));
    json_array_append(manifests, descriptor);
    return list_write(root, ret, why);
}

enum err referrers_remove(const char *data, size_t size, const char *digest, struct buf *ret, struct why *why)
{
    json_t *manifests, *root = list_load(data, size, &manifests);

    if (list_remove(manifests, digest) && json_array_size(manifests))
        return list_write(root, ret, why);
    bool was_last = data && json_array_size(manifests) == 0;
    json_decref(root);
    return was_last ? OK : ERR_AGAIN;
}

struct join {
    json_t *all, *seen; /* seen: an object with the digests as keys */
    const char *type;
    struct arena arena;
};

static void join_add(struct join *j, const json_t *list)
{
    json_t *d;
    size_t i;

    json_array_foreach (list, i, d) {
        const char *digest = folded_get_text(&j->arena, d, "digest");
        if (!*digest || json_object_get(j->seen, digest))
            continue;
        if (j->type && strcmp(folded_get_text(&j->arena, d, "artifactType"), j->type) != 0)
            continue;
        json_object_set_new(j->seen, digest, json_true());
        json_array_append(j->all, d);
    }
}

/* An upstream's list can have several pages, which are stored one after the other. */
static void join_pages(struct join *j, const struct document_source *s)
{
    json_error_t error;
    json_t *page;
    size_t at = 0;

    while (at < s->size && (page = json_read(s->data + at, s->size - at, JSON_DISABLE_EOF_CHECK, &error))) {
        at += (size_t)error.position;
        join_add(j, oci_parts_of(page).members.json);
        json_decref(page);
    }
}

static void join_hosted(struct join *j, const struct document_source *s)
{
    json_t *manifests, *root = list_load(s->data, s->size, &manifests);

    join_add(j, manifests);
    json_decref(root);
}

enum err referrers_join(const struct document_source *sources, unsigned count, const char *artifact_type,
                        struct buf *ret, struct why *why)
{
    json_t *all, *root = list_load(NULL, 0, &all);
    struct join j = { all, json_object(), artifact_type };

    arena_init(&j.arena);
    for (unsigned i = 0; i < count; i++) {
        if (sources[i].proxied)
            join_pages(&j, &sources[i]);
        else
            join_hosted(&j, &sources[i]);
    }
    arena_release(&j.arena);
    json_decref(j.seen);
    return list_write(root, ret, why);
}
