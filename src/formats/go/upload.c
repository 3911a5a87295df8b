/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/upload.c: what the three files of a version may contain. The zip file is enough: it brings
 * .mod and .info along, but they can be uploaded before it. */
#include <jansson.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/go/go.h"
#include "src/formats/go/zip.h"

static void file_put(struct upload *u, const char *suffix, struct upload_file file)
{
    const char *end = strrchr(u->path, '.');

    file.path = arena_printf(&u->arena, "%.*s%s", (int)(end - u->path), u->path, suffix);
    upload_put(u, &file);
}

static void text_put(struct upload *u, const char *suffix, const char *type, const char *text,
                     enum file_rule rule)
{
    file_put(u, suffix,
             (struct upload_file){ .content_type = type, .data = text, .size = strlen(text), .rule = rule });
}

/* The callers of these functions have checked the path. */
static void names_read(struct upload *u)
{
    struct go_path p;

    check(!go_path_parse(&u->arena, u->path, &p, NULL));
    u->package = p.module;
    u->release.version = p.version;
}

#define TEXT "text/plain; charset=utf-8"

struct zip_facts {
    bool has_folders;
    /* A git attribute such as eol=crlf converts the go.mod in the zip file, but the go command hashes the
     * original. So a .mod with either of these digests may have been uploaded before. */
    bool has_crlf;
    unsigned char mod_sha256[32], lf_mod_sha256[32];
};

static void mod_put(struct upload *u, struct zip_facts *facts, const char *text)
{
    const char *with_lf = text_replace(&u->arena, text, "\r\n", "\n");

    facts->has_crlf = strcmp(text, with_lf) != 0;
    sha256(text, strlen(text), facts->mod_sha256);
    sha256(with_lf, strlen(with_lf), facts->lf_mod_sha256);
    text_put(u, ".mod", TEXT, text, facts->has_crlf ? FILE_KEEP : FILE_FINAL);
}

static enum err zip_inspect(struct upload *u, int fd, struct why *why)
{
    char time[32];
    struct upload_file zip = { .content_type = "application/zip" };
    struct buf mod;
    struct zip_facts *facts = upload_format(u, sizeof *facts);

    names_read(u);
    buf_init(&mod, GO_MOD_BYTES);
    enum err e = go_zip_check(fd, u->package, u->release.version, &mod, &facts->has_folders, why);
    if (!e && facts->has_folders && !u->imported) /* clients of the other registry remember its checksum */
        e = go_zip_without_folders(fd, (size_t)u->file_size, mod.data, &u->arena, &zip.data, &zip.size, why);
    if (!e) {
        file_put(u, ".zip", zip);
        mod_put(u, facts, arena_strdup(&u->arena, mod.data));
        text_put(u, ".info", "application/json",
                 arena_printf(&u->arena, "{\"Version\":\"%s\",\"Time\":\"%s\"}", u->release.version,
                              clock_rfc3339(u->released_ms, time)),
                 FILE_KEEP);
    }
    buf_free(&mod);
    return e;
}

static void zip_from_inspect(struct parcel *p, struct upload *u)
{
    struct zip_facts *facts = upload_format(u, sizeof *facts);

    parcel_bool(p, &facts->has_folders);
    parcel_bool(p, &facts->has_crlf);
    parcel_plain(p, facts->mod_sha256, sizeof facts->mod_sha256);
    parcel_plain(p, facts->lf_mod_sha256, sizeof facts->lf_mod_sha256);
}

static enum err crlf_mod_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct zip_facts *facts = u->format;
    const char *path = arena_printf(&u->arena, "%s.mod", text_without_suffix(&u->arena, u->path, ".zip"));
    struct registry_stat stored;

    if (registry_stat(w->registry, &u->arena, repo, path, &stored) != OK ||
        memcmp(stored.digests.sha256, facts->mod_sha256, sizeof facts->mod_sha256) == 0 ||
        memcmp(stored.digests.sha256, facts->lf_mod_sha256, sizeof facts->lf_mod_sha256) == 0)
        return OK;
    return fail_because(why, ERR_CONFLICT, CAUSE_FILE_FINAL,
                        "%.150s already exists with different content, and releases are immutable",
                        path_file_name(path));
}

/* Imports and releases up to 0.3.0 have stored zip files with their folders. */
static enum err zip_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct zip_facts *facts = u->format;
    struct registry_stat stored;

    u->already = !u->imported && registry_stat(w->registry, &u->arena, repo, u->path, &stored) == OK &&
                 !digests_differ(&stored.digests, u->digests) && facts->has_folders;
    return facts->has_crlf ? crlf_mod_compare(u, w, repo, why) : OK;
}

static enum err mod_inspect(struct upload *u, int fd, struct why *why)
{
    const char *text = upload_text(u, ""), *module = go_mod_module(&u->arena, text);

    names_read(u);
    if (!module)
        return fail(why, ERR_BAD_REQUEST, "go.mod needs a line such as 'module %.150s'", u->package);
    text_put(u, ".mod", TEXT, text, FILE_FINAL);
    return OK;
}

/* {"Version": "v1.0.0", "Time": "2026-01-02T03:04:05Z", …} */
static enum err info_inspect(struct upload *u, int fd, struct why *why)
{
    const char *text = upload_text(u, "");
    json_t *info = json_read(text, strlen(text), JSON_REJECT_DUPLICATES, NULL);
    const json_t *time = json_object_get(info, "Time");
    const char *version = json_string_value(json_object_get(info, "Version")),
               *date = json_string_value(time);

    names_read(u);
    bool good = version && strcmp(version, u->release.version) == 0 &&
                (!time || (date && strlen(date) >= 20 && date[4] == '-' && date[10] == 'T'));
    json_decref(info);
    if (!good)
        return fail(why, ERR_BAD_REQUEST,
                    "the .info file must be a JSON object with Version set to %.100s; Time, if present, must "
                    "be a valid timestamp",
                    u->release.version);
    text_put(u, ".info", "application/json", text, FILE_REPLACE);
    return OK;
}

const struct publish *go_publish(enum go_kind kind)
{
    static const struct publish zip = { .body = PUBLISH_FILE,
                                        .file_limit = (int64_t)GO_ZIP_BYTES,
                                        .inspect = zip_inspect,
                                        .compare = zip_compare,
                                        .from_inspect = zip_from_inspect,
                                        .fail = reply_fail };
    static const struct publish mod = {
        .body = PUBLISH_TEXT, .text_limit = MIB(1), .inspect = mod_inspect, .fail = reply_fail
    };
    static const struct publish info = {
        .body = PUBLISH_TEXT, .text_limit = GO_INFO_LIMIT, .inspect = info_inspect, .fail = reply_fail
    };

    return kind == GO_ZIP ? &zip : kind == GO_MOD ? &mod : &info;
}
