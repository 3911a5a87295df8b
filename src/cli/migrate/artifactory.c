/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the repositories and the content of Artifactory. Its free editions refuse most of the configuration,
 * so only the list of repositories and the files are required.
 *
 * artifactory_plan translates each repository, and artifactory_access.c the accounts. Files are listed by one
 * AQL query, or folder by folder if the server refuses that. `old` is a repository's configuration there, or
 * NULL if it cannot be read. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

/* Fields of a repository that this file translates, or lists with a reason of their own. */
#define TRANSLATED                                                                                           \
    "key rclass packageType description includesPattern excludesPattern blackedOut offline handleReleases "  \
    "handleSnapshots maxUniqueSnapshots maxUniqueTags yumRootDepth url pyPIRegistryUrl "                     \
    "pyPIRepositorySuffix v3FeedUrl composerRegistryUrl username password retrievalCachePeriodSecs "         \
    "missedRetrievalCachePeriodSecs repositories defaultDeploymentRepo "
/* Fields without which clients get the same packages, some only with their usual value. */
#define HARMLESS                                                                                             \
    "notes environments propertySets repoLayoutRef=*-default *hecksumPolicyType "                            \
    "suppressPomConsistencyChecks snapshotVersionBehavior=unique dockerApiVersion=V2 blockPushingSchema1 "   \
    "calculateYumMetadata enableFileListsIndexing optionalIndexCompressionFormats storeArtifactsLocally "    \
    "socketTimeoutMillis assumedOfflinePeriodSecs metadataRetrievalTimeoutSecs "                             \
    "virtualRetrievalCachePeriodSecs enableTokenAuthentication enable*Support blockMismatchingMimeTypes "    \
    "feedContextPath downloadContextPath"

/* --- repositories --- */

static bool has_patterns(const json_t *old)
{
    const char *includes = json_get_text(old, "includesPattern");

    return *json_get_text(old, "excludesPattern") ||
           (*includes && strcmp(includes, "**/*") != 0 && strcmp(includes, "**") != 0);
}

/* Why a copy of the repository would serve more than the original does. NULL: it would not. */
static const char *restriction_of(const json_t *old, enum entry_kind kind)
{
    if (!old && kind == ENTRY_GROUP)
        return "this edition or user cannot read its members";
    if (json_is_true(json_object_get(old, "blackedOut")))
        return "it is blacked out, so Artifactory does not serve its files";
    if (kind != ENTRY_HOSTED && has_patterns(old))
        return "without its include and exclude patterns it would serve more names; create it by hand, in a "
               "group "
               "with deny_upstream";
    return NULL;
}

static void hosted_plan(struct migration *m, const char *from, const json_t *old, json_t *config)
{
    const json_t *entry = plan_entry(m, from);

    json_object_set_new(config, "write_policy", json_string("allow"));
    if (entry_is(entry, "maven") || entry_is(entry, "gradle"))
        json_object_update_new(config,
                               json_pack("{s:b, s:b}", "releases",
                                         !json_is_false(json_object_get(old, "handleReleases")), "snapshots",
                                         !json_is_false(json_object_get(old, "handleSnapshots"))));
    if (entry_is(entry, "rpm") && json_integer_value(json_object_get(old, "yumRootDepth")))
        json_object_set(config, "depth", json_object_get(old, "yumRootDepth"));
    if (json_integer_value(json_object_get(old, "maxUniqueSnapshots")) ||
        json_integer_value(json_object_get(old, "maxUniqueTags")))
        plan_leave(m, "clean-up of repository", from,
                   "its limit of snapshots or tags; write a retention rule by hand");
    if (has_patterns(old))
        plan_leave(m, "patterns of repository", from,
                   "a repository here takes every path; limit its roles instead");
}

/* In some formats `url` is only the host of the files. */
static const char *upstream_of(struct arena *a, const json_t *entry, const json_t *old)
{
    static const char *const indexes[][2] = { { "pypi", "pyPIRegistryUrl" },
                                              { "nuget", "v3FeedUrl" },
                                              { "php", "composerRegistryUrl" } };
    const char *url = json_get_text(old, "url"), *folder = json_get_text(old, "pyPIRepositorySuffix");

    for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++)
        if (entry_is(entry, indexes[i][0]) && *json_get_text(old, indexes[i][1]))
            url = json_get_text(old, indexes[i][1]);
    if (entry_is(entry, "pypi"))
        return pypi_index_url(a, url, *folder ? folder : "simple");
    return plan_index_url(a, entry, url);
}

static enum entry_kind entry_kind_of(const char *type)
{
    if (strcasecmp(type, "virtual") == 0)
        return ENTRY_GROUP;
    return strcasecmp(type, "remote") == 0 ? ENTRY_PROXY : ENTRY_HOSTED;
}

static void repository_plan(struct migration *m, const json_t *listed)
{
    struct arena *a = &m->cli->arena;
    const char *from = json_get_text(listed, "key"), *type = json_get_text(listed, "type");
    enum entry_kind kind = entry_kind_of(type);

    const json_t *old =
        old_try(m, a, arena_printf(a, "/api/repositories/%s", percent_encode(a, from, false)));
    if (restriction_of(old, kind) && entry_chosen(m, from)) {
        plan_leave(m, "repository", from, "%s", restriction_of(old, kind));
        return;
    }
    json_t *config = plan_repository(m, from, json_get_text(listed, "packageType"), kind);
    if (!config)
        return;
    if (!old)
        plan_leave(m, "settings of repository", from,
                   "this edition or user cannot read them; it gets our defaults");
    plan_fields(m, "repository", from, old, TRANSLATED HARMLESS);
    if (*json_get_text(old, "description"))
        json_object_set(config, "description", json_object_get(old, "description"));
    if (kind == ENTRY_PROXY && (json_is_false(json_object_get(old, "handleReleases")) ||
                                json_is_false(json_object_get(old, "handleSnapshots"))))
        plan_leave(m, "version policy of repository", from, "the proxy here fetches releases and snapshots");
    if (kind == ENTRY_PROXY && json_is_true(json_object_get(old, "offline")))
        plan_offline(m, from);
    if (kind == ENTRY_HOSTED)
        hosted_plan(m, from, old, config);
    else if (kind == ENTRY_PROXY)
        plan_upstream(m, from, upstream_of(a, plan_entry(m, from), old ? old : listed),
                      *json_get_text(old, "username") != '\0',
                      json_integer_value(json_object_get(old, "retrievalCachePeriodSecs")),
                      json_integer_value(json_object_get(old, "missedRetrievalCachePeriodSecs")));
    else
        json_object_update_new(config,
                               json_pack("{s:O?, s:s}", "members", json_object_get(old, "repositories"),
                                         "upload_to", json_get_text(old, "defaultDeploymentRepo")));
}

static bool artifactory_plan(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    const json_t *listed;
    size_t i;

    if (!text_has_suffix(m->url, "/artifactory") && !old_try(m, a, "/api/repositories"))
        m->url = arena_printf(a, "%s/artifactory", m->url);
    const json_t *all = old_get(m, a, "/api/repositories");
    json_array_foreach (all, i, listed)
        repository_plan(m, listed);
    plan_groups_finish(m);
    if (all)
        artifactory_access_plan(m);
    return all != NULL;
}

/* --- files, by one query --- */

/* [{key, value}] as {KEY: [VALUES]}. */
static json_t *properties_of(const json_t *pairs)
{
    json_t *properties = json_object(), *pair;
    size_t i;

    json_array_foreach (pairs, i, pair) {
        const char *key = json_get_text(pair, "key");
        if (!json_object_get(properties, key))
            json_object_set_new(properties, key, json_array());
        json_array_append_new(json_object_get(properties, key), json_string(json_get_text(pair, "value")));
    }
    return properties;
}

static json_t *queried_file(const json_t *result)
{
    const char *folder = json_get_text(result, "path"), *name = json_get_text(result, "name");

    return json_pack("{s:o, s:I, s:s, s:s, s:I, s:s, s:o}", "path",
                     strcmp(folder, ".") == 0 ? json_string(name) : json_sprintf("%s/%s", folder, name),
                     "size", json_integer_value(json_object_get(result, "size")), "sha256",
                     json_get_text(result, "sha256"), "sha1", json_get_text(result, "actual_sha1"), "created",
                     (json_int_t)rfc3339_ms(json_get_text(result, "modified")), "owner",
                     json_get_text(result, "modified_by"), "properties",
                     properties_of(json_object_get(result, "properties")));
}

/* False: the server refused the query or cut its answer. */
static bool files_query(struct migration *m, const char *from, json_t *files)
{
    struct arena a;
    size_t i;

    arena_init(&a);
    const char *query =
        arena_printf(&a,
                     "items.find(%s).include(\"repo\",\"path\",\"name\",\"size\",\"modified\","
                     "\"modified_by\",\"sha256\",\"actual_sha1\",\"property\")",
                     json_text(&a, json_pack("{s:s, s:s}", "repo", from, "type", "file")));
    struct answer r = ask(m->cli, &a,
                          (struct question){ .method = "POST",
                                             .url = arena_printf(&a, "%s/api/search/aql", m->url),
                                             .authorization = m->authorization,
                                             .header = "Content-Type: text/plain",
                                             .body = query,
                                             .body_size = strlen(query) });
    const json_t *body = answer_json(&a, &r), *results = json_object_get(body, "results"), *result;
    bool complete =
        json_is_array(results) && !json_object_get(json_object_get(body, "range"), "notification");
    json_array_foreach (results, i, result)
        if (complete)
            json_array_append_new(files, queried_file(result));
    arena_release(&a);
    return complete;
}

/* --- files, one by one --- */

/* Adds a file to `files`, or the children of a folder to `paths`. */
static bool item_read(struct migration *m, struct arena *a, const char *from, const char *path, json_t *paths,
                      json_t *files)
{
    const char *url =
        arena_printf(a, "/api/storage/%s%s", percent_encode(a, from, false), percent_encode(a, path, true));
    const json_t *item = old_get(m, a, url), *checksums = json_object_get(item, "checksums"), *child;
    const json_t *size = json_object_get(item, "size");
    size_t i;

    json_array_foreach (json_object_get(item, "children"), i, child)
        if (json_get_text(child, "uri")[0] == '/')
            json_array_append_new(paths, json_sprintf("%s%s", path, json_get_text(child, "uri")));
    if (checksums && *path)
        json_array_append_new(
            files,
            json_pack("{s:s, s:I, s:s, s:s, s:I, s:s, s:O*}", "path", path + 1, "size",
                      json_is_string(size) ? (json_int_t)strtoll(json_string_value(size), NULL, 10)
                                           : json_integer_value(size),
                      "sha256", json_get_text(checksums, "sha256"), "sha1", json_get_text(checksums, "sha1"),
                      "created", (json_int_t)rfc3339_ms(json_get_text(item, "lastModified")), "owner",
                      json_get_text(item, "modifiedBy"), "properties",
                      json_object_get(old_try(m, a, arena_printf(a, "%s?properties", url)), "properties")));
    return item != NULL;
}

static json_t *artifactory_files(struct migration *m, struct arena *a, const json_t *entry)
{
    json_t *files = json_in(a, json_array()), *paths = json_in(a, json_pack("[s]", ""));
    const char *from = json_get_text(entry, "from");
    struct arena of_item;
    bool good = true;

    if (entry_kind(entry) == ENTRY_PROXY)
        from = arena_printf(a, "%s-cache", from);
    if (files_query(m, from, files))
        return files;
    arena_init(&of_item);
    for (size_t i = 0; good && i < json_array_size(paths); i++) {
        good = item_read(m, &of_item, from, json_string_value(json_array_get(paths, i)), paths, files);
        arena_release(&of_item);
    }
    return good ? files : NULL;
}

/* A manifest is the file IMAGE/REFERENCE/manifest.json, and an index is called list.manifest.json. */
static void manifest_date_note(struct migration *m, struct arena *a, const char *path, const json_t *file)
{
    if (!patterns_match("*/*/manifest.json */*/list.manifest.json", path, 0))
        return;
    const char *folder = arena_strndup(a, path, (size_t)(path_file_name(path) - 1 - path));
    const char *reference = path_file_name(folder);
    image_date_note(m->image_dates, arena_strndup(a, folder, (size_t)(reference - 1 - folder)), reference,
                    json_integer_value(json_object_get(file, "created")));
}

/* A manifest without a tag is in no list of the protocol, but in a folder IMAGE/sha256:HEX or
 * IMAGE/sha256__HEX. */
static json_t *artifactory_images(struct migration *m, struct arena *a, const json_t *entry)
{
    json_t *images = registry_catalog(m, a, entry), *files = images ? artifactory_files(m, a, entry) : NULL,
           *file;
    size_t i;

    json_array_foreach (files, i, file) {
        const char *path = text_replace(a, json_get_text(file, "path"), "/sha256__", "/sha256:"),
                   *end = strstr(path, "/sha256:");
        manifest_date_note(m, a, path, file);
        if (!end || !text_has_suffix(path, "manifest.json"))
            continue;
        const char *name = arena_strndup(a, path, (size_t)(end - path));
        if (!json_object_get(images, name) && !json_object_get(entry, "image_names"))
            json_object_set_new(images, name, json_array());
        json_array_append_new(json_object_get(images, name), json_stringn(end + 1, strcspn(end + 1, "/")));
    }
    return files ? images : NULL;
}

/* --- addresses --- */

static const char *files_url(struct migration *m, struct arena *a, const json_t *entry)
{
    return arena_printf(a, "%s/%s/", m->url, percent_encode(a, json_get_text(entry, "from"), false));
}

static const char *protocol_url(struct migration *m, struct arena *a, const json_t *entry)
{
    static const char *const with_api[] = { "docker", "npm", "pypi", "go" };

    for (size_t i = 0; i < sizeof with_api / sizeof *with_api; i++)
        if (entry_is(entry, with_api[i]))
            return arena_printf(a, "%s/api/%s/%s/%s", m->url, with_api[i],
                                percent_encode(a, json_get_text(entry, "from"), false),
                                entry_is(entry, "docker") ? "v2/" : "");
    return files_url(m, a, entry);
}

const struct old_server artifactory_server = {
    .kind = "artifactory",
    .password_path = "/api/repositories",
    .plan = artifactory_plan,
    .files = artifactory_files,
    .images = artifactory_images,
    .has_catalog = true,
    .files_url = files_url,
    .client_url = protocol_url,
};
