/* SPDX-License-Identifier: Apache-2.0 */
/* The table of foreign.def, and the search for a file by its name. */
#include "src/formats/common/foreign/foreign.h"

#include <string.h>

#include "pantera/registry/document.h"
#include "pantera/registry/stage.h"

enum { VERSIONS_MOST = 10000 }; /* of one package, among which a file is looked for */

static const struct foreign_format rows[] = {
#define PARAMETER(name, member)                                                                              \
    {                                                                                                        \
        name, offsetof(struct foreign_names, member)                                                         \
    }
#define FOREIGN(name, in_nexus, in_artifactory, ...)                                                         \
    { .format = #name, .nexus = in_nexus, .artifactory = in_artifactory, __VA_ARGS__ },
#include "src/formats/common/foreign/foreign.def"
#undef FOREIGN
};
enum { ROWS = sizeof rows / sizeof *rows };

const struct foreign_format *format_foreign_at(size_t i)
{
    return i < ROWS ? &rows[i] : NULL;
}

const struct foreign_format *format_foreign(const char *format)
{
    static const struct foreign_format unknown_there;

    for (size_t i = 0; i < ROWS; i++)
        if (strcmp(rows[i].format, format) == 0)
            return &rows[i];
    return &unknown_there;
}

static const char *path_if_stored(struct http_request *req, const struct repo *member, const char *package,
                                  const char *version, const char *file)
{
    const char *path = arena_printf(&req->arena, "%s/%s/%s", package, version, file);
    struct registry_stat stat;

    return registry_stat(worker_of(req)->registry, &req->arena, member, path, &stat) ? NULL : path;
}

static const char *member_find(struct http_request *req, const struct repo *member, const char *package,
                               const char *version, const char *file)
{
    const char *path = path_if_stored(req, member, package, version, file);
    struct registry_entry *folders;
    unsigned count;
    bool more;

    if (path || registry_list(worker_of(req)->registry, &req->arena, member, package, NULL, VERSIONS_MOST,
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
