/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/path.c: parses paths of a Maven 2 repository. A path that does not fit the
 * layout is a plain file, never an error. */
#include "src/formats/maven/path.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "pantera/base/text.h"
#include "src/formats/maven/version.h"

static const struct {
    const char *suffix;
    enum digest_kind kind;
} suffixes[] = {
    { ".md5", DIGEST_MD5 },
    { ".sha1", DIGEST_SHA1 },
    { ".sha256", DIGEST_SHA256 },
    { ".sha512", DIGEST_SHA512 },
};
enum { SUFFIXES = sizeof suffixes / sizeof *suffixes };

const char *maven_suffix(enum digest_kind kind)
{
    for (unsigned i = 0; i < SUFFIXES; i++)
        if (suffixes[i].kind == kind)
            return suffixes[i].suffix;
    return "";
}

const void *maven_digest(const struct digest_values *d, enum digest_kind kind, size_t *ret_size)
{
    switch (kind) {
    case DIGEST_MD5: *ret_size = sizeof d->md5; return d->md5;
    case DIGEST_SHA1: *ret_size = sizeof d->sha1; return d->sha1;
    case DIGEST_SHA512: *ret_size = sizeof d->sha512; return d->sha512;
    default: *ret_size = sizeof d->sha256; return d->sha256;
    }
}

const char *maven_parent(struct arena *a, const char *folder)
{
    const char *slash = strrchr(folder, '/');

    return slash ? arena_strndup(a, folder, (size_t)(slash - folder)) : "";
}

static const char *exchange(struct arena *a, const char *text, char from, char to)
{
    char *copy = arena_strdup(a, text);

    for (char *c = copy; *c; c++)
        if (*c == from)
            *c = to;
    return copy;
}

const char *maven_slashes(struct arena *a, const char *group)
{
    return exchange(a, group, '.', '/');
}

const char *maven_dots(struct arena *a, const char *folder)
{
    return exchange(a, folder, '/', '.');
}

const char *maven_package(struct arena *a, const struct maven_path *p)
{
    if (p->artifact)
        return arena_printf(a, "%s.%s", p->group, p->artifact);
    const char *coordinates =
        p->release && isdigit((unsigned char)*p->release) ? maven_coordinates(a, p) : NULL;
    return coordinates ? exchange(a, coordinates, ':', '.') : NULL;
}

/* Finds the version's folder, which has at least two folders above it: the last one that begins
 * with a digit (Ivy's layouts have folders below it, as in org.example/lib/1.0/jars/lib.jar),
 * otherwise the file's own folder. */
static void read_place(struct arena *a, struct maven_path *p)
{
    const char *begin = p->folder, *found = NULL, *last = NULL;

    for (unsigned depth = 0; begin; depth++) {
        if (depth >= 2) {
            last = begin;
            found = *begin >= '0' && *begin <= '9' ? begin : found;
        }
        begin = strchr(begin, '/');
        begin = begin ? begin + 1 : NULL;
    }
    if (!last)
        return;
    found = found ? found : last;
    p->home = arena_strndup(a, p->folder, (size_t)(found - p->folder - 1));
    p->release = arena_strndup(a, found, strcspn(found, "/"));
}

/* sbt puts its plugins at ORGANISATION/MODULE/scala_2.12/sbt_1.0/VERSION. */
static const char *without_sbt_folders(struct arena *a, const char *home)
{
    if (!home || strncmp(path_file_name(home), "sbt_", 4) != 0)
        return home;
    const char *scala = maven_parent(a, home), *module = maven_parent(a, scala);
    return strncmp(path_file_name(scala), "scala_", 6) == 0 && strchr(module, '/') ? module : home;
}

const char *maven_coordinates(struct arena *a, const struct maven_path *p)
{
    const char *folder = without_sbt_folders(a, p->home), *group;

    if (p->artifact)
        return arena_printf(a, "%s:%s", p->group, p->artifact);
    if (p->kind == MAVEN_METADATA)
        folder =
            maven_version_is_snapshot(path_file_name(p->folder)) ? maven_parent(a, p->folder) : p->folder;
    group = folder ? maven_parent(a, folder) : "";
    return *group ? arena_printf(a, "%s:%s", strchr(group, '.') ? group : maven_dots(a, group),
                                 path_file_name(folder))
                  : NULL;
}

bool maven_is_ivy_descriptor(struct arena *a, const char *name, const char *version)
{
    return strcmp(name, "ivy.xml") == 0 ||
           (version && strcmp(name, arena_printf(a, "ivy-%s.xml", version)) == 0);
}

int64_t maven_timestamp_end_ms(const char *timestamp)
{
    struct tm time = { 0 };

    if (!strptime(timestamp, "%Y%m%d.%H%M%S", &time))
        return 0;
    return (int64_t)timegm(&time) * 1000 + 999;
}

/* --- coordinates --- */

/* The length of "20260102.030405-6" at the start of `text`; 0: not found. */
static size_t stamp_length(const char *text)
{
    size_t digits;

    if (strspn(text, "0123456789") != 8 || text[8] != '.' || strspn(text + 9, "0123456789") != 6 ||
        text[15] != '-')
        return 0;
    digits = strspn(text + 16, "0123456789");
    return digits && digits < 10 ? 16 + digits : 0;
}

/* Parses the text after the version: "-classifier.ext" or ".ext". A classifier can contain dots
 * ("linux-x86_64-2.12"), so only the last part is the extension, except for a few archive types
 * with two parts, and for signatures, which include the extension of the signed file. */
static bool read_tail(struct arena *a, const char *tail, struct maven_path *p)
{
    static const char *const doubles[] = { ".tar.gz", ".tar.bz2", ".tar.xz", ".tar.zst", ".tar.Z" };
    const char *end = tail + strlen(tail), *dot;

    if (*tail == '.') {
        p->extension = tail + 1;
        return tail[1] != 0;
    }
    if (*tail != '-')
        return false;
    if (end - tail > 4 && strcmp(end - 4, ".asc") == 0)
        end -= 4;
    for (dot = end - 1; dot > tail && *dot != '.';)
        dot--;
    for (size_t i = 0; i < sizeof doubles / sizeof *doubles; i++) {
        size_t n = strlen(doubles[i]);
        if ((size_t)(end - tail) > n && strncmp(end - n, doubles[i], n) == 0)
            dot = end - n;
    }
    if (dot <= tail + 1 || !dot[1])
        return false;
    p->classifier = arena_strndup(a, tail + 1, (size_t)(dot - tail - 1));
    p->extension = dot + 1;
    return true;
}

/* Parses the version after "artifact-" in a file's name. For snapshots it is more precise than the
 * folder's name. */
static bool read_version(struct arena *a, const char *text, struct maven_path *p)
{
    size_t n = strlen(p->version), base = n - strlen("SNAPSHOT"), stamp;

    if (strncmp(text, p->version, n) == 0 && (text[n] == '.' || text[n] == '-')) {
        p->file_version = p->version;
        return read_tail(a, text + n, p);
    }
    if (!p->snapshot || strncmp(text, p->version, base) != 0 || !(stamp = stamp_length(text + base)))
        return false;
    p->timestamp = arena_strndup(a, text + base, 15);
    p->build = (unsigned)strtoul(text + base + 16, NULL, 10);
    p->file_version = arena_strndup(a, text, base + stamp);
    return read_tail(a, text + base + stamp, p);
}

static bool read_coordinates(struct arena *a, struct maven_path *p)
{
    const char *outer = maven_parent(a, p->folder), *group = maven_parent(a, outer);
    size_t n;

    p->version = path_file_name(p->folder);
    p->artifact = path_file_name(outer);
    p->group = maven_dots(a, group);
    n = strlen(p->artifact);
    if (!*p->group || !n || strncmp(p->name, p->artifact, n) != 0 || p->name[n] != '-')
        return false;
    p->snapshot = maven_version_is_snapshot(p->version);
    return read_version(a, p->name + n + 1, p);
}

void maven_path_parse(struct arena *a, const char *path, struct maven_path *ret)
{
    size_t n = strlen(path);
    struct maven_path found;

    *ret = (struct maven_path){ .file = path };
    for (unsigned i = 0; i < SUFFIXES; i++) {
        size_t m = strlen(suffixes[i].suffix);
        if (n > m && strcmp(path + n - m, suffixes[i].suffix) == 0 && path[n - m - 1] != '/') {
            ret->checksum = suffixes[i].kind;
            ret->file = arena_strndup(a, path, n - m);
        }
    }
    ret->folder = maven_parent(a, ret->file);
    ret->name = path_file_name(ret->file);
    if (strcmp(ret->name, "maven-metadata.xml") == 0) {
        ret->kind = MAVEN_METADATA;
        return;
    }
    read_place(a, ret);
    found = *ret;
    if (!read_coordinates(a, &found))
        return;
    *ret = found;
    ret->kind = MAVEN_ARTIFACT;
    ret->release = ret->version;
    ret->home = maven_parent(a, ret->folder);
}
