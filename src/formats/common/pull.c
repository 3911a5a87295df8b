/* SPDX-License-Identifier: Apache-2.0 */
/* Fills in the download commands of clients.def. Users paste them into shells, and
 * uploaders choose the paths, so every word with special characters is quoted. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "src/formats/common/clients.h"

/* --- coordinates from paths --- */

unsigned path_segments(struct arena *a, const char *path, const char *ret[PATH_SEGMENTS],
                       const char **ret_rest)
{
    const char *end = path + strlen(path), *at = end;
    unsigned n = 0;

    while (n < PATH_SEGMENTS && end > path) {
        for (at = end; at > path && at[-1] != '/';)
            at--;
        ret[n++] = arena_strndup(a, at, (size_t)(end - at));
        end = at > path ? at - 1 : path;
    }
    *ret_rest = at > path ? arena_strndup(a, path, (size_t)(at - 1 - path)) : "";
    return n;
}

/* name/version/file... */
void coordinates_of_folders(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *first = strchr(path, '/'), *second = first ? strchr(first + 1, '/') : NULL;

    if (!second)
        return;
    ret->name = arena_strndup(a, path, (size_t)(first - path));
    ret->version = arena_strndup(a, first + 1, (size_t)(second - first - 1));
}

/* folder/1.2.3/name-1.2.3.suffix: how src/packages names files */
void coordinates_of_release(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *s[PATH_SEGMENTS], *rest;

    if (path_segments(a, path, s, &rest) < 3)
        return;
    const char *end = strstr(s[0], arena_printf(a, "-%s", s[1]));
    if (end && end != s[0])
        *ret = (struct coordinates){ NULL, arena_strndup(a, s[0], (size_t)(end - s[0])), s[1] };
}

void coordinates_of_stem(struct arena *a, const char *stem, char mark, struct coordinates *ret)
{
    const char *dash = stem ? strchr(stem, '-') : NULL;

    while (dash && (dash == stem || !isdigit((unsigned char)dash[1 + (dash[1] == 'v')])))
        dash = strchr(dash + 1, '-');
    if (!dash)
        return;
    const char *end = strrchr(dash + 1, mark);
    ret->name = arena_strndup(a, stem, (size_t)(dash - stem));
    ret->version = end ? arena_strndup(a, dash + 1, (size_t)(end - dash - 1)) : dash + 1;
}

/* any/folder/name-1.2.3.tgz, or another name of a tar file */
void coordinates_of_archive(struct arena *a, const char *path, struct coordinates *ret)
{
    static const char *const suffixes[] = { ".tgz", ".tar.gz", ".tar.bz2", ".tar", NULL };

    for (unsigned i = 0; !ret->name && suffixes[i]; i++)
        coordinates_of_stem(a, text_without_suffix(a, path_file_name(path), suffixes[i]), 0, ret);
}

/* [artifacts/]vendor/package/.../package-1.2.3.zip, or .tgz */
void coordinates_of_vendor(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *first, *second, *file, *stem;
    struct coordinates found = { 0 };

    path += strncmp(path, "artifacts/", 10) == 0 ? 10 : 0;
    first = strchr(path, '/');
    second = first ? strchr(first + 1, '/') : NULL;
    if (!second)
        return;
    file = strrchr(path, '/') + 1;
    stem = text_without_suffix(a, file, ".zip");
    coordinates_of_archive(a, stem ? arena_printf(a, "%s.tgz", stem) : file, &found);
    if (!found.version)
        return;
    ret->name = arena_strndup(a, path, (size_t)(second - path));
    ret->version = found.version;
}

/* --- lines --- */

static const struct {
    const char *format;
    const char *lines;
} rows[] = {
#define PULL(format, lines) { #format, lines },
#define SETUP(...)
#include "src/formats/common/clients.def"
#undef PULL
#undef SETUP
};
enum { ROWS = sizeof rows / sizeof *rows };

struct pull {
    struct arena *arena;
    const struct pull_place *place;
    const char *repo, *path;
    struct coordinates at;
};

/* The value of a placeholder. NULL: this path does not have it. */
static const char *value_of(const struct pull *p, const char *name, size_t length)
{
    struct arena *a = p->arena;
    const char *repo = percent_encode(a, p->repo, false),
               *path = p->path ? percent_encode(a, p->path, true) : "";
    const struct {
        const char *name, *value;
    } values[] = {
        { "url", *path ? arena_printf(a, "%s/%s/%s", p->place->url, repo, path) : NULL },
        { "repo_url", arena_printf(a, "%s/%s", p->place->url, repo) },
        { "host", p->place->host },
        { "repo", p->repo },
        { "group", p->at.group },
        { "name", p->at.name },
        { "version", p->at.version },
    };

    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        if (strlen(values[i].name) == length && strncmp(values[i].name, name, length) == 0)
            return values[i].value && *values[i].value ? values[i].value : NULL;
    return NULL;
}

/* Adds a word, in single quotes if it has characters that a shell might interpret. */
static void quote(struct buf *line, const char *word)
{
    bool plain = true;

    for (const char *c = word; *c; c++)
        plain = plain && (isalnum((unsigned char)*c) || strchr("@%+=:,./_-", *c));
    if (plain) {
        (void)buf_puts(line, word);
        return;
    }
    (void)buf_puts(line, "'");
    for (const char *c = word; *c; c++)
        (void)(*c == '\'' ? buf_puts(line, "'\\''") : buf_add(line, c, 1));
    (void)buf_puts(line, "'");
}

/* Fills in one word of a line. False: the path lacks a value that the word needs. */
static bool word_fill(const struct pull *p, const char *from, size_t length, struct buf *word)
{
    for (size_t i = 0; i < length; i++) {
        const char *close = from[i] == '{' ? memchr(from + i, '}', length - i) : NULL;
        const char *value = close ? value_of(p, from + i + 1, (size_t)(close - from) - i - 1) : NULL;
        if (!close) {
            (void)buf_add(word, from + i, 1);
            continue;
        }
        /* A value with a leading '-' would be taken for an option. */
        if (!value || (i == 0 && *value == '-'))
            return false;
        (void)buf_puts(word, value);
        i = (size_t)(close - from);
    }
    return true;
}

/* Fills in a line. NULL: the line must be left out. */
static const char *line_fill(const struct pull *p, const char *from, size_t length)
{
    const char *text = NULL;
    struct buf line, word;
    bool good = true;

    buf_init(&line, KIB(64));
    buf_init(&word, KIB(32));
    while (good && length) {
        const char *blank = memchr(from, ' ', length);
        size_t n = blank ? (size_t)(blank - from) : length, step = blank ? n + 1 : n;
        buf_clear(&word);
        good = word_fill(p, from, n, &word) && !buf_err(&word);
        if (good && line.length)
            (void)buf_puts(&line, " ");
        if (good)
            quote(&line, word.data);
        from += step;
        length -= step;
    }
    if (good && !buf_err(&line))
        text = arena_strndup(p->arena, line.data, line.length);
    buf_free(&word);
    buf_free(&line);
    return text;
}

unsigned format_pull(struct arena *a, const char *format, const struct pull_place *place, const char *repo,
                     const char *path, const char *ret[PULL_LINES])
{
    struct pull p = { .arena = a, .place = place, .repo = repo, .path = path };
    unsigned n = 0, row = 0;

    while (row < ROWS && strcmp(rows[row].format, format) != 0)
        row++;
    row = row == ROWS ? 0 : row;
    if (path && format_clients(format)->coordinates)
        format_clients(format)->coordinates(a, path, &p.at);
    else if (!path)
        p.at = (struct coordinates){ .name = place->name, .version = place->version };
    for (const char *line = rows[row].lines; *line;) {
        size_t length = strcspn(line, "\n");
        const char *text = n < PULL_LINES ? line_fill(&p, line, length) : NULL;
        if (text)
            ret[n++] = text;
        line += length + (line[length] == '\n');
    }
    return n || row == 0 ? n : format_pull(a, rows[0].format, place, repo, path, ret);
}
