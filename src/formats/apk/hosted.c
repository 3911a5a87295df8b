/* SPDX-License-Identifier: Apache-2.0 */
/* What a hosted repository stores for its indexes. Each folder is a suite (suite.h) with an index for each
 * architecture. Its root document has a line "ARCHITECTURE SHA256" for each index. Clients see none of these
 * files: index.c makes APKINDEX.tar.gz of them. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/formats/apk/apk.h"

/* No folder begins with a dot, so these names cannot collide with one. */
const char *apk_root_path(struct arena *a, const char *folder)
{
    return arena_printf(a, ".index/%s.architectures", folder);
}

static const char *entries_path(struct arena *a, const char *folder, const char *architecture,
                                const char *sha256)
{
    return sha256 ? arena_printf(a, ".index/%s.%s-%s.gz", folder, architecture, sha256) : NULL;
}

static void release_place(const struct release *r, const char *package, const json_t *config,
                          struct suite_places *ret)
{
    struct arena a;

    arena_init(&a);
    suite_place(ret, apk_folder_of(&a, r->variant), path_file_name(r->variant), r->entry);
    arena_release(&a);
}

static enum err root_render(const struct suite *s, struct suite_documents *ret, struct why *why)
{
    struct strbuf root = strbuf_in(s->arena);
    char hex[65];

    for (unsigned i = 0; i < s->count; i++) {
        hex_encode(s->indexes[i].packed_sha256, sizeof s->indexes[i].packed_sha256, hex);
        strbuf_printf(&root, "%s %s\n", s->indexes[i].name, hex);
    }
    suite_document(ret, apk_root_path(s->arena, s->name), "text/plain", root.text, root.length);
    return OK;
}

static void part_add(struct arena *a, const char *root, const char *place, const char *architecture,
                     struct suite_parts *ret)
{
    for (char *rest = arena_strdup(a, root), *line; (line = strsep(&rest, "\n"));)
        if (strcmp(strsep(&line, " "), architecture) == 0 && line) {
            const char *path = entries_path(a, apk_folder_of(a, place), architecture, line);
            ret->list[ret->count++] = (struct suite_part){ .index = place, .path = path };
            return;
        }
}

/* If a version was uploaded both for one architecture and for all, the former comes first and is listed. */
void apk_root_read(struct arena *a, const char *root, const char *place, struct suite_parts *ret)
{
    const char *architecture = path_file_name(place);

    part_add(a, root, place, architecture, ret);
    if (strcmp(architecture, APK_NOARCH) != 0)
        part_add(a, root, place, APK_NOARCH, ret);
}

const struct suite_kind apk_suite = {
    .has_pem_keys = true,
    .place = release_place,
    .path = entries_path,
    .render = root_render,
};
