/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the images of a host from a list: a table with the column IMAGE, as `docker ps` and `podman ps`
 * print it, or lines of the form "IMAGE [NAME [ID]]". The agent reads a list because a runtime's socket would
 * give it root.
 *
 * A list that may be incomplete is rejected, because the server would stop protecting what it lacks.
 *
 * Lines after a header go to row_read, which finds the cells by the header's positions. Without a header,
 * they go to words_read. */
#include <string.h>

#include "agent.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"

#define ADVICE "use the output of `docker ps --no-trunc`"
#define BLANKS " \t\r"
#define IMAGE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:/@-"

enum { NO_COLUMN = -1, SHORT_ID_DIGITS = 12, ID_DIGITS = 64 };

/* Where a table's columns begin, in characters. */
struct columns {
    int id, image, name, status;
};

static int column_find(const char *header, const char *title)
{
    size_t length = strlen(title);

    for (const char *at = header; (at = strstr(at, title)); at += length) {
        bool is_first_word = at == header || (at - header >= 2 && at[-1] == ' ' && at[-2] == ' ');
        bool is_last_word = !at[length] || at[length] == '\r' || strncmp(at + length, "  ", 2) == 0;
        if (is_first_word && is_last_word)
            return (int)(at - header);
    }
    return NO_COLUMN;
}

static struct columns columns_find(const char *header)
{
    struct columns columns = { .id = column_find(header, "CONTAINER ID"),
                               .image = column_find(header, "IMAGE"),
                               .name = column_find(header, "NAMES"),
                               .status = column_find(header, "STATUS") };

    if (columns.name == NO_COLUMN)
        columns.name = column_find(header, "NAME");
    return columns;
}

/* The tags would be lost, and so would the images of a second column. */
static bool header_is_ambiguous(const char *header)
{
    const char *second = strstr(strstr(header, "IMAGE") + 1, "IMAGE");

    return column_find(header, "TAG") != NO_COLUMN ||
           (second && strncmp(second, "IMAGE ID", strlen("IMAGE ID")) != 0);
}

/* Where this column begins in the row. NULL: the row is shorter, or is not aligned with the header. */
static const char *cell_start(const char *row, int column)
{
    const char *at = row;

    for (int i = 0; i < column && *at; i++) {
        size_t size = utf8_sequence(at, strlen(at));
        at += size ? size : 1;
    }
    if (column == NO_COLUMN || strchr(BLANKS, *at) || (at > row && at[-1] != ' '))
        return NULL;
    return at;
}

static const char *cell_word(struct arena *a, const char *row, int column)
{
    const char *at = cell_start(row, column);

    return at ? arena_strndup(a, at, strcspn(at, BLANKS)) : NULL;
}

/* A table with short container ids also cuts the digests off its images. */
static bool row_is_truncated(struct arena *a, const char *row, const struct columns *columns)
{
    const char *id = cell_word(a, row, columns->id);

    return id && strlen(id) == SHORT_ID_DIGITS;
}

static enum err row_read(struct arena *a, const char *row, const struct columns *columns,
                         struct image_use *ret, struct why *why)
{
    const char *status = cell_word(a, row, columns->status);

    ret->image = cell_word(a, row, columns->image);
    ret->name = cell_word(a, row, columns->name);
    ret->is_running = !status || (strcmp(status, "Exited") != 0 && strcmp(status, "Created") != 0);
    if (!ret->image)
        return fail(why, ERR_BAD_REQUEST, "the IMAGE column is empty");
    const char *after = cell_start(row, columns->image) + strlen(ret->image);
    if (after[0] == ' ' && !strchr(BLANKS, after[1])) /* Two blanks end a cell. */
        return fail(why, ERR_BAD_REQUEST, "the IMAGE column has more than one word");
    if (row_is_truncated(a, row, columns) && !strchr(path_file_name(ret->image), ':'))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' has no tag, and its digest may be truncated", ret->image);
    return OK;
}

/* A container's name has none of the separators in an image's reference. But `docker inspect` begins it with
 * a slash, and `docker ps` can list the names of links, as in "db,web/db". */
static bool are_swapped(const char *image, const char *name)
{
    if (*image == '/')
        return true;
    return name && !strpbrk(image, ":/@") && strpbrk(name, ":/@") && !strchr(name, ',');
}

static bool looks_like_tag(const char *word)
{
    const char *number = word + (*word == 'v');
    size_t digits = strspn(number, "0123456789");

    return strcmp(word, "latest") == 0 || (digits && (!number[digits] || number[digits] == '.'));
}

static bool is_bare_id(const char *word)
{
    return strlen(word) == ID_DIGITS && strspn(word, "0123456789abcdef") == ID_DIGITS;
}

static enum err words_read(struct arena *a, char *line, struct image_use *ret, struct why *why)
{
    char *rest = NULL;

    ret->image = strtok_r(line, BLANKS, &rest);
    ret->name = strtok_r(NULL, BLANKS, &rest);
    ret->image_id = strtok_r(NULL, BLANKS, &rest);
    ret->is_running = true;
    if (ret->name && ret->name[0] == '/')
        ret->name++;
    if (ret->image_id && is_bare_id(ret->image_id)) /* as Podman prints it */
        ret->image_id = arena_printf(a, "sha256:%s", ret->image_id);
    bool has_bad_id = ret->image_id && !image_id_digest(ret->image_id);
    if (has_bad_id || strtok_r(NULL, BLANKS, &rest))
        return fail(why, ERR_BAD_REQUEST,
                    "expected an image, optionally followed by a name and a full image ID");
    if (are_swapped(ret->image, ret->name))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' looks like a container name, but the image must come first", ret->image);
    if (ret->name && looks_like_tag(ret->name) && !strpbrk(path_file_name(ret->image), ":@"))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' looks like a tag; write IMAGE:TAG", ret->name);
    if (ret->name && strpbrk(ret->name, ":@"))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' looks like a second image, but each needs its own line",
                    ret->name);
    return OK;
}

/* Rejects what tools print around or between images, such as quotes, brackets and commas. */
static enum err image_check(const char *image, struct why *why)
{
    if (image[strspn(image, IMAGE_CHARACTERS)] || text_has_suffix(image, ":"))
        return fail(why, ERR_BAD_REQUEST, "expected an image, but found '%.80s'", image);
    return OK;
}

/* Once a tag has moved, a runtime shows the image's id instead. */
static enum err id_read(struct arena *a, struct image_use *use, struct why *why)
{
    const char *name = url_after_scheme(use->image); /* as in "docker://sha256:ID" */

    if (name)
        use->image = name;
    const char *hex =
        use->image + (strncmp(use->image, "sha256:", strlen("sha256:")) == 0 ? strlen("sha256:") : 0);
    size_t digits = strspn(hex, "0123456789abcdef");
    bool is_id = !hex[digits] && digits >= SHORT_ID_DIGITS;

    if ((is_id && digits != ID_DIGITS) || strstr(use->image, "…") || strstr(use->image, "..."))
        return fail(why, ERR_BAD_REQUEST, "'%.80s' is truncated, so it does not identify an image",
                    use->image);
    if (is_id)
        use->image_id = arena_printf(a, "sha256:%s", hex);
    return OK;
}

/* True for NAME:TAG, NAME@DIGEST and HOST.DOMAIN/NAME. Other text can also be a container's ID, or a part of
 * an error message. */
static bool is_surely_image(const char *image)
{
    const char *name = path_file_name(image), *version = strpbrk(name, ":@");
    const char *letter = strpbrk(name, "abcdefghijklmnopqrstuvwxyz"), *slash = strchr(image, '/');

    if (version)
        return letter && letter < version;
    return slash && memchr(image, '.', (size_t)(slash - image));
}

enum err container_list_collect(struct arena *a, const char *text, struct inventory *ret, struct why *why)
{
    struct columns columns = { NO_COLUMN, NO_COLUMN, NO_COLUMN, NO_COLUMN };
    char *rest = arena_strdup(a, text), *line;
    bool is_doubtful = true; /* until one line clearly names an image */
    struct why reason;

    if (!text[strspn(text, BLANKS "\n")])
        return fail(why, ERR_BAD_REQUEST,
                    "the list is empty, so the command that produced it may have failed; " ADVICE);
    if (text[strlen(text) - 1] != '\n')
        return fail(why, ERR_BAD_REQUEST, "the list does not end with a newline, so it may be truncated");
    for (unsigned number = 1; (line = strsep(&rest, "\n")); number++) {
        struct image_use use = { .namespace = "", .kind = "Container" };
        if (!line[strspn(line, BLANKS)] || *line == '#')
            continue;
        if (column_find(line, "IMAGE") != NO_COLUMN) {
            if (header_is_ambiguous(line))
                return fail(why, ERR_BAD_REQUEST,
                            "line %u of the list: the table must have one IMAGE column that includes the "
                            "tag; " ADVICE,
                            number);
            columns = columns_find(line);
            continue;
        }
        enum err e = columns.image == NO_COLUMN ? words_read(a, line, &use, &reason)
                                                : row_read(a, line, &columns, &use, &reason);
        bool has_id_column = use.image_id != NULL;
        if (e != OK || id_read(a, &use, &reason) != OK || image_check(use.image, &reason) != OK)
            return fail(why, ERR_BAD_REQUEST, "line %u of the list: %s; " ADVICE, number, reason.text);
        if (columns.image != NO_COLUMN || has_id_column || is_surely_image(use.image))
            is_doubtful = false;
        if (row_is_truncated(a, line, &columns))
            ret->warning = "the input omits the digest from NAME:TAG@DIGEST, so retention rules may delete "
                           "images that are pinned by digest; " ADVICE;
        if (!use.name)
            use.name = use.image;
        inventory_add(ret, &use);
    }
    if (is_doubtful && json_object_size(ret->uses) > 0)
        return fail(
            why, ERR_BAD_REQUEST,
            "no line has a tag, digest, registry or image ID, so this may not be a list of images; write "
            "NAME:TAG, or " ADVICE);
    return OK;
}
