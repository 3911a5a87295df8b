/* SPDX-License-Identifier: Apache-2.0 */
/* The paths inside a repository at which Nexus and Artifactory differ from us. Lock files and scripts hold
 * such paths. This file only rewrites them: the format checks the result like any other path. */
#include <ctype.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/stand_in/stand_in.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/registry/document.h"

enum { VERSIONS_MOST = 10000 }; /* of one package, among which a file is looked for */

static bool is_read(const struct http_request *req)
{
    return req->method & (HTTP_M_GET | HTTP_M_HEAD);
}

static unsigned segment_count(const char *path)
{
    unsigned count = 1;

    for (; *path; path++)
        count += *path == '/';
    return count;
}

/* --- formats whose paths follow from the old ones --- */

/* "packages/PROJECT/VERSION/FILE" of Nexus, or "packages/[packages/]ab/cd/HASH/FILE" of a remote repository
 * in Artifactory. There the file's name must tell: NAME-VERSION-TAGS.whl, or NAME-VERSION.tar.gz. */
static const char *pypi_path(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const char *rest = after_start(path, "packages/");
    const char *(*normal)(struct arena *, const char *) = format_rules(repo->type)->package_key;

    if (!rest || segment_count(rest) < 3)
        return path;
    if (segment_count(rest) == 3) {
        size_t length = strcspn(rest, "/");
        return arena_printf(a, "%s%s", normal(a, arena_strndup(a, rest, length)), rest + length);
    }
    const char *file = path_file_name(rest);
    char *name = arena_strdup(a, file), *end = strstr(name, ".tar.");
    char *version = strstr(name, ".whl") ? strchr(name, '-') : strrchr(name, '-');
    if (!version)
        return path;
    *version++ = '\0';
    if (strchr(version, '-'))
        end = strchr(version, '-');
    else if (!end)
        end = strrchr(version, '.');
    if (end)
        *end = '\0';
    return arena_printf(a, "%s/%s/%s", normal(a, name), version, file);
}

static const char *nuget_path(struct http_request *req, const struct repo *repo, const char *path)
{
    static const char *const contents[] = { "v3/content/0/", "v3/content/", "flatcontainer/" };
    struct arena *a = &req->arena;
    const char *rest;

    for (size_t i = 0; i < sizeof contents / sizeof *contents; i++)
        if ((rest = after_start(path, contents[i])))
            return arena_printf(a, "content/%s", rest);
    if (!*path && is_read(req) && strstr(req->base, "/api/nuget/v3/"))
        return "index.json";
    rest = after_start(path, "Download/") ? path + strlen("Download/") : path;
    const char *version = path_file_name(rest);
    if (segment_count(rest) != 2 || !isdigit((unsigned char)*version))
        return path;
    if (!is_read(req))
        return arena_printf(a, "package/%s", rest);
    int id_length = (int)(version - 1 - rest);
    return arena_printf(a, "content/%s/%.*s.%s.nupkg", rest, id_length, rest, version);
}

/* Nexus has the index at the root of the repository: "1/a", "3/a/abc", "se/rd/serde". */
static const char *cargo_path(struct http_request *req, const struct repo *repo, const char *path)
{
    size_t first = strcspn(path, "/");

    if (after_start(path, "crates/"))
        return arena_printf(&req->arena, "api/v1/%s", path);
    if (after_start(path, "v1/crates/"))
        return arena_printf(&req->arena, "api/%s", path);
    if (is_read(req) && (strcmp(path, "config.json") == 0 || (path[first] && first <= 2)))
        return arena_printf(&req->arena, "index/%s", path);
    return path;
}

/* --- formats whose files the other systems keep in any folder --- */

static bool is_stored(struct http_request *req, const struct repo *repo, const char *path)
{
    struct artifact_row row;

    return !artifact_get(worker_of(req)->reader, &req->arena, repo->id, path, &row) && !row.hidden;
}

/* Looks for PACKAGE/VERSION/FILE in one hosted repository. Names of files lack the epoch of a version, so the
 * folder's name only has to end with `version`. */
static const char *member_find(struct http_request *req, const struct repo *member, const char *package,
                               const char *version, const char *file)
{
    struct arena *a = &req->arena;
    const char *path = arena_printf(a, "%s/%s/%s", package, version, file);
    struct registry_entry *folders;
    unsigned count;
    bool more;

    if (is_stored(req, member, path))
        return path;
    if (registry_list(worker_of(req)->registry, a, member, package, NULL, VERSIONS_MOST, &folders, &count,
                      &more))
        return NULL;
    for (unsigned i = 0; i < count; i++)
        if (text_has_suffix(folders[i].name, version) &&
            is_stored(req, member, path = arena_printf(a, "%s/%s/%s", package, folders[i].name, file)))
            return path;
    return NULL;
}

/* Proxies keep the paths of their upstream, so `path` stays unless a hosted repository has the file. */
static const char *hosted_find(struct http_request *req, const struct repo *repo, const char *path,
                               const char *package, const char *version, const char *file)
{
    const char *found = NULL;

    for (const struct repo **m = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_LOCAL);
         *m && !found; m++)
        found = member_find(req, *m, package, version, file);
    return found ? found : path;
}

/* NAME_VERSION_ARCHITECTURE.deb. Nexus writes the epoch into the name. */
static const char *deb_path(struct http_request *req, const struct repo *repo, const char *path)
{
    char *rest = arena_strdup(&req->arena, path_file_name(path));
    const char *package = strsep(&rest, "_"), *version = strsep(&rest, "_");

    if (!rest || !text_has_suffix(rest, "deb"))
        return path;
    if (strchr(version, ':'))
        version = strchr(version, ':') + 1;
    return hosted_find(req, repo, path, package, version,
                       arena_printf(&req->arena, "%s_%s_%s", package, version, rest));
}

/* NAME-VERSION-RELEASE.ARCHITECTURE.rpm */
static const char *rpm_path(struct http_request *req, const struct repo *repo, const char *path)
{
    char *name = text_without_suffix(&req->arena, path_file_name(path), ".rpm");
    char *architecture = name ? strrchr(name, '.') : NULL;

    if (!architecture)
        return path;
    *architecture = '\0';
    char *release = strrchr(name, '-'),
         *version = release ? memrchr(name, '-', (size_t)(release - name)) : NULL;
    if (!version)
        return path;
    *version++ = '\0';
    return hosted_find(req, repo, path, name, version, path_file_name(path));
}

/* --- all formats --- */

static const struct layout {
    const char *format;
    const char *(*translate)(struct http_request *req, const struct repo *repo, const char *path);
    bool has_other_urls; /* the format's protocol does not download files by their stored paths */
} layouts[] = {
    { "cargo", cargo_path, true }, { "conan", NULL, true }, { "conda", NULL, true },
    { "deb", deb_path, false },    { "gem", NULL, true },   { "hexpm", NULL, true },
    { "nuget", nuget_path, true }, { "pakx", NULL, true },  { "pypi", pypi_path, false },
    { "rpm", rpm_path, false },
};

static const struct layout *layout_of(const struct repo *repo)
{
    static const struct layout same;

    for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++)
        if (strcmp(layouts[i].format, repo->format) == 0)
            return &layouts[i];
    return &same;
}

const char *layout_translate(struct http_request *req, const struct repo *repo, const char *path)
{
    const struct layout *layout = layout_of(repo);

    return layout->translate ? layout->translate(req, repo, path) : path;
}

/* The repository, or the member of a group, that has a file at `path`; or NULL. */
static const struct repo *holder_of(struct http_request *req, const struct repo *repo, const char *path)
{
    for (const struct repo **m = registry_members(worker_of(req)->registry, &req->arena, repo, REPO_GROUP);
         *m; m++)
        if (is_stored(req, *m, path))
            return *m;
    return NULL;
}

static void stored_send(struct http_request *req, const struct repo *repo, const struct repo *holder,
                        const char *path)
{
    struct registry *registry = worker_of(req)->registry;
    struct why why;

    if (!artifacts_repo_named(req, repo->name, REPO_READ))
        return;
    if (registry_allowed(registry, holder, path, &why))
        reply_fail(req, ERR_FORBIDDEN, &why);
    else if (!registry_get(req, holder, path, reply_fail))
        artifacts_missing(req, path);
}

void layout_serve(struct http_request *req, const struct repo *repo, const char *path)
{
    bool by_stored_path = is_read(req) && layout_of(repo)->has_other_urls;
    const struct repo *holder = by_stored_path ? holder_of(req, repo, path) : NULL;

    if (holder)
        stored_send(req, repo, holder, path);
    else
        format_serve(req, format_find(repo->format), repo,
                     req->method == HTTP_M_PUT ? path : layout_translate(req, repo, path));
}
