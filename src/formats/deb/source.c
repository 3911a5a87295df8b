/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/source.c: source packages (dsc(5)). A publisher sends the archives first. They wait in
 * PACKAGE/incoming until the .dsc names them: then one commit makes them a release, whose entry is a stanza
 * of the index Sources (Debian wiki, "DebianRepository/Format", §"Sources Indices"). */
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/deb/deb.h"

enum { ARCHIVES_MOST = 1000 }; /* two changes each, in one commit */
enum { PLACES_MOST = 64 };     /* as many as upload_adopt looks at */

/* --- archives --- */

const char *deb_incoming_path(struct arena *a, const char *name)
{
    const char *package = arena_strndup(a, name, strcspn(name, "_"));
    const struct publish *kind = deb_upload_kind(name);

    return (kind == &deb_source_archive || kind == &deb_source) && name[strlen(package)] &&
                   deb_is_name(package) && deb_is_version(name + strlen(package) + 1)
               ? arena_printf(a, "%s/incoming/%s", package, name)
               : NULL;
}

static enum err archive_inspect(struct upload *u, int fd, struct why *why)
{
    const char *path = deb_incoming_path(&u->arena, u->file_name);

    (void)fd;
    if (!path)
        return fail(why, ERR_BAD_REQUEST,
                    "'%.120s' is not a valid source archive name; use one such as demo_1.0.orig.tar.gz",
                    u->file_name);
    upload_put(u, &(struct upload_file){ .path = path, .rule = FILE_REPLACE });
    release_add_file(&u->release, &u->arena, &(struct release_file){ .path = path, .size = u->file_size });
    return OK;
}

const struct publish deb_source_archive = {
    .body = PUBLISH_FILE,
    .file_unread = true,
    .file_limit = -1,
    .inspect = archive_inspect,
    .fail = reply_fail,
};

const struct publish deb_source_early = {
    .body = PUBLISH_FILE,
    .file_unread = true,
    .file_limit = DEB_CONTROL_MOST,
    .inspect = archive_inspect,
    .fail = reply_fail,
};

/* --- the .dsc --- */

struct dsc {
    const char *name;
    size_t size;
    struct digest_values digests;
};

const char *deb_unsigned_text(struct arena *a, const char *text)
{
    static const char begin[] = "-----BEGIN PGP SIGNED MESSAGE-----";
    const char *from = strncmp(text, begin, sizeof begin - 1) == 0 ? strstr(text, "\n\n") : NULL;
    const char *end = from ? strstr(from, "\n-----BEGIN PGP SIGNATURE-----") : NULL;

    return end ? arena_strndup(a, from, (size_t)(end - from)) : text;
}

/* `lines`: "\n SHA256 SIZE NAME" for each archive. */
static enum err archives_adopt(struct upload *u, const char *lines, struct why *why)
{
    struct arena *a = &u->arena;
    char *rest = arena_strdup(a, lines), *line;
    json_t *seen = json_in(a, json_object());

    while ((line = strsep(&rest, "\n"))) {
        const char *at = line;
        unsigned char digest[32];
        struct deb_file file;
        if (!*line)
            continue;
        if (!deb_release_next(a, &at, &file) || strlen(file.digest) != 64 ||
            !hex_decode(file.digest, 64, digest) || deb_upload_kind(file.name) != &deb_source_archive ||
            !deb_incoming_path(a, file.name) || json_object_get(seen, file.name))
            return fail(
                why, ERR_BAD_REQUEST,
                "Checksums-Sha256 must list each archive once as 'DIGEST SIZE NAME', but contains '%.150s'",
                line);
        if (json_object_size(seen) == ARCHIVES_MOST)
            return fail(why, ERR_TOO_BIG, "a source package can have at most %d archives", ARCHIVES_MOST);
        json_object_set_new(seen, file.name, json_true());
        upload_adopt(u, file.name, deb_incoming_path(a, file.name), file.size, digest);
    }
    return json_object_size(seen) ? OK
                                  : fail(why, ERR_BAD_REQUEST, "Checksums-Sha256 does not list any archives");
}

static bool is_field(const char *field, const char *name)
{
    return strncasecmp(field, name, strlen(name)) == 0 && field[strlen(name)] == ':';
}

/* Appends a field of the .dsc, with its indented lines, as the index has it. The lists of files gain the .dsc
 * itself. SHA-1 and SHA-512 are left out, as for binary packages. */
static enum err field_add(struct upload *u, const char *field, const struct dsc *dsc, struct buf *ret,
                          struct why *why)
{
    bool strong = is_field(field, "Checksums-Sha256");
    const char *value = strchr(field, ':') + 1, *lines = value + strspn(value, " \t");
    char hex[65];

    if (is_field(field, "Package") || is_field(field, "Directory"))
        return fail(why, ERR_BAD_REQUEST, "the .dsc contains the field '%.*s', which is reserved for indexes",
                    (int)(value - field) - 1, field);
    if (is_field(field, "Source") || is_field(field, "Checksums-Sha1") || is_field(field, "Checksums-Sha512"))
        return OK;
    if (!strong && !is_field(field, "Files"))
        return buf_printf(ret, "%s\n", field);
    if (*lines != '\n')
        return fail(why, ERR_BAD_REQUEST, "the entries of '%.*s' must begin on the line after the field name",
                    (int)(value - field), field);
    hex_encode(strong ? dsc->digests.sha256 : dsc->digests.md5, strong ? 32 : 16, hex);
    (void)buf_printf(ret, "%.*s\n %s %lld %s%s\n", (int)(value - field), field, hex, (long long)dsc->size,
                     dsc->name, lines);
    return strong ? archives_adopt(u, lines, why) : OK;
}

static enum err stanza_write(struct upload *u, const char *control, const struct dsc *dsc, struct buf *ret,
                             struct why *why)
{
    enum err e = buf_printf(ret, "Package: %s\n", u->package);

    for (const char *field = control, *end; *field && !e; field = end + 1) {
        for (end = strchr(field, '\n'); end[1] == ' ' || end[1] == '\t';)
            end = strchr(end + 1, '\n');
        e = field_add(u, arena_strndup(&u->arena, field, (size_t)(end - field)), dsc, ret, why);
    }
    if (!e && u->release.file_count == 1)
        e = fail(why, ERR_BAD_REQUEST, "the .dsc has no Checksums-Sha256 field");
    return e ? e : buf_printf(ret, "Directory: %s/%s\n\n", u->package, u->release.version);
}

enum err deb_source_describe(struct upload *u, const char *text, bool uploaded, struct why *why)
{
    struct arena *a = &u->arena;
    const char *fields = deb_unsigned_text(a, text), *control;
    struct buf stanza;
    enum err e = deb_control_read(u, fields, strlen(fields), "Source", &control, why);

    if (e)
        return e;
    struct dsc dsc = { .name = arena_printf(a, "%s.dsc", deb_file_stem(u)), .size = strlen(text) };
    struct digester *digester = digester_new(DIGEST_SHA256 | DIGEST_MD5);
    digester_update(digester, text, dsc.size);
    digester_final(digester, &dsc.digests);
    digester_free(digester);
    if (uploaded)
        upload_name(u, dsc.name, "text/plain");
    else
        upload_add(u, dsc.name, "text/plain", text, dsc.size, false);
    upload_delete(u, deb_incoming_path(a, dsc.name), true);
    buf_init(&stanza, 4 * DEB_CONTROL_MOST);
    if (!(e = stanza_write(u, control, &dsc, &stanza, why)))
        deb_entry(u, DEB_SOURCES, stanza.data);
    buf_free(&stanza);
    return e;
}

unsigned deb_files_with(struct upload *u, struct worker *w, const struct repo *repo,
                        const struct digest_values *digest, const char **ret, unsigned room)
{
    struct registry_place places[PLACES_MOST];
    unsigned count = registry_places(w->registry, &u->arena, repo, digest, PLACES_MOST, places), n = 0;

    for (unsigned i = 0; i < count && n < room; i++)
        if (strcmp(places[i].repo, repo->name) == 0)
            ret[n++] = places[i].path;
    return n;
}

/* An archive that was not sent is taken from any file with its digest. That must not give the bytes of a
 * blocked package a new name. A publisher who sends the archive has the bytes anyway. */
enum err deb_source_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    for (unsigned i = 1; i < u->release.file_count; i++) { /* the first is the .dsc */
        const struct release_file *file = &u->release.files[i];
        const char *name = path_file_name(file->path), *paths[PLACES_MOST];
        struct registry_stat sent;
        struct why reason;
        if (!registry_stat(w->registry, &u->arena, repo, deb_incoming_path(&u->arena, name), &sent) &&
            memcmp(sent.digests.sha256, file->digests.sha256, sizeof sent.digests.sha256) == 0)
            continue;
        for (unsigned n = deb_files_with(u, w, repo, &file->digests, paths, PLACES_MOST); n-- > 0;)
            if (registry_allowed(w->registry, repo, paths[n], &reason))
                return fail(why, ERR_FORBIDDEN,
                            "upload %.80s first; the existing copy cannot be reused: %.120s", name,
                            reason.text);
    }
    return OK;
}

static enum err source_inspect(struct upload *u, int fd, struct why *why)
{
    struct buf text;

    buf_init(&text, DEB_CONTROL_MOST);
    enum err e = look_read(fd, &text, why);
    if (!e && text.length && strlen(text.data) != text.length)
        e = fail(why, ERR_BAD_REQUEST, "the .dsc is not a text file: it contains NUL bytes");
    if (!e)
        e = deb_source_describe(u, text.length ? text.data : "", true, why);
    buf_free(&text);
    return e;
}

const struct publish deb_source = {
    .body = PUBLISH_FILE,
    .file_limit = DEB_CONTROL_MOST,
    .digests = DIGEST_MD5,
    .inspect = source_inspect,
    .compare = deb_source_compare,
    .fail = reply_fail,
};
