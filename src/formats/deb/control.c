/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/control.c: reads control files (deb822(5)), and makes the entry of a binary package
 * (deb(5), deb-control(5)): its control file, with the fields that apt needs to get the package. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/deb/deb.h"

static bool is_control_tar(const char *path, void *arg)
{
    (void)arg;
    return strncmp(path, "control.tar", 11) == 0 && (!path[11] || path[11] == '.');
}

/* The value of a field; NULL: the control file does not have it. */
static const char *field(struct arena *a, const char *control, const char *name)
{
    size_t n = strlen(name);

    for (const char *line = control; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        if (strncasecmp(line, name, n) != 0 || line[n] != ':')
            continue;
        const char *value = line + n + 1, *end = value + strcspn(value, "\n");
        while (value < end && isspace((unsigned char)*value))
            value++;
        while (end > value && isspace((unsigned char)end[-1]))
            end--;
        return arena_strndup(a, value, (size_t)(end - value));
    }
    return NULL;
}

/* Entries must be UTF-8, but old packages are not. Leaves out carriage returns and empty lines, which would
 * end the entry. */
static const char *control_clean(struct arena *a, const char *text, size_t size)
{
    char *clean = arena_alloc(a, 3 * size + 2), *at = clean;

    for (size_t i = 0; i < size;) {
        size_t n = utf8_sequence(text + i, size - i);
        bool empty = text[i] == '\n' && (at == clean || at[-1] == '\n');
        if (text[i] && text[i] != '\r' && !empty) {
            memcpy(at, n ? text + i : "\xef\xbf\xbd", n ? n : 3);
            at += n ? n : 3;
        }
        i += n ? n : 1;
    }
    if (at > clean && at[-1] != '\n')
        *at = '\n';
    return clean;
}

/* Debian Policy §5.6.1, §5.6.12: package names and versions. */
static bool consists_of(const char *s, const char *more, size_t least)
{
    size_t n = 0;

    while (s && (islower((unsigned char)s[n]) || isdigit((unsigned char)s[n]) ||
                 (s[n] && n && strchr(more, s[n]))))
        n++;
    return s && !s[n] && n >= least;
}

bool deb_is_name(const char *s)
{
    return consists_of(s, "+-.", 2);
}

bool deb_is_version(const char *s)
{
    size_t n = s ? strspn(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.+~:-") : 0;

    return n && !s[n] && isalnum((unsigned char)*s) && n <= 200;
}

/* deb-version(7): dpkg refuses a package if the epoch is not a number, or if another part is empty. */
static bool has_version_parts(const char *version)
{
    const char *colon = strchr(version, ':'), *upstream = colon ? colon + 1 : version;

    if (colon && (version + strspn(version, "0123456789") != colon || colon - version > 9))
        return false;
    return *upstream && *upstream != '-' && !text_has_suffix(upstream, "-");
}

/* The rest of a line, with the indented lines after it. */
static const char *value_of(struct arena *a, const char *value)
{
    const char *end = strchr(value, '\n');

    while (end[1] == ' ' || end[1] == '\t')
        end = strchr(end + 1, '\n');
    return arena_strndup(a, value, (size_t)(end - value));
}

/* Debian Policy §5.1: a line begins a field or continues one. `seen`: the names so far, in lower case. */
static enum err line_check(struct arena *a, const char *line, json_t *seen, struct why *why)
{
    size_t blanks = strspn(line, " \t"), n = 0;

    if (blanks && !isspace((unsigned char)line[blanks]) && json_object_size(seen))
        return OK;
    while (isgraph((unsigned char)line[n]) && line[n] != ':')
        n++;
    if (!n || line[n] != ':' || *line == '#' || *line == '-')
        return fail(why, ERR_BAD_REQUEST,
                    "the control file has a line that is neither 'Field: value' nor indented text: '%.60s'",
                    arena_strndup(a, line, strcspn(line, "\n")));
    char *name = arena_strndup(a, line, n);
    for (char *c = name; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    if (strstr(" filename size md5sum sha1 sha256 sha512 ", arena_printf(a, " %s ", name)))
        return fail(why, ERR_BAD_REQUEST,
                    "the control file contains the field '%.*s', which is reserved for indexes", (int)n,
                    line);
    if (json_object_get(seen, name))
        return fail(why, ERR_BAD_REQUEST, "duplicate field '%.60s' in the control file", name);
    if (deb_is_relation_field(line, n) && !deb_relations_valid(value_of(a, line + n + 1)))
        return fail(why, ERR_BAD_REQUEST,
                    "apt cannot parse the field '%.*s'; it must look like 'a (>= 1.0), b | c'", (int)n, line);
    json_object_set_new(seen, name, json_true());
    return OK;
}

/* The text goes into an index as it is. So apt must read in it what we read: else one package could make the
 * suite unreadable, or appear under the name of another. */
enum err deb_stanza_check(struct arena *a, const char *control, struct why *why)
{
    json_t *seen = json_object();
    enum err e = OK;

    for (const char *line = control; *line && !e; line = strchr(line, '\n') + 1)
        e = line_check(a, line, seen, why);
    json_decref(seen);
    return e;
}

enum err deb_control_read(struct upload *u, const char *text, size_t size, const char *name, const char **ret,
                          struct why *why)
{
    const char *control = control_clean(&u->arena, text, size);
    const char *package = field(&u->arena, control, name), *version = field(&u->arena, control, "Version");
    enum err e = deb_stanza_check(&u->arena, control, why);

    if (e)
        return e;
    if (!deb_is_name(package))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid package name; use lowercase letters, digits, '+', '-' and '.'",
                    package ? package : "");
    if (!deb_is_version(version) || !has_version_parts(version))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid package version; use one such as 1.0-1 or 2:1.0~rc1",
                    version ? version : "");
    u->package = package;
    u->release.version = version;
    *ret = control;
    return OK;
}

const char *deb_file_stem(struct upload *u)
{
    const char *colon = strchr(u->release.version, ':'); /* file names have no epoch */

    return arena_printf(&u->arena, "%s_%s", u->package, colon ? colon + 1 : u->release.version);
}

void deb_entry(struct upload *u, const char *kind, const char *text)
{
    struct deb_place place = deb_place_of(&u->arena, u->config, u->repo, u->path);

    u->release.variant = arena_printf(&u->arena, "%s %s/%s", kind, place.suite, place.component);
    u->release.entry = arena_printf(&u->arena, "%s %s %s\n%s", place.suite, place.component, kind, text);
    if (u->release.file_count) /* the path of a list has its place already */
        deb_place_mark(u, &place);
}

/* --- binary packages --- */

const char *deb_control_source(struct arena *a, const char *control)
{
    const char *package = field(a, control, "Package"), *version = field(a, control, "Version");

    return package && version ? deb_source_package(a, field(a, control, "Source"), package, version) : NULL;
}

static enum err binary_describe(struct upload *u, const char *control, struct why *why)
{
    struct arena *a = &u->arena;
    const char *architecture = field(a, control, "Architecture");
    char md5[33], sha256[65];

    if (!consists_of(architecture, "-", 2) || strcmp(architecture, "source") == 0)
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a valid architecture",
                    architecture ? architecture : "");
    upload_name(u, arena_printf(a, "%s_%s.deb", deb_file_stem(u), architecture),
                "application/vnd.debian.binary-package");
    u->source = deb_control_source(a, control);
    hex_encode(u->digests->md5, 16, md5);
    hex_encode(u->digests->sha256, 32, sha256);
    deb_entry(u, architecture,
              arena_printf(a, "%sFilename: %s\nSize: %lld\nMD5sum: %s\nSHA256: %s\n\n", control,
                           u->release.files[0].path, (long long)u->file_size, md5, sha256));
    return OK;
}

/* Adds up the members of the ar archive, up to the one with the package's files. */
struct outline {
    int64_t end;
    bool has_data;
};

static enum archive_step outline_add(const struct archive_member *m, void *arg)
{
    enum { AR_HEADER = 60 };
    struct outline *o = arg;

    o->end += o->end % 2 + AR_HEADER + m->size;
    o->has_data = strncmp(m->path, "data.tar", 8) == 0;
    return o->has_data ? ARCHIVE_STOP : ARCHIVE_SKIP;
}

static enum err completeness_check(const struct upload *u, int fd, struct why *why)
{
    struct outline o = { .end = sizeof "!<arch>\n" - 1 };
    const struct archive_limits limits = { .unpacked_bytes = INT64_MAX };
    enum err e = archive_walk(fd, ARCHIVE_AR, &limits, &(struct archive_visit){ outline_add, NULL, &o }, why);

    if (!e && (!o.has_data || o.end > u->file_size))
        e = fail(why, ERR_BAD_REQUEST, "the package is truncated: its data.tar is missing or incomplete");
    return e;
}

static enum err binary_inspect(struct upload *u, int fd, struct why *why)
{
    const struct archive_place outer = { ARCHIVE_AR, is_control_tar, NULL };
    const struct archive_place inner = { ARCHIVE_TAR, archive_is_exactly, (void *)(uintptr_t) "control" };
    const char *control = NULL;
    struct buf text;

    buf_init(&text, DEB_CONTROL_MOST);
    enum err e = archive_find_inside(fd, &outer, &inner, &text, why);
    if (e == ERR_NOT_FOUND)
        e = fail(why, ERR_BAD_REQUEST, "this is not a Debian package: it has no control file");
    if (!e)
        e = completeness_check(u, fd, why);
    if (!e)
        e = deb_control_read(u, text.data, text.length, "Package", &control, why);
    buf_free(&text);
    return e ? e : binary_describe(u, control, why);
}

const struct publish deb_binary = {
    .body = PUBLISH_FILE,
    .file_limit = -1,
    .digests = DIGEST_MD5,
    .inspect = binary_inspect,
    .fail = reply_fail,
};
