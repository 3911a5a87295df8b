/* SPDX-License-Identifier: Apache-2.0 */
/* A text about a whole repository that only grows, such as RubyGems' /versions.
 *
 * It is stored in pieces. A new piece takes in the last ones that are not larger, so the sizes of the pieces
 * fall like the digits of a binary number: there are few of them, and a line is copied only log(n) times.
 *
 * state.json has "log": [[path of a piece, bytes], ...]. The file .suites/told/PACKAGE has what the text says
 * about the package, so that a change appends only what is new. */
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "src/packages/suite/suite_build.h"

#define TEXT_MOST MIB(64)
#define PIECE_LEAST KIB(16) /* a smaller piece is always taken in */
#define SHORTEN_FROM KIB(64)

/* --- writing --- */

static const char *told_path(struct arena *a, const char *package)
{
    return arena_printf(a, ".suites/told/%s", package);
}

/* As suite_read. After a reset the text is empty, and the old file is retired: then *ret is NULL. */
static bool told_read(struct suite_make *m, const char *package, const struct buf **ret)
{
    const char *path = told_path(&m->arena, package);

    *ret = NULL;
    return suite_is_retired(m->state, path) || suite_read(m, path, ret);
}

static enum err tell_package(struct suite_make *m, const char *package, struct why *why)
{
    struct arena *a = &m->arena;
    const struct buf *before;
    struct releases all;
    bool is_addition;

    (void)told_read(m, package, &before);
    const char *told = before && before->data ? before->data : "", *now = told;
    enum err e = suite_releases_read(m, package, &all, &is_addition, why);
    if (!e)
        e = m->kind->tell(&all, is_addition, package, told, &now, &m->lines, why);
    if (!e && strcmp(now, told) != 0)
        (void)buf_puts(&suite_output(m, told_path(a, package), "text/plain", TEXT_MOST)->data, now);
    return e;
}

static enum err tell_all(struct suite_make *m, struct why *why)
{
    const struct buf *file;
    enum err e = suite_state_read(m, why);

    if (e)
        return e;
    bool waits = !suite_releases_ready(m);
    for (unsigned i = 0; i < m->row_count; i++)
        waits = !told_read(m, m->rows[i].package, &file) || waits;
    if (waits)
        return ERR_AGAIN;
    buf_init(&m->lines, TEXT_MOST);
    for (unsigned i = 0; i < m->row_count && !e; i++)
        e = tell_package(m, m->rows[i].package, why);
    m->placed = !e;
    return e;
}

static size_t piece_size(const json_t *log, size_t i)
{
    return (size_t)json_integer_value(json_array_get(json_array_get(log, i), 1));
}

static const char *piece_path(const json_t *log, size_t i)
{
    return json_string_value(json_array_get(json_array_get(log, i), 0));
}

/* Replaces the text by a shorter one, if that saves at least a quarter: clients must then read all of it. */
static void shorten(struct suite_make *m, struct buf *text)
{
    struct buf shorter;

    buf_init(&shorter, TEXT_MOST);
    m->kind->shorten(text->data, text->length, &shorter);
    if (!buf_err(&shorter) && shorter.length < text->length / 4 * 3) {
        buf_clear(text);
        (void)buf_add(text, shorter.data, shorter.length);
    }
    buf_free(&shorter);
}

static enum err piece_write(struct suite_make *m, json_t *log, struct why *why)
{
    size_t count = json_array_size(log), first = count, size = m->lines.length;
    const struct buf *piece;
    bool waits = false;
    char name[17];

    while (first && (piece_size(log, first - 1) < PIECE_LEAST || piece_size(log, first - 1) <= size)) {
        size += piece_size(log, --first);
        waits = !suite_read(m, piece_path(log, first), &piece) || waits;
    }
    if (waits)
        return ERR_AGAIN;
    random_hex(name, 8);
    const char *path = shard_path(&m->arena, name);
    struct buf *text = &suite_output(m, path, "text/plain", TEXT_MOST)->data;
    for (size_t i = first; i < count; i++) {
        (void)suite_read(m, piece_path(log, i), &piece);
        if (!piece->data)
            return fail(why, ERR_INTERNAL, "index file '%s' is missing from repository '%s'",
                        piece_path(log, i), m->repo);
        (void)buf_add(text, piece->data, piece->length);
        suite_retire(m, piece_path(log, i));
    }
    (void)buf_add(text, m->lines.data, m->lines.length);
    if (!first && size >= SHORTEN_FROM)
        shorten(m, text);
    if (buf_err(text))
        return fail(why, ERR_TOO_BIG, "the index of repository '%s' is too large", m->repo);
    while (json_array_size(log) > first)
        json_array_remove(log, json_array_size(log) - 1);
    json_array_append_new(log, json_pack("[s, I]", path, (json_int_t)text->length));
    return OK;
}

enum err suite_log_make(struct suite_make *m, struct why *why)
{
    enum err e = m->placed ? OK : tell_all(m, why);

    if (e || (!m->lines.length && !m->output_count))
        return e;
    if (!json_object_get(m->state, "log"))
        json_object_set_new(m->state, "log", json_array());
    if (m->lines.length)
        e = piece_write(m, json_object_get(m->state, "log"), why);
    if (!e)
        suite_state_write(m);
    return e;
}

/* --- reading --- */

const char *suite_log_path(struct arena *a, const char *path, const char *package)
{
    (void)a, (void)path, (void)package;
    return SUITE_STATE;
}

unsigned suite_log_parts(const struct document_source *s, const struct document *d, struct arena *a,
                         struct document *ret, unsigned room)
{
    static const struct document_kind piece = { .name = "log-piece", .limit = TEXT_MOST };
    DOCUMENT_NAMED(piece);
    json_t *state = s->proxied ? NULL : json_loadb(s->data, s->size, 0, NULL);
    const json_t *log = json_object_get(state, "log");
    unsigned count = 0;

    (void)d;
    for (; count < json_array_size(log) && count < room; count++)
        ret[count] = (struct document){ .kind = &piece, .path = arena_strdup(a, piece_path(log, count)) };
    json_decref(state);
    return count;
}
