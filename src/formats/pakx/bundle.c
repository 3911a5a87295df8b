/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pakx/bundle.c: names, checks of uploads, and the index of a package. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/unknown.h"
#include "src/formats/pakx/pakx.h"

enum { WORD_LIMIT = 64 };

bool pakx_word_valid(const char *word)
{
    size_t n = strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._+-");

    return n && !word[n] && n <= WORD_LIMIT && *word != '.' && *word != '-' && !strstr(word, "..");
}

const char *pakx_kind(const char *word)
{
    static const char *const kinds[] = { "skill", "mcp", "subagent", "prompt", "command", "hook" };

    for (size_t i = 0; word && i < sizeof kinds / sizeof *kinds; i++) {
        size_t n = strlen(kinds[i]);
        if (strncmp(word, kinds[i], n) == 0 && (!word[n] || strcmp(word + n, "s") == 0))
            return kinds[i];
    }
    return NULL;
}

const char *pakx_package(struct arena *a, const char *owner, const char *name)
{
    return arena_printf(a, "%s/%s", owner, name);
}

const char *pakx_file(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, "%s/%s/%s-%s.tgz", package, version, strrchr(package, '/') + 1, version);
}

/* --- uploads --- */

struct look {
    unsigned files;
    const char *bad; /* a member that clients refuse to unpack */
    struct arena *arena;
};

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct look *l = arg;
    size_t n = strlen(m->path);

    if (!m->file && (n == 0 || m->path[n - 1] == '/'))
        return ARCHIVE_SKIP; /* a folder */
    if (!m->file || !m->plain) {
        l->bad = arena_strdup(l->arena, m->path);
        return ARCHIVE_STOP;
    }
    l->files++;
    return ARCHIVE_SKIP;
}

/* OWNER/NAME/VERSION, and for an import the file after it. */
static enum err path_read(struct upload *u, const char **ret_version, struct why *why)
{
    char *path = arena_strdup(&u->arena, u->path), *file = u->imported ? strrchr(path, '/') : NULL;

    if (file)
        *file = 0;
    char *version = strrchr(path, '/'), *name = version ? memrchr(path, '/', (size_t)(version - path)) : NULL;
    if (!name || strchr(path, '/') != name || !pakx_word_valid(version + 1))
        return fail(why, ERR_BAD_REQUEST, "expected OWNER/NAME/VERSION/NAME-VERSION.tgz");
    *version = 0;
    u->package = path;
    *ret_version = version + 1;
    if (file && strcmp(u->path, pakx_file(&u->arena, path, version + 1)) != 0)
        return fail(why, ERR_BAD_REQUEST, "this version must be uploaded to '%.300s'",
                    pakx_file(&u->arena, path, version + 1));
    return OK;
}

enum err pakx_inspect(struct upload *u, int fd, struct why *why)
{
    const json_t *registered = u->format;
    struct look l = { .arena = &u->arena };
    const struct archive_visit visit = { .member = on_member, .arg = &l };
    enum err e = path_read(u, &u->release.version, why);

    if (!e)
        e = archive_walk(fd, ARCHIVE_TAR, NULL, &visit, why);
    if (!e && l.bad)
        e = fail(why, ERR_BAD_REQUEST, "'%.200s' is a link or an unsafe path, which clients reject", l.bad);
    if (!e && !l.files)
        e = fail(why, ERR_BAD_REQUEST, "the bundle has no files");
    if (e)
        return e;
    u->release.summary = json_string_value(json_object_get(registered, "description"));
    u->release.entry = json_text(&u->arena, registered ? json_deep_copy(registered) : json_object());
    upload_name(u, strrchr(pakx_file(&u->arena, u->package, u->release.version), '/') + 1,
                "application/gzip");
    return OK;
}

/* --- the index --- */

static void version_parse(struct releases *ret, const struct document_request *q, const char *entry,
                          const json_t *one)
{
    static const char *const known[] = { "id",          "version",      "sha256",     "sizeBytes",
                                         "publishedAt", "deprecatedAt", "tarballUrl", NULL };
    struct arena *a = ret->arena;
    const char *version = json_string_value(json_object_get(one, "version"));
    const char *sum = json_string_value(json_object_get(one, "sha256"));
    const char *time = json_string_value(json_object_get(one, "publishedAt"));
    const json_t *size = json_object_get(one, "sizeBytes");
    struct release_file file = { .size = json_is_integer(size) ? json_integer_value(size) : -1 };

    if (!version || !pakx_word_valid(version) || !sum || strlen(sum) != 64 ||
        !hex_decode(sum, 64, file.digests.sha256))
        return;
    struct release r = { .version = arena_strdup(a, version),
                         .released_ms = time ? rfc3339_ms(time) : 0,
                         .entry = entry,
                         .shared = unknown_of_entry(a, one, known) };
    file.digests.kinds = DIGEST_SHA256;
    file.path = pakx_file(a, q->package, r.version);
    release_add_file(&r, a, &file);
    releases_add(ret, &r);
}

enum err pakx_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                    struct why *why)
{
    json_t *detail = json_read_foreign(s->data, s->size, 0, NULL);
    const json_t *versions = json_object_get(detail, "versions");
    const char *entry =
        json_text(ret->arena, json_pack("{s:O?, s:O?, s:O?}", "kind", json_object_get(detail, "kind"),
                                        "description", json_object_get(detail, "description"), "sponsors",
                                        json_object_get(detail, "sponsors")));

    for (size_t i = json_array_size(versions); i-- > 0;) /* the newest is the first */
        version_parse(ret, q, entry, json_array_get(versions, i));
    bool good = json_is_array(versions);
    json_decref(detail);
    return good ? OK
                : fail(why, ERR_UPSTREAM, "'%.60s' returned invalid pakx metadata for '%.100s'", s->repo,
                       q->package);
}

static json_t *version_json(const char *package, const struct release *r)
{
    char sum[65], time[32];

    hex_encode(r->files[0].digests.sha256, 32, sum);
    json_t *version =
        json_pack("{s:s++, s:s, s:s, s:I, s:s?, s:s?}", "id", package, "@", r->version, "version", r->version,
                  "sha256", sum, "sizeBytes", (json_int_t)r->files[0].size, "publishedAt",
                  r->released_ms ? clock_rfc3339(r->released_ms, time) : NULL, "deprecatedAt", r->reason);
    json_object_update_missing(version, r->shared);
    return version;
}

static json_t *package_json(struct arena *a, const char *package, const struct releases *all, bool deprecated)
{
    json_t *versions = json_array(), *entry = NULL;
    char time[32];

    for (unsigned i = all->count; i-- > 0;) {
        const struct release *r = &all->list[i];
        if (i + 1 == all->count) /* the newest release describes the package */
            entry = json_in(a, json_loads(r->entry, 0, NULL));
        if (!r->file_count || (r->state != RELEASE_LISTED && !deprecated))
            continue;
        json_array_append_new(versions, version_json(package, r));
    }
    const char *kind = pakx_kind(json_string_value(json_object_get(entry, "kind")));
    json_t *sponsors = json_object_get(entry, "sponsors");
    return json_pack("{s:s, s:s, s:O?, s:o, s:s?, s:o}", "id", package, "kind", kind ? kind : "skill",
                     "description", json_object_get(entry, "description"), "sponsors",
                     json_is_array(sponsors) ? json_incref(sponsors) : json_array(), "createdAt",
                     all->count && all->list[0].released_ms ? clock_rfc3339(all->list[0].released_ms, time)
                                                            : NULL,
                     "versions", versions);
}

enum err pakx_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                     struct document_answer *answer, struct why *why)
{
    (void)why;
    return document_json(package_json(q->arena, q->package, all, q->variant != NULL), ret, answer);
}

/* --- searches --- */

json_t *pakx_describe_versions(const struct releases *all)
{
    return package_json(all->arena, all->package, all, true);
}

json_t *pakx_describe(const struct releases *all)
{
    const json_t *whole = json_in(all->arena, package_json(all->arena, all->package, all, false));
    const json_t *latest = json_array_get(json_object_get(whole, "versions"), 0);
    return json_pack("{s:s, s:O, s:O, s:O?, s:s}", "id", all->package, "kind", json_object_get(whole, "kind"),
                     "description", json_object_get(whole, "description"), "latestVersion",
                     json_object_get(latest, "version"), "visibility", "public");
}
