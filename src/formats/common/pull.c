/* SPDX-License-Identifier: Apache-2.0 */
/* Fills in the download commands of clients.def. Users paste them into shells, and
 * uploaders choose the paths, so every word with special characters is quoted. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/values.h"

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
#include "src/formats/common/clients.def"
#undef PULL
};
enum { ROWS = sizeof rows / sizeof *rows };

/* Adds a word, in single quotes if it has characters that a shell might interpret. */
static void quote(struct strbuf *line, const char *word)
{
    bool plain = true;

    for (const char *c = word; *c; c++)
        plain = plain && (isalnum((unsigned char)*c) || strchr("@%+=:,./_-", *c));
    if (plain)
        strbuf_puts(line, word);
    else
        strbuf_printf(line, "'%s'", text_replace(line->arena, word, "'", "'\\''"));
}

/* Fills in a line word by word. NULL: the line must be left out. */
static const char *line_fill(struct arena *a, const json_t *values, char *words)
{
    struct strbuf line = strbuf_in(a);

    for (const char *written; (written = strsep(&words, " "));) {
        const char *word = values_fill(a, values, written, strlen(written));

        /* A value with a leading '-' would be taken for an option. */
        if (!word || (*written == '{' && *word == '-'))
            return NULL;
        strbuf_puts(&line, line.length ? " " : "");
        if (strchr(written, '"')) /* the table quotes this word itself, and puts only {id} into it */
            strbuf_puts(&line, word);
        else
            quote(&line, word);
    }
    return line.text;
}

static const char *unless_empty(const char *text)
{
    return text && *text ? text : NULL;
}

static json_t *values_of_package(struct arena *a, const char *format, const struct pull_place *place,
                                 const char *repo, const char *path)
{
    json_t *values = values_of_place(a, place, repo);
    struct coordinates at = { 0 };

    if (!path)
        at = (struct coordinates){ .name = place->name, .version = place->version };
    else if (format_clients(format)->coordinates)
        format_clients(format)->coordinates(a, path, &at);
    values_set(values, "file_url",
               unless_empty(path) ? arena_printf(a, "%s/%s/%s", place->url, percent_encode(a, repo, false),
                                                 percent_encode(a, path, true))
                                  : NULL);
    values_set(values, "repo", repo);
    values_set(values, "known_as", place->known_as ? place->known_as : repo);
    values_set(values, "group", unless_empty(at.group));
    values_set(values, "name", unless_empty(at.name));
    values_set(values, "version", unless_empty(at.version));
    values_set_condition(a, values, "named", unless_empty(at.name) && unless_empty(at.version));
    return values;
}

unsigned format_pull(struct arena *a, const char *format, const struct pull_place *place, const char *repo,
                     const char *path, const char *ret[PULL_LINES])
{
    const json_t *values = values_of_package(a, format, place, repo, path);
    unsigned n = 0, row = 0;

    while (row < ROWS && strcmp(rows[row].format, format) != 0)
        row++;
    row = row == ROWS ? 0 : row;
    for (char *lines = arena_strdup(a, rows[row].lines); lines && n < PULL_LINES;) {
        const char *text = line_fill(a, values, strsep(&lines, "\n"));
        if (text)
            ret[n++] = text;
    }
    return n || row == 0 ? n : format_pull(a, rows[0].format, place, repo, path, ret);
}
