/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/control.c: reads the control file of a package (deb(5), deb-control(5)) and makes its entry
 * for indexes: a line "SUITE COMPONENT ARCHITECTURE", then the control file with the fields that apt needs to
 * get the package. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/archive.h"
#include "pantera/limits.h"
#include "pantera/text.h"
#include "src/formats/deb/deb.h"

#define CONTROL_MOST KIB(256)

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

static bool is_version(const char *s)
{
    size_t n = s ? strspn(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.+~:-") : 0;

    return n && !s[n] && isalnum((unsigned char)*s) && n <= 200;
}

static enum err control_check(const char *package, const char *version, const char *architecture,
                              struct why *why)
{
    if (!consists_of(package, "+-.", 2))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not the name of a package: lower-case letters, digits, '+', '-' and '.'",
                    package ? package : "");
    if (!is_version(version))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not a version of a package", version ? version : "");
    if (!consists_of(architecture, "-", 2) || strcmp(architecture, "source") == 0)
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is not an architecture", architecture ? architecture : "");
    return OK;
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
        return fail(why, ERR_BAD_REQUEST, "the control file has a field '%.*s', which is for indexes", (int)n,
                    line);
    if (json_object_get(seen, name))
        return fail(why, ERR_BAD_REQUEST, "the control file has the field '%.60s' twice", name);
    json_object_set_new(seen, name, json_true());
    return OK;
}

/* The text goes into an index as it is. So apt must read in it what we read: else one package could make the
 * suite unreadable, or appear under the name of another. */
static enum err syntax_check(struct arena *a, const char *control, struct why *why)
{
    json_t *seen = json_object();
    enum err e = OK;

    for (const char *line = control; *line && !e; line = strchr(line, '\n') + 1)
        e = line_check(a, line, seen, why);
    json_decref(seen);
    return e;
}

enum err deb_inspect(struct upload *u, int fd, struct why *why)
{
    const struct archive_place outer = { ARCHIVE_AR, is_control_tar, NULL };
    const struct archive_place inner = { ARCHIVE_TAR, archive_is_exactly, (void *)(uintptr_t) "control" };
    struct arena *a = &u->arena;
    struct buf text;

    buf_init(&text, CONTROL_MOST);
    enum err e = archive_find_inside(fd, &outer, &inner, &text, why);
    const char *control = e ? "" : control_clean(a, text.data, text.length);
    buf_free(&text);
    if (e)
        return e == ERR_NOT_FOUND
                   ? fail(why, ERR_BAD_REQUEST, "this is not a Debian package: it has no control file")
                   : e;
    const char *package = field(a, control, "Package"), *version = field(a, control, "Version");
    const char *architecture = field(a, control, "Architecture");
    if ((e = syntax_check(a, control, why)) || (e = control_check(package, version, architecture, why)))
        return e;
    struct deb_place place = deb_place_of(a, u->config, u->repo, u->path);
    const char *colon = strchr(version, ':'); /* file names have no epoch */
    const char *file = arena_printf(a, "%s_%s_%s.deb", package, colon ? colon + 1 : version, architecture);
    char md5[33], sha256[65];
    hex_encode(u->digests->md5, 16, md5);
    hex_encode(u->digests->sha256, 32, sha256);
    u->package = package;
    u->release.version = version;
    u->release.variant = arena_printf(a, "%s %s/%s", architecture, place.suite, place.component);
    u->release.entry = arena_printf(
        a, "%s %s %s\n%sFilename: %s/%s/%s\nSize: %lld\nMD5sum: %s\nSHA256: %s\n\n", place.suite,
        place.component, architecture, control, package, version, file, (long long)u->file_size, md5, sha256);
    upload_name(u, file, "application/vnd.debian.binary-package");
    return OK;
}
