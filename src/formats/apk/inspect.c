/* SPDX-License-Identifier: Apache-2.0 */
/* Checks an uploaded package, and writes its entry for APKINDEX.
 *
 * A package consists of gzip streams: any signatures, the control section with .PKGINFO, and the data. The
 * entry has the SHA-1 of the packed control section, and .PKGINFO has the SHA-256 of the packed data. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "pantera/reply.h"
#include "src/formats/apk/apk.h"

#define CONTROL_MAX MIB(4) /* packed with the signatures, and unpacked */
#define INVALID "invalid apk package: "
enum { STREAMS_MAX = 8 }; /* up to the control section */

/* In the order of an entry. */
enum field {
    NAME,
    VERSION,
    ARCHITECTURE,
    SIZE,
    SUMMARY,
    URL,
    LICENSE,
    ORIGIN,
    MAINTAINER,
    BUILT,
    COMMIT,
    PRIORITY,
    DEPENDS,
    PROVIDES,
    INSTALL_IF,
    DATA_HASH,
    FIELDS
};

static const struct {
    const char *key; /* in .PKGINFO */
    char letter;     /* in APKINDEX; 0: it is not listed */
    enum { TEXT, NUMBER, LIST } type;
} fields[FIELDS] = {
    [NAME] = { "pkgname", 'P', TEXT },          [VERSION] = { "pkgver", 'V', TEXT },
    [ARCHITECTURE] = { "arch", 'A', TEXT },     [SIZE] = { "size", 'I', NUMBER },
    [SUMMARY] = { "pkgdesc", 'T', TEXT },       [URL] = { "url", 'U', TEXT },
    [LICENSE] = { "license", 'L', TEXT },       [ORIGIN] = { "origin", 'o', TEXT },
    [MAINTAINER] = { "maintainer", 'm', TEXT }, [BUILT] = { "builddate", 't', NUMBER },
    [COMMIT] = { "commit", 'c', TEXT },         [PRIORITY] = { "provider_priority", 'k', NUMBER },
    [DEPENDS] = { "depend", 'D', LIST },        [PROVIDES] = { "provides", 'p', LIST },
    [INSTALL_IF] = { "install_if", 'i', LIST }, [DATA_HASH] = { "datahash", 0, TEXT },
};

struct control {
    struct strbuf values[FIELDS];
    unsigned char sha1[20];
    size_t end; /* the offset of the data in the file */
};

/* --- .PKGINFO --- */

/* Replaces control characters and invalid UTF-8. */
static void line_clean(char *line, const char *end)
{
    while (line < end) {
        size_t length = utf8_sequence(line, (size_t)(end - line));
        if (!length || iscntrl((unsigned char)*line))
            *line = length ? ' ' : '?';
        line += length ? length : 1;
    }
}

static void line_read(struct arena *a, char *line, struct control *c)
{
    char *separator = strstr(line, " = ");

    if (!separator)
        return;
    *separator = '\0';
    for (unsigned i = 0; i < FIELDS; i++) {
        struct strbuf *value = &c->values[i];
        if (strcmp(line, fields[i].key) != 0)
            continue;
        if (fields[i].type != LIST)
            *value = strbuf_in(a);
        strbuf_printf(value, "%s%s", value->length ? " " : "", separator + strlen(" = "));
    }
}

/* False: this stream has no .PKGINFO. */
static bool pkginfo_read(struct arena *a, const struct buf *stream, struct control *ret)
{
    struct why unused;
    struct input in;
    size_t size;

    input_init(&in, stream->data, -1, stream->length);
    bool found = apk_tar_find(&in, ".PKGINFO", &size) && input_need(&in, size);
    for (char *line = in.at, *end = found ? in.at + size : line; line < end;) {
        char *line_end = memchr(line, '\n', (size_t)(end - line));
        line_end = line_end ? line_end : end;
        line_clean(line, line_end);
        *line_end = '\0';
        line_read(a, line, ret);
        line = line_end + 1;
    }
    return input_end(&in, OK, &unused) == OK && found;
}

static enum err control_find(struct arena *a, const struct buf *head, struct control *ret, struct why *why)
{
    struct buf stream;
    size_t size = 0;
    bool found = false;

    buf_init(&stream, CONTROL_MAX);
    for (unsigned i = 0; i < STREAMS_MAX && !found; i++) {
        buf_clear(&stream);
        size = gzip_unpack_first(head->data + ret->end, head->length - ret->end, &stream);
        if (!size)
            break;
        ret->end += size;
        found = pkginfo_read(a, &stream, ret);
    }
    bool is_too_big = buf_err(&stream) != OK;
    buf_free(&stream);
    if (is_too_big)
        return fail(why, ERR_TOO_BIG, "the package has no .PKGINFO in a control section of up to %zu MiB",
                    CONTROL_MAX >> 20);
    if (!found)
        return fail(why, ERR_BAD_REQUEST, INVALID "it is damaged, or has no .PKGINFO");

    struct digester *digester = digester_new(DIGEST_SHA1);
    struct digest_values digests;
    digester_update(digester, head->data + ret->end - size, size);
    digester_final(digester, &digests);
    digester_free(digester);
    memcpy(ret->sha1, digests.sha1, sizeof ret->sha1);
    return OK;
}

static enum err control_read(struct upload *u, int fd, struct control *ret, struct why *why)
{
    struct buf head;

    for (unsigned i = 0; i < FIELDS; i++)
        ret->values[i] = strbuf_in(&u->arena);
    buf_init(&head, 2 * CONTROL_MAX);
    enum err e = look_until(fd, CONTROL_MAX, &head, why);
    if (!e && strncmp(head.data, "ADB", strlen("ADB")) == 0)
        e = fail(why, ERR_BAD_REQUEST,
                 "packages in apk's v3 format are not supported; build a v2 package, as abuild does");
    if (!e)
        e = control_find(&u->arena, &head, ret, why);
    buf_free(&head);
    return e;
}

/* --- checks --- */

static enum err fields_check(const struct control *c, struct why *why)
{
    const char *name = c->values[NAME].text, *version = c->values[VERSION].text;

    if (!apk_is_name(name))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid package name", name);
    if (!apk_version_valid(version) || strlen(version) > 100)
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid apk version; use a version like 1.2.3-r0 or 1.2.3_rc1-r0",
                    version);
    if (!apk_is_architecture(c->values[ARCHITECTURE].text))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid architecture",
                    c->values[ARCHITECTURE].text);
    for (unsigned i = 0; i < FIELDS; i++)
        if (fields[i].type == NUMBER && strspn(c->values[i].text, "0123456789") != c->values[i].length)
            return fail(why, ERR_BAD_REQUEST, INVALID "'%s' in .PKGINFO is not a number", fields[i].key);
    return OK;
}

static enum err data_check(const struct upload *u, int fd, const struct control *c, struct why *why)
{
    struct digest_values digests;
    struct input in;
    char hex[65];

    if (!c->values[DATA_HASH].length)
        return fail(why, ERR_BAD_REQUEST, INVALID ".PKGINFO has no datahash; build it with a newer tool");
    input_init(&in, NULL, fd, (size_t)u->file_size);
    input_seek(&in, c->end);
    input_digest(&in, (size_t)u->file_size - c->end, DIGEST_SHA256, &digests);
    enum err e = input_end(&in, OK, why);
    hex_encode(digests.sha256, sizeof digests.sha256, hex);
    if (!e && strcasecmp(hex, c->values[DATA_HASH].text) != 0)
        return fail(why, ERR_BAD_REQUEST,
                    "the package is truncated or damaged: its data does not match the datahash in .PKGINFO");
    return e;
}

/* --- the release --- */

/* The upload's path is FOLDER/ARCHITECTURE/FILE, and each part is optional. A package for all architectures
 * that is uploaded to one of them is listed only there, because Alpine builds such packages for each. */
static enum err place_choose(struct upload *u, const char *own, const char **ret, struct why *why)
{
    struct arena *a = &u->arena;
    const char *file = path_file_name(u->path);
    struct apk_path p;

    if (*file && !text_has_suffix(file, ".apk"))
        return fail(why, ERR_BAD_REQUEST, "upload to a path that ends in '.apk', or in a slash");
    if (strcmp(own, "all") == 0) /* nfpm passes Debian's word on */
        own = APK_NOARCH;
    if (file == u->path) {
        *ret = own;
        return OK;
    }
    if (!apk_path_read(a, u->path, &p))
        return fail(why, ERR_BAD_REQUEST, "upload to a folder with a name like v3.22/main/");
    *ret = arena_printf(a, "%s%s", p.folder, p.architecture);
    if (strcmp(p.architecture, own) == 0)
        return OK;
    if (!apk_is_known_architecture(p.architecture))
        *ret = arena_printf(a, "%s/%s", *ret, own);
    else if (strcmp(own, APK_NOARCH) != 0)
        return fail(why, ERR_BAD_REQUEST, "the package is built for %.40s, but was uploaded to the folder %s",
                    own, p.architecture);
    return OK;
}

static enum err entry_write(struct upload *u, const struct control *c, const char *place, struct why *why)
{
    struct strbuf entry = strbuf_in(&u->arena);

    strbuf_printf(&entry, "C:Q1%s\n", base64_encode(&u->arena, c->sha1, sizeof c->sha1));
    for (unsigned i = 0; i < FIELDS; i++)
        if (i == ARCHITECTURE) /* Clients download from the folder with this name. */
            strbuf_printf(&entry, "A:%s\nS:%lld\n", path_file_name(place), (long long)u->file_size);
        else if (fields[i].letter && c->values[i].length)
            strbuf_printf(&entry, "%c:%s\n", fields[i].letter, c->values[i].text);
    strbuf_puts(&entry, "\n");
    if (entry.length > APK_ENTRY_MAX)
        return fail(why, ERR_TOO_BIG, "the fields of .PKGINFO exceed the limit of %zu KiB",
                    APK_ENTRY_MAX >> 10);
    u->release.entry = entry.text;
    return OK;
}

static enum err package_inspect(struct upload *u, int fd, struct why *why)
{
    struct control c = { 0 };
    const char *place = "";
    enum err e;

    if ((e = control_read(u, fd, &c, why)) || (e = fields_check(&c, why)) ||
        (e = place_choose(u, c.values[ARCHITECTURE].text, &place, why)) ||
        (e = entry_write(u, &c, place, why)) || (e = data_check(u, fd, &c, why)))
        return e;
    u->package = c.values[NAME].text;
    u->release.version = c.values[VERSION].text;
    const char *origin = c.values[ORIGIN].length ? c.values[ORIGIN].text : u->package;
    u->source = arena_printf(&u->arena, "%s %s", origin, u->release.version);
    u->release.variant = place;
    u->release.summary = c.values[SUMMARY].length ? c.values[SUMMARY].text : NULL;
    upload_name(u, arena_printf(&u->arena, "%s/%s-%s.apk", place, u->package, u->release.version),
                "application/octet-stream");
    return OK;
}

const struct publish apk_publish = {
    .body = PUBLISH_FILE,
    .file_limit = -1,
    .inspect = package_inspect,
    .fail = reply_fail,
};
