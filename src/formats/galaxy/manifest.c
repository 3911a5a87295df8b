/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an uploaded collection, and makes its entry for the index. `ansible-galaxy collection build` writes
 * two files into the archive: MANIFEST.json describes the collection and has the digest of FILES.json, which
 * lists the files that the client unpacks. */
#include <string.h>
#include <strings.h>

#include "pantera/archive.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/config/yaml.h"
#include "src/formats/galaxy/galaxy.h"

#define MANIFEST_BYTES_MAX MIB(1)
#define FILE_LIST_BYTES_MAX MIB(32)
#define RUNTIME_BYTES_MAX MIB(4)
#define BUILD_ADVICE "build the collection with `ansible-galaxy collection build`"

static enum err member_read(int fd, const char *path, struct buf *ret, struct why *why)
{
    return archive_find(fd, ARCHIVE_TAR, NULL, archive_is_exactly, (void *)path, ret, why);
}

static enum err manifest_read(struct upload *u, int fd, json_t **ret, struct why *why)
{
    const char *folder = "";
    struct buf text;

    buf_init(&text, MANIFEST_BYTES_MAX);
    enum err e = archive_manifest(fd, ARCHIVE_TAR, "MANIFEST.json", &u->arena, &text, &folder, why);
    if (e == ERR_NOT_FOUND || (e == OK && *folder))
        e = fail(why, ERR_BAD_REQUEST, "the archive has no MANIFEST.json in its root; " BUILD_ADVICE);
    if (e == OK) {
        *ret = json_in(&u->arena, json_read_foreign(text.data, text.length, 0, NULL));
        if (!json_is_object(json_object_get(*ret, "collection_info")))
            e = fail(why, ERR_BAD_REQUEST, "MANIFEST.json is not a JSON object with 'collection_info'");
    }
    buf_free(&text);
    return e;
}

/* The client can also take a dependency from Git or from a URL. Its version is then any Git reference. */
static bool is_address(const char *name)
{
    return strncmp(name, "git+", strlen("git+")) == 0 || strncmp(name, "git@", strlen("git@")) == 0 ||
           strncasecmp(name, "http://", strlen("http://")) == 0 ||
           strncasecmp(name, "https://", strlen("https://")) == 0;
}

/* If the client cannot read a dependency, it gives up instead of trying an older version. */
static enum err dependency_check(struct upload *u, const char *name, const json_t *range, struct why *why)
{
    const char *dot = strchr(name, '.');

    if (!json_is_string(range))
        return fail(why, ERR_BAD_REQUEST,
                    "the version range of the dependency '%.100s' must be a string, such as '>=1.2.0' or '*'",
                    name);
    if (u->imported || is_address(name)) /* An imported version can be in use with --no-deps. */
        return OK;
    if (!dot || !galaxy_package(&u->arena, arena_strndup(&u->arena, name, (size_t)(dot - name)), dot + 1))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.100s' is not a collection name; use NAMESPACE.NAME", name);
    if (!galaxy_range_valid(&u->arena, json_string_value(range)))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.100s' has an invalid version range; use one such as '>=1.2.0,<2.0.0' "
                    "or '*', without spaces",
                    name);
    return OK;
}

static enum err collection_check(struct upload *u, const json_t *info, struct why *why)
{
    const char *namespace = json_get_text(info, "namespace"), *name = json_get_text(info, "name");
    const char *version = json_get_text(info, "version"), *dependency;
    json_t *dependencies = json_object_get(info, "dependencies"), *range;

    u->package = galaxy_package(&u->arena, namespace, name);
    if (!u->package)
        return fail(
            why, ERR_BAD_REQUEST,
            "'%.64s.%.64s' is not a valid collection name; in each part, use up to %d letters, digits "
            "and '_', and do not start with a digit",
            namespace, name, GALAXY_NAME_MAX);
    if (!galaxy_version_valid(version))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid version; use one such as 1.2.3", version);
    if (!json_is_object(dependencies))
        return fail(why, ERR_BAD_REQUEST, "'dependencies' in MANIFEST.json must map names to version ranges");
    json_object_foreach (dependencies, dependency, range) {
        enum err e = dependency_check(u, dependency, range, why);
        if (e != OK)
            return e;
    }
    return OK;
}

/* The client cannot install a collection whose list of files is missing or has another digest. */
static enum err file_list_check(int fd, const json_t *manifest, struct why *why)
{
    const json_t *described = json_object_get(manifest, "file_manifest_file");
    const struct digest_values expected = digests_of_sha256(json_get_text(described, "chksum_sha256"));
    unsigned char digest[sizeof expected.sha256];
    struct buf text;

    buf_init(&text, FILE_LIST_BYTES_MAX);
    enum err e = member_read(fd, "FILES.json", &text, why);
    if (e == ERR_NOT_FOUND)
        e = fail(why, ERR_BAD_REQUEST, "the archive has no FILES.json; " BUILD_ADVICE);
    if (e == OK && expected.kinds) {
        sha256(text.data, text.length, digest);
        if (memcmp(digest, expected.sha256, sizeof digest) != 0)
            e = fail(why, ERR_BAD_REQUEST,
                     "FILES.json does not match its digest in MANIFEST.json; " BUILD_ADVICE);
    }
    buf_free(&text);
    return e;
}

/* The versions of ansible-core that the collection supports. NULL: it has no readable meta/runtime.yml. */
static const char *required_ansible(struct arena *a, int fd)
{
    json_t *runtime = NULL;
    struct buf text;
    struct why why;

    buf_init(&text, RUNTIME_BYTES_MAX);
    enum err e = member_read(fd, "meta/runtime.yml", &text, &why);
    if (e == OK && text.length && yaml_to_json(text.data, text.length, &runtime, &why) == OK)
        json_in(a, runtime);
    buf_free(&text);
    return json_string_at(runtime, "requires_ansible");
}

enum err galaxy_inspect(struct upload *u, int fd, struct why *why)
{
    const char *announced = upload_text(u, "sha256");
    struct arena *a = &u->arena;
    json_t *manifest = NULL;
    char digest[65], time[32];

    hex_encode(u->digests->sha256, sizeof u->digests->sha256, digest);
    if (announced && strcasecmp(announced, digest) != 0)
        return fail(why, ERR_BAD_REQUEST, "the archive does not match the upload's sha256; publish it again");
    enum err e = manifest_read(u, fd, &manifest, why);
    json_t *info = json_object_get(manifest, "collection_info");
    if (e == OK)
        e = collection_check(u, info, why);
    if (e == OK)
        e = file_list_check(fd, manifest, why);
    if (e != OK)
        return e;

    const char *version = json_get_text(info, "version"), *file = galaxy_archive_name(a, u->package, version);
    json_t *artifact =
        json_pack("{s:s, s:s, s:I}", "filename", file, "sha256", digest, "size", (json_int_t)u->file_size);
    clock_rfc3339(u->released_ms, time);
    u->release.version = version;
    u->release.summary = json_string_at(info, "description");
    u->release.entry =
        json_text(a, json_pack("{s:s, s:s, s:s, s:s?, s:o, s:O, s:[]}", "version", version, "created_at",
                               time, "updated_at", time, "requires_ansible", required_ansible(a, fd),
                               "artifact", artifact, "metadata", info, "signatures"));
    upload_name(u, file, "application/gzip");
    return OK;
}
