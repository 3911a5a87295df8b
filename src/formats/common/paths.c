/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers for the layouts of paths that several formats share (clients.h). The identify_ functions derive a
 * file's package and version from its path. foreign_find translates a path of Nexus or Artifactory, where a
 * package's file can be in any folder, into the path under which a hosted repository stores that file. */
#include "src/formats/common/clients.h"

#include <string.h>

#include "pantera/registry/document.h"
#include "pantera/registry/stage.h"

enum { VERSIONS_MAX = 10000 }; /* of one package, among which a file is looked for */

void identify_release(struct arena *a, const char *path, struct file_identity *ret)
{
    const char *file = strrchr(path, '/');
    const char *version = file ? memrchr(path, '/', (size_t)(file - path)) : NULL;

    if (!version || *path == '.')
        return;
    ret->package = arena_strndup(a, path, (size_t)(version - path));
    ret->version = arena_strndup(a, version + 1, (size_t)(file - version - 1));
}

const char *variant_single(struct arena *a, const char *path)
{
    return "";
}

void identify_stem(struct arena *a, const char *stem, unsigned dashes, struct file_identity *ret)
{
    const char *dash = stem ? stem + strlen(stem) : NULL;

    for (unsigned i = 0; dash && i < dashes; i++)
        dash = memrchr(stem, '-', (size_t)(dash - stem));
    if (!dash)
        return;
    ret->package = arena_strndup(a, stem, (size_t)(dash - stem));
    ret->version = dash + 1;
}

void identify_by_folders(struct arena *a, const char *path, struct file_identity *ret)
{
    struct file_identity folders = { 0 };

    identify_release(a, path, &folders);
    if (!ret->package || !folders.package || strcmp(path_file_name(folders.package), ret->package) != 0 ||
        !strstr(folders.version, ret->version))
        return;
    ret->name = ret->package;
    ret->reference = ret->version;
    ret->package = folders.package;
    ret->version = folders.version;
}

static const char *path_if_stored(struct http_request *req, const struct repo *member, const char *package,
                                  const char *version, const char *file)
{
    const char *path = arena_printf(&req->arena, "%s/%s/%s", package, version, file);
    struct registry_stat stat;

    return registry_stat(worker_of(req)->registry, &req->arena, member, path, &stat) ? NULL : path;
}

/* Tries the folder `version`, and then those that have an epoch before it. NULL: there is no such file. */
static const char *member_find(struct http_request *req, const struct repo *member, const char *package,
                               const char *version, const char *file)
{
    const char *path = path_if_stored(req, member, package, version, file);
    struct registry_entry *folders;
    unsigned count;
    bool more;

    if (path || registry_list(worker_of(req)->registry, &req->arena, member, package, NULL, VERSIONS_MAX,
                              &folders, &count, &more))
        return path;
    for (unsigned i = 0; i < count && !path; i++)
        if (text_has_suffix(folders[i].name, version))
            path = path_if_stored(req, member, package, folders[i].name, file);
    return path;
}

const char *foreign_find(struct http_request *req, const struct repo *repo, const char *path,
                         const char *package, const char *version, const char *file)
{
    const char *found = NULL;

    for (const struct repo **m = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_LOCAL);
         *m && !found; m++)
        found = member_find(req, *m, package, version, file);
    return found ? found : path;
}
