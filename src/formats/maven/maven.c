/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/maven.c: methods, permissions, errors and settings of repositories in the Maven
 * 2 layout, which Gradle, sbt, Ivy and others use too. */
#include "src/formats/maven/maven.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/reach.h"
#include "pantera/reply.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/listing.h"
#include "src/formats/common/verbs.h"
#include "src/formats/maven/version.h"

/* --- configuration --- */

static const struct repo_field maven_fields[] = {
    { "redeploy", FIELD_WORD, IN_LOCAL, .since = V0_1, .standard = "deny", .words = "allow deny",
      .help = "Whether other bytes may replace a file of a release" },
    { "checksums", FIELD_WORD, IN_LOCAL, .since = V0_1, .standard = "strict", .words = "strict lenient",
      .help = "Whether a wrong checksum of a client is refused" },
    { "snapshots", FIELD_SWITCH, IN_LOCAL, .since = V0_1, .standard = "true", .help = "Accept snapshots" },
    { "releases", FIELD_SWITCH, IN_LOCAL, .since = V0_1, .standard = "true", .help = "Accept releases" },
    { "accept_files", FIELD_OBJECT, IN_PROXY, .since = V0_2 }, /* earlier than in other formats */
    { "advisories.refuse_from", FIELD_WORD, IN_LOCAL, .since = V0_5, .standard = "never",
      .words = "never low medium high critical",
      .help = "Refuse promotions that contain a finding of this severity or a higher one" },
    { "advisories.refuse_unknown", FIELD_SWITCH, IN_LOCAL, .since = V0_5, .standard = "false",
      .help = "Refuse promotions that contain a finding without a severity" },
    { "advisories.only_fixed", FIELD_SWITCH, IN_LOCAL, .since = V0_5, .standard = "false",
      .help = "Refuse a promotion only for findings that have a fix" },
    { "advisories.refuse_unknown_contents", FIELD_SWITCH, IN_LOCAL, .since = V0_5, .standard = "false",
      .help = "Refuse promotions that have neither an SBOM nor a scan" },
    { 0 },
};

/* --- requests --- */

static void maven_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct maven_path p;
    size_t n = strlen(path);

    if (n == 0 || path[n - 1] == '/') {
        format_folder_get(req, repo, path);
        return;
    }
    maven_path_parse(&req->arena, path, &p);
    if (!reach_admits(req, p.checksum ? p.file : path, NULL, reply_fail))
        return;
    reach_lift(req); /* checksums and metadata are made from other files */
    if (p.kind == MAVEN_METADATA)
        maven_document_get(req, repo, &p);
    else if (p.checksum)
        maven_checksum_get(req, repo, path, &p);
    else if (repository_kind(repo) != REPO_LOCAL)
        maven_elsewhere_get(req, repo, &p);
    else if (!registry_get(req, repo, path, reply_fail) && !format_listing(req, repo, path))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* Deletes a file or, if the path ends in a slash, a folder. Metadata is computed, so it needs no
 * change. */
static void maven_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    struct maven_path p;
    size_t n = strlen(path);

    maven_path_parse(&req->arena, path, &p);
    if (n == 0)
        reply_fail_text(req, ERR_BAD_REQUEST, "the whole repository can't be deleted this way");
    else if (path[n - 1] == '/')
        registry_delete_tree(req, repo, arena_strndup(&req->arena, path, n - 1), reply_changed);
    else if (p.kind == MAVEN_METADATA)
        reply_fail_text(req, ERR_CONFLICT, "maven-metadata.xml is made by the server from what is there");
    else
        registry_delete(req, repo, path, reply_changed);
}

static void maven_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct maven_path p;

    maven_path_parse(&req->arena, path, &p);
    /* The plugins of a group share its metadata, so the upload checks each entry. Checksums of it are not
     * stored. */
    if (p.kind == MAVEN_METADATA && !maven_version_is_snapshot(path_file_name(p.folder)) &&
        reach_shows_folder(req->reach, worker_of(req), repo, p.folder))
        reach_lift(req);
    if (reach_admits(req, p.checksum ? p.file : path, NULL, reply_fail)) /* before the body arrives */
        package_publish(req, repo, path, maven_publish(&p));
}

static enum err maven_importable(const struct repo *repo, const char *path, struct why *why)
{
    struct maven_path p;
    struct arena a;

    arena_init(&a);
    maven_path_parse(&a, path, &p);
    enum err e = *path == '.' ? fail(why, ERR_BAD_REQUEST, "'%.200s' can't be imported", path)
                              : maven_judge(json_object_get(repo->config, "repo"), repo->name, path, &p, why);
    arena_release(&a);
    return e == ERR_CONFLICT ? ERR_BAD_REQUEST : e;
}

static void maven_import(struct imported *m)
{
    struct maven_path p;

    maven_path_parse(&m->arena, m->path, &p);
    package_import(m, maven_publish(&p));
}

static void maven_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, maven_get },
        { HTTP_M_PUT, REPO_WRITE, maven_put },
        { HTTP_M_DELETE, REPO_DELETE, maven_delete },
        { 0 },
    };

    if (*path == '.') /* our own documents */
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
    else
        format_dispatch(req, repo, path, verbs, reply_fail);
}

/* People write group:artifact and group.artifact. */
static const char *maven_package_key(struct arena *a, const char *package)
{
    char *key = arena_strdup(a, package);

    for (char *at = key; (at = strchr(at, ':'));)
        *at = '.';
    return key;
}

/* A pattern without a slash has coordinates: "com.acme:lib" and "com.acme.*" stand for all that is below
 * their folders. */
static const char *maven_pattern(struct arena *a, const char *pattern)
{
    size_t group = strcspn(pattern, ":");

    if (strchr(pattern, '/') || strcmp(pattern, "**") == 0)
        return pattern;
    const char *folder = maven_slashes(a, arena_strndup(a, pattern, group));
    return pattern[group] ? arena_printf(a, "%s/%s/**", folder, pattern + group + 1)
                          : arena_printf(a, "%s/**", folder);
}

static int any_version_compare(const char *left, const char *right)
{
    struct arena a;

    arena_init(&a);
    int order = maven_version_compare(maven_version_parse(&a, left), maven_version_parse(&a, right));
    arena_release(&a);
    return order;
}

/* mvn shows only the reason phrase of an error. */
#define MAVEN_LAYOUT                                                                                         \
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP, .error = reply_error_reason, .handle = maven_handle, \
    .fields = maven_fields, .importable = maven_importable, .import = maven_import,                          \
    .import_digests = MAVEN_DIGESTS, .rules.is_its_files = true, .rules.family = "maven",                    \
    .rules.package_key = maven_package_key, .rules.version_compare = any_version_compare,                    \
    .rules.pattern_subject = PATTERNS_NAME_PATHS, .rules.pattern_key = maven_pattern,                        \
    .rules.notation = &maven_notation, .rules.identify = identify_maven,                                     \
    .rules.descriptor_is_package = maven_descriptor_is_package, .rules.model = &maven_model,                 \
    .rules.has_namesakes = true, .rules.variant = variant_maven, .rules.validate = maven_validate,           \
    .copy = maven_copy

const struct format maven_format = {
    .name = "maven", .since = V0_1, .clients = &maven_clients, MAVEN_LAYOUT
};
/* The name that Gradle's users expect. */
const struct format gradle_format = {
    .name = "gradle", .since = V0_1, .clients = &gradle_clients, MAVEN_LAYOUT
};
