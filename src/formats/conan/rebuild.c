/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/conan/conan.h"

enum { RECIPE_WORDS = 4 }; /* NAME/VERSION/USER/CHANNEL */

/* The settings of a revision's binary packages are in a document of their own. */
static bool plan(struct rebuild *r)
{
    const char *revision = rebuild_between(r, ".packages/", "/search.json");

    if (!revision)
        return rebuild_plan_releases(r);
    r->plan = (struct rebuild_plan){ revision, { arena_printf(&r->arena, "%s/package", revision) }, NULL };
    return true;
}

/* Turns RECIPE/REVISION/export/FILE and RECIPE/REVISION/package/ID/REVISION/FILE into the URLs of their
 * uploads. Only two files of a revision change a document. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    struct arena *a = &r->arena;
    char *rest = arena_strdup(a, upload->path);
    const char *file = path_file_name(upload->path), *word[RECIPE_WORDS + 4] = { 0 };
    bool is_search = text_has_suffix(r->lost.path, "/search.json");

    for (unsigned i = 0; i < sizeof word / sizeof *word && rest; i++)
        word[i] = strsep(&rest, "/");
    if (strcmp(file, is_search ? "conaninfo.txt" : "conanmanifest.txt") != 0 || !word[RECIPE_WORDS + 2])
        return;
    const char *const *below = word + RECIPE_WORDS;
    const char *recipe =
        arena_printf(a, "v2/conans/%s/%s/%s/%s/revisions/%s", word[0], word[1], word[2], word[3], below[0]);
    if (strcmp(below[1], "export") == 0 && !below[3])
        upload->path = arena_printf(a, "%s/files/%s", recipe, file);
    else if (strcmp(below[1], "package") == 0 && rest && strcmp(rest, file) == 0)
        upload->path =
            arena_printf(a, "%s/packages/%s/revisions/%s/files/%s", recipe, below[2], below[3], file);
    else
        return;
    upload->kind = is_search ? &conan_info_publish : &conan_manifest_publish;
    rebuild_add(r, upload);
}

const struct rebuild_kind conan_rebuild = { .plan = plan, .uploads = uploads };
