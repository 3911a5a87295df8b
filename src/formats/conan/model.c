/* SPDX-License-Identifier: Apache-2.0 */
/* How conan repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/conan/conan.h"

enum { RECIPE_WORDS = 4 }; /* NAME/VERSION/USER/CHANNEL */

/* A lost search.json has the settings of a revision's binary packages, and is rebuilt from their files. Any
 * other lost file is a list of releases. */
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
    /* REVISION, "export" or "package", and then FILE, or ID and the binary package's REVISION. */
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

enum { REVISION_SEGMENTS = 5, EXPORT_SEGMENTS = 6, BINARY_SEGMENTS = 8 };

/* The rest of a path after its first `count` folders; NULL: it has fewer. */
static const char *after_folders(const char *path, unsigned count)
{
    for (unsigned i = 0; path && i < count; i++) {
        path = strchr(path, '/');
        path = path ? path + 1 : NULL;
    }
    return path;
}

/* Binary packages count for their recipe revision and go with it. While
 * the revision stays, so does the newest revision of each of its binary packages.
 *
 *     NAME/VERSION/USER/CHANNEL/REVISION/export/FILE
 *     NAME/VERSION/USER/CHANNEL/REVISION/package/ID/REVISION/FILE */
void identify_conan(struct arena *a, const char *path, struct file_identity *ret)
{
    const char *rest = after_folders(path, REVISION_SEGMENTS);

    if (!rest || *path == '.')
        return;
    const char *version = after_folders(path, 1), *revision = after_folders(path, RECIPE_WORDS);
    ret->package = arena_strndup(a, path, (size_t)(revision - path - 1));
    ret->version = arena_strndup(a, revision, strcspn(revision, "/"));
    ret->name = arena_strndup(a, path, strcspn(path, "/"));
    ret->reference = arena_strndup(a, version, strcspn(version, "/"));
    int length = (int)(rest - path);
    bool binary = strncmp(rest, "package/", strlen("package/")) == 0;
    const char *file = after_folders(path, binary ? BINARY_SEGMENTS : EXPORT_SEGMENTS);
    if (file) {
        ret->release_prefix = arena_strndup(a, path, (size_t)(file - path));
        ret->completed_by = arena_printf(a, "%sconanmanifest.txt", ret->release_prefix);
    }
    if (strcmp(rest, "export/conanmanifest.txt") == 0) {
        ret->derived = arena_printf(a, "%.*spackage", length, path);
    } else if (binary) {
        ret->alias = "the newest revision of a binary package can be deleted only by deleting its recipe";
        ret->alias_needs = arena_printf(a, "%.*sexport/conanmanifest.txt", length, path);
    }
}

const char *variant_conan(struct arena *a, const char *path)
{
    /* A manifest has the time of its export, and metadata can be added to a revision later. */
    if (strcmp(path_file_name(path), "conanmanifest.txt") == 0 || strstr(path, "/metadata/"))
        return NULL;
    return path;
}

/* A conaninfo.txt is also recorded in the search.json of its recipe's revision (lists.c). */
static const char *side_document(struct arena *a, const char *path)
{
    struct file_identity file = { 0 };

    identify_conan(a, path, &file);
    if (!file.package || strcmp(path_file_name(path), "conaninfo.txt") != 0)
        return NULL;
    return conan_packages_path(a, file.package, file.version);
}

const struct package_model conan_model = { RELEASE_LIST, .side_document = side_document, .plan = plan,
                                           .uploads = uploads };
