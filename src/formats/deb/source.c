/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/source.c: source packages (dsc(5)). A publisher sends the archives first. They wait in
 * PACKAGE/incoming until the .dsc names them: then one commit makes them a release, whose entry is a stanza
 * of the index Sources (Debian wiki, "DebianRepository/Format", §"Sources Indices"). */
#include <string.h>
#include <strings.h>

#include "pantera/json.h"
#include "pantera/reply.h"
#include "pantera/text.h"
#include "src/formats/deb/deb.h"

enum { ARCHIVES_MOST = 1000 }; /* two changes each, in one commit */

/* --- archives --- */

/* The path at which an archive waits. NULL: the name is not PACKAGE_VERSION.SUFFIX. */
static const char *incoming_path(struct arena *a, const char *name)
{
    const char *package = arena_strndup(a, name, strcspn(name, "_"));

    return deb_upload_kind(name) == &deb_source_archive && deb_is_name(package) &&
                   deb_is_version(name + strlen(package) + 1)
               ? arena_printf(a, "%s/incoming/%s", package, name)
               : NULL;
}

static enum err archive_inspect(struct upload *u, int fd, struct why *why)
{
    const char *path = incoming_path(&u->arena, u->file_name);

    (void)fd;
    if (!path)
        return fail(why, ERR_BAD_REQUEST,
                    "'%.120s' is not the name of a source archive, such as demo_1.0.orig.tar.gz",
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

/* --- the .dsc --- */

/* The text inside of a cleartext signature (RFC 9580 §7), which we do not verify; or all of `text`. */
static const char *unsigned_text(struct arena *a, const char *text)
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
        if (!deb_release_next(a, &at, &file) || strlen(file.sha256) != 64 ||
            !hex_decode(file.sha256, 64, digest) || !incoming_path(a, file.name) ||
            json_object_get(seen, file.name))
            return fail(why, ERR_BAD_REQUEST,
                        "Checksums-Sha256 must name each archive once as 'DIGEST SIZE NAME', not as '%.150s'",
                        line);
        if (json_object_size(seen) == ARCHIVES_MOST)
            return fail(why, ERR_TOO_BIG, "a source package has at most %d archives", ARCHIVES_MOST);
        json_object_set_new(seen, file.name, json_true());
        upload_adopt(u, file.name, incoming_path(a, file.name), file.size, digest);
    }
    return json_object_size(seen) ? OK : fail(why, ERR_BAD_REQUEST, "Checksums-Sha256 names no archive");
}

static bool is_field(const char *field, const char *name)
{
    return strncasecmp(field, name, strlen(name)) == 0 && field[strlen(name)] == ':';
}

/* Appends a field of the .dsc, with its indented lines, as the index has it. The lists of files gain the .dsc
 * itself. SHA-1 and SHA-512 are left out, as for binary packages. */
static enum err field_add(struct upload *u, const char *field, const char *dsc, struct buf *ret,
                          struct why *why)
{
    bool strong = is_field(field, "Checksums-Sha256");
    const char *value = strchr(field, ':') + 1, *lines = value + strspn(value, " \t");
    char hex[65];

    if (is_field(field, "Package") || is_field(field, "Directory"))
        return fail(why, ERR_BAD_REQUEST, "the .dsc has a field '%.*s' that is for indexes",
                    (int)(value - field) - 1, field);
    if (is_field(field, "Source") || is_field(field, "Checksums-Sha1") || is_field(field, "Checksums-Sha512"))
        return OK;
    if (!strong && !is_field(field, "Files"))
        return buf_printf(ret, "%s\n", field);
    if (*lines != '\n')
        return fail(why, ERR_BAD_REQUEST, "the list '%.*s' must begin on the next line", (int)(value - field),
                    field);
    hex_encode(strong ? u->digests->sha256 : u->digests->md5, strong ? 32 : 16, hex);
    (void)buf_printf(ret, "%.*s\n %s %lld %s%s\n", (int)(value - field), field, hex, (long long)u->file_size,
                     dsc, lines);
    return strong ? archives_adopt(u, lines, why) : OK;
}

static enum err stanza_write(struct upload *u, const char *control, const char *dsc, struct buf *ret,
                             struct why *why)
{
    enum err e = buf_printf(ret, "Package: %s\n", u->package);

    for (const char *field = control, *end; *field && !e; field = end + 1) {
        for (end = strchr(field, '\n'); end[1] == ' ' || end[1] == '\t';)
            end = strchr(end + 1, '\n');
        e = field_add(u, arena_strndup(&u->arena, field, (size_t)(end - field)), dsc, ret, why);
    }
    if (!e && u->release.file_count == 1)
        e = fail(why, ERR_BAD_REQUEST, "the .dsc has no field Checksums-Sha256");
    return e ? e : buf_printf(ret, "Directory: %s/%s\n\n", u->package, u->release.version);
}

static enum err source_describe(struct upload *u, const char *text, struct why *why)
{
    struct arena *a = &u->arena;
    const char *control;
    struct buf stanza;
    enum err e = deb_control_read(u, text, strlen(text), "Source", &control, why);

    if (e)
        return e;
    const char *dsc = arena_printf(a, "%s.dsc", deb_file_stem(u));
    upload_name(u, dsc, "text/plain");
    buf_init(&stanza, 4 * DEB_CONTROL_MOST);
    if (!(e = stanza_write(u, control, dsc, &stanza, why)))
        deb_entry(u, DEB_SOURCES, stanza.data);
    buf_free(&stanza);
    return e;
}

static enum err source_inspect(struct upload *u, int fd, struct why *why)
{
    struct buf text;

    buf_init(&text, DEB_CONTROL_MOST);
    enum err e = look_read(fd, &text, why);
    if (!e)
        e = source_describe(u, unsigned_text(&u->arena, text.length ? text.data : ""), why);
    buf_free(&text);
    return e;
}

const struct publish deb_source = {
    .body = PUBLISH_FILE,
    .file_limit = DEB_CONTROL_MOST,
    .digests = DIGEST_MD5,
    .inspect = source_inspect,
    .fail = reply_fail,
};
