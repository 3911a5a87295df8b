/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/upload.c: uploads and imports of files, of their checksums, and of metadata. Only files
 * are stored as they are. Checksums are compared with the file. Metadata is computed (rows.c), except for the
 * plugins of a group, which are in no file.
 *
 * Some clients (Bazel) send a file and its checksums at once, in any order. A checksum that comes first is
 * stored under its own path until its file is complete. The commit of either fails if the other one came
 * meanwhile, and then they are compared. So a file that does not match is never stored. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/write_policy.h"
#include "pantera/reply.h"
#include "pantera/reply/warnings.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/metadata.h"
#include "src/formats/maven/version.h"

#define CHECKSUM_BYTES KIB(4)     /* some tools add the file's name */
#define POM_READ_MAX MIB(4)       /* a larger POM is stored without a look at its packaging */
#define AFTER_MS 60000            /* clients send a file's checksums within this time */
#define EARLY_MS (24 * 3600000LL) /* a checksum that is older belongs to an upload that failed */

struct contents { /* of an upload */
    struct maven_path path;
    char hex[129]; /* a checksum, or the SHA-256 of a file; lower case */
    bool pom_stands_alone;
    bool client_sends_metadata;
    bool wrong;                   /* a wrong checksum, which this repository accepts */
    struct maven_plugin *plugins; /* of metadata */
    unsigned plugin_count;
    const char *build;         /* that the metadata of a snapshot names, or NULL */
    const struct reach *reach; /* of a caller who may add only some plugins to the metadata of a group */
};

/* --- rules --- */

bool maven_is_final(const json_t *config, const struct maven_path *p)
{
    return p->release && !maven_version_is_snapshot(p->release) && !write_policy_redeploys(config);
}

enum err maven_judge(const json_t *config, const char *repo, const char *path, const struct maven_path *p,
                     struct why *why)
{
    size_t n = strlen(path);

    if (n == 0 || path[n - 1] == '/')
        return fail(why, ERR_BAD_REQUEST, "a file path cannot be empty or end in '/'");
    if (n > LIMIT_PATH)
        return fail(why, ERR_URI_TOO_LONG, "the path is longer than %d bytes", LIMIT_PATH);
    if (!p->release)
        return OK;
    bool snapshot = maven_version_is_snapshot(p->release);
    struct repo_settings settings = repo_settings_read(config);
    if (snapshot ? !settings.snapshots : !settings.releases)
        return fail(why, ERR_CONFLICT, "repository '%.60s' accepts %s: %.100s", repo,
                    snapshot ? "no snapshots" : "only snapshots", p->release);
    return OK;
}

static enum err contents_of(struct upload *u, struct contents **ret, struct why *why)
{
    struct contents *c = upload_format(u, sizeof *c);

    maven_path_parse(&u->arena, u->path, &c->path);
    *ret = c;
    return maven_judge(u->config, u->repo, u->path, &c->path, why);
}

/* --- files --- */

static void file_begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct contents *c = upload_format(u, sizeof *c);

    c->client_sends_metadata = maven_client_sends_metadata(req);
}

static enum err file_inspect(struct upload *u, int fd, struct why *why)
{
    struct contents *c;
    enum err e = contents_of(u, &c, why);
    /* curl --data-binary sends this type for every file. */
    bool typed = u->content_type && strcmp(u->content_type, "application/x-www-form-urlencoded") != 0;

    if (e)
        return e;
    u->package = maven_package(&u->arena, &c->path);
    u->release.version = u->package ? c->path.release : NULL;
    upload_put(u, &(struct upload_file){
                      .path = u->path,
                      .content_type = typed ? u->content_type : NULL,
                      .rule = maven_is_final(u->config, &c->path) ? FILE_FINAL : FILE_REPLACE,
                      .reason = arena_printf(
                          &u->arena, "repository '%.50s' does not allow redeploying a release", u->repo),
                  });
    return OK;
}

static enum err pom_inspect(struct upload *u, int fd, struct why *why)
{
    enum err e = file_inspect(u, fd, why);
    struct contents *c = u->format;
    struct buf pom;

    c->pom_stands_alone = true;
    if (e != OK || u->file_size >= (int64_t)POM_READ_MAX)
        return e;
    buf_init(&pom, POM_READ_MAX);
    e = look_read(fd, &pom, why);
    if (e == OK)
        c->pom_stands_alone = maven_pom_stands_alone(pom.data, pom.length);
    buf_free(&pom);
    return e;
}

/* The format's data of a sandboxed `inspect` comes back without its path. */
static struct contents *contents_from_inspect(struct parcel *p, struct upload *u)
{
    struct contents *c = upload_format(u, sizeof *c);

    if (parcel_arrives(p))
        maven_path_parse(&u->arena, u->path, &c->path);
    return c;
}

static void pom_from_inspect(struct parcel *p, struct upload *u)
{
    struct contents *c = contents_from_inspect(p, u);

    parcel_bool(p, &c->pom_stands_alone);
}

/* Compares the file with the checksums that came before it. They go, even if one is wrong, so that the client
 * can start again. */
static enum err file_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    static const enum digest_kind kinds[] = { DIGEST_MD5, DIGEST_SHA1, DIGEST_SHA256, DIGEST_SHA512 };
    struct contents *c = u->format;
    bool lenient = strcmp(repo_settings_read(u->config).checksums, "lenient") == 0;
    unsigned char expected[32];
    struct registry_stat early;
    char hex[129];
    enum err e = OK;
    size_t size;

    hex_encode(u->digests->sha256, sizeof u->digests->sha256, c->hex);
    maven_file_describe(
        u, w, repo, &(struct maven_deployed_file){ &c->path, c->pom_stands_alone, c->client_sends_metadata });
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *path = arena_printf(&u->arena, "%s%s", u->path, maven_suffix(kinds[i]));
        if (registry_stat(w->registry, &u->arena, repo, path, &early)) {
            upload_expect(u, path, false, NULL);
            continue;
        }
        upload_take(u, path, early.digests.sha256);
        const void *digest = maven_digest(u->digests, kinds[i], &size);
        hex_encode(digest, size, hex);
        sha256(hex, 2 * size, expected);
        if (memcmp(expected, early.digests.sha256, sizeof expected) != 0 && !lenient &&
            early.modified_ms + EARLY_MS > clock_wall_ms())
            e = fail(why, ERR_CONFLICT,
                     "checksum mismatch: '%.110s' has %s %.64s, but a different checksum was sent earlier",
                     u->path, maven_suffix(kinds[i]) + 1, hex);
    }
    return e;
}

static void file_answer(struct http_request *req, const struct upload *u)
{
    const struct contents *c = u->format;

    http_set_header(req, "ETag", arena_printf(&req->arena, "\"%s\"", c->hex));
    reply_text(req, 201, "");
}

/* --- checksums --- */

static enum err checksum_inspect(struct upload *u, int fd, struct why *why)
{
    struct contents *c;
    enum err e = contents_of(u, &c, why);

    if (!e && !maven_checksum_read(upload_text(u, ""), c->path.checksum, c->hex))
        e = fail(why, ERR_BAD_REQUEST, "not a valid %s checksum", maven_suffix(c->path.checksum) + 1);
    if (!e && c->path.kind != MAVEN_METADATA) /* else it belongs to the client's document, not to ours */
        upload_put(u, &(struct upload_file){ .path = u->path,
                                             .content_type = "text/plain",
                                             .data = c->hex,
                                             .size = strlen(c->hex),
                                             .hidden = true,
                                             .rule = FILE_REPLACE });
    return e;
}

static void checksum_from_inspect(struct parcel *p, struct upload *u)
{
    struct contents *c = contents_from_inspect(p, u);

    parcel_chars(p, c->hex, sizeof c->hex);
}

static enum err checksum_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    struct contents *c = u->format;
    const struct maven_path *p = &c->path;
    bool lenient = strcmp(repo_settings_read(u->config).checksums, "lenient") == 0;
    struct registry_stat stat;
    char hex[129];
    size_t size;

    if (p->kind == MAVEN_METADATA)
        return OK;
    if (registry_stat(w->registry, &u->arena, repo, p->file, &stat)) {
        upload_expect(u, p->file, false, NULL);
        u->already = u->imported || lenient; /* nobody will compare it */
        return OK;
    }
    const void *digest = maven_digest(&stat.digests, p->checksum, &size);
    hex_encode(digest, size, hex);
    u->already = strcmp(hex, c->hex) == 0;
    if (u->already)
        return OK;
    if (lenient) {
        log_warn(
            "maven",
            "repository '%s': the uploaded checksum file %s%s contains %s, but the actual checksum is %s",
            u->repo, p->file, maven_suffix(p->checksum), c->hex, hex);
        u->already = c->wrong = true;
        return OK;
    }
    if (u->imported || maven_is_final(u->config, p) || stat.modified_ms + AFTER_MS > clock_wall_ms())
        return fail(why, ERR_CONFLICT, "checksum mismatch: '%.100s' has %s %.64s, not %.64s", p->file,
                    maven_suffix(p->checksum) + 1, hex, c->hex);
    upload_expect(u, p->file, true, stat.digests.sha256); /* of a file that will replace this one */
    return OK;
}

static void checksum_answer(struct http_request *req, const struct upload *u)
{
    if (((const struct contents *)u->format)->wrong)
        http_set_header(req, "Warning", "299 - \"the checksum does not match the stored file\"");
    http_reply(req, 201, NULL, NULL, 0);
}

/* --- metadata --- */

static void metadata_begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct contents *c = upload_format(u, sizeof *c);
    const struct reach *reach =
        req ? reach_of(&u->arena, req->principal, repo->name, repo->type, REPO_WRITE) : NULL;

    c->reach = reach_has(reach, u->path, NULL) ? NULL : reach_copy(&u->arena, reach);
}

/* Keeps the plugins that the caller may deploy. Clients send those of others back as they have read them. */
static enum err metadata_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    struct contents *c = u->format;
    const char *group = maven_parent(&u->arena, u->path);
    unsigned kept = 0;

    for (unsigned i = 0; i < c->plugin_count; i++)
        if (reach_has(c->reach,
                      arena_printf(&u->arena, "%s/%s/maven-metadata.xml", group, c->plugins[i].artifact_id),
                      NULL))
            c->plugins[kept++] = c->plugins[i];
    c->plugin_count = kept;
    if (c->reach)
        return kept ? OK : reach_refusal(c->reach, NULL, u->path, why);
    maven_releases_finish(u, w, repo, group);
    return OK;
}

static enum err metadata_inspect(struct upload *u, int fd, struct why *why)
{
    struct contents *c;
    enum err e = contents_of(u, &c, why);
    const char *text = upload_text(u, "");
    struct maven_metadata given;

    if (e || !strstr(text, "plugins"))
        return e;
    maven_metadata_init(&given, &u->arena);
    e = maven_metadata_read(&given, text, strlen(text), why);
    c->plugins = given.plugins;
    c->plugin_count = given.plugin_count;
    u->document = maven_plugins_path(&u->arena, c->path.folder);
    return e;
}

static void metadata_from_inspect(struct parcel *p, struct upload *u)
{
    struct contents *c = upload_format(u, sizeof *c);

    parcel_list(p, &c->plugins, &c->plugin_count, sizeof *c->plugins);
    for (unsigned i = 0; i < c->plugin_count; i++)
        maven_plugin_parcel(p, &c->plugins[i]);
}

void maven_plugin_parcel(struct parcel *p, struct maven_plugin *plugin)
{
    parcel_text_or_null(p, &plugin->name);
    parcel_text(p, &plugin->prefix);
    parcel_text(p, &plugin->artifact_id);
}

/* Whoever takes a prefix decides what `mvn PREFIX:goal` runs. */
static enum err prefixes_check(const struct maven_metadata *stored, const struct contents *given,
                               struct why *why)
{
    for (const struct maven_plugin *p = given->plugins; p < given->plugins + given->plugin_count; p++)
        for (unsigned i = 0; i < stored->plugin_count; i++)
            if (strcmp(stored->plugins[i].prefix, p->prefix) == 0 &&
                strcmp(stored->plugins[i].artifact_id, p->artifact_id) != 0)
                return fail(why, ERR_FORBIDDEN,
                            "another plugin already uses the prefix '%.100s'; choose another goalPrefix",
                            p->prefix);
    return OK;
}

/* Merges the stored plugins with the client's. */
static enum err plugins_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                               struct why *why)
{
    const struct contents *given = u->format;
    struct maven_metadata m;
    struct arena a;

    arena_init(&a);
    maven_metadata_init(&m, &a);
    enum err e = data ? maven_metadata_read(&m, data, size, why) : OK;
    if (!e && given->reach)
        e = prefixes_check(&m, given, why);
    if (!e) {
        m.version_count = 0;
        for (unsigned i = 0; i < given->plugin_count; i++)
            maven_metadata_add_plugin(&m, &given->plugins[i]);
        maven_metadata_finish(&m);
        maven_metadata_render(&m, ret);
        e = !m.plugin_count ? ERR_AGAIN : buf_err(ret);
    }
    arena_release(&a);
    return e;
}

/* A client sends the metadata of a snapshot after the last file of a build. */
static enum err snapshot_inspect(struct upload *u, int fd, struct why *why)
{
    struct contents *c;
    enum err e = contents_of(u, &c, why);
    const char *text = upload_text(u, "");
    struct maven_metadata given;

    maven_metadata_init(&given, &u->arena);
    if (e || maven_metadata_read(&given, text, strlen(text), NULL) != OK || !given.timestamp)
        return e;
    c->build = arena_printf(&u->arena, "%.15s-%u", given.timestamp, given.build);
    return OK;
}

static void snapshot_from_inspect(struct parcel *p, struct upload *u)
{
    struct contents *c = upload_format(u, sizeof *c);

    parcel_line(p, &c->build);
}

static enum err snapshot_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct contents *c = u->format;

    if (c->build)
        maven_build_finish(u, w, repo, maven_parent(&u->arena, u->path), c->build);
    return OK;
}

/* --- all kinds --- */

const struct publish *maven_publish(const struct maven_path *p)
{
    static const struct package_document plugins = { "text/xml", MAVEN_METADATA_LIMIT, plugins_change };
    static const struct publish file = { .body = PUBLISH_FILE,
                                         .file_limit = -1,
                                         .file_unread = true,
                                         .digests = MAVEN_DIGESTS,
                                         .begin = file_begin,
                                         .inspect = file_inspect,
                                         .compare = file_compare,
                                         .answer = file_answer,
                                         .fail = reply_fail };
    static const struct publish pom = { .body = PUBLISH_FILE,
                                        .file_limit = -1,
                                        .digests = MAVEN_DIGESTS,
                                        .begin = file_begin,
                                        .inspect = pom_inspect,
                                        .from_inspect = pom_from_inspect,
                                        .compare = file_compare,
                                        .answer = file_answer,
                                        .fail = reply_fail };
    static const struct publish checksum = { .body = PUBLISH_TEXT,
                                             .text_limit = CHECKSUM_BYTES,
                                             .inspect = checksum_inspect,
                                             .from_inspect = checksum_from_inspect,
                                             .compare = checksum_compare,
                                             .answer = checksum_answer,
                                             .fail = reply_fail };
    static const struct publish metadata = { .body = PUBLISH_TEXT,
                                             .text_limit = MAVEN_METADATA_LIMIT,
                                             .begin = metadata_begin,
                                             .inspect = metadata_inspect,
                                             .compare = metadata_compare,
                                             .from_inspect = metadata_from_inspect,
                                             .document = &plugins,
                                             .fail = reply_fail };
    static const struct publish snapshot = { .body = PUBLISH_TEXT,
                                             .text_limit = MAVEN_METADATA_LIMIT,
                                             .inspect = snapshot_inspect,
                                             .from_inspect = snapshot_from_inspect,
                                             .compare = snapshot_compare,
                                             .fail = reply_fail };

    if (p->checksum)
        return &checksum;
    if (p->kind != MAVEN_METADATA)
        return maven_is_pom(p) ? &pom : &file;
    return maven_version_is_snapshot(path_file_name(p->folder)) ? &snapshot : &metadata;
}
