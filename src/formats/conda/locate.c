/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/locate.c: finds the record of a file that a proxy serves, in the cheapest index that
 * upstream has: the list of shards and one shard, else repodata.json.zst, else repodata.json.
 *
 * An index is parsed once, into a table that is cached until upstream changes the index:
 *
 *     base_url, or an empty line
 *     the URL of the shards, or an empty line for repodata.json
 *     PACKAGE <tab> DIGEST OF ITS SHARD                             for a list of shards
 *     FILE <tab> DIGEST <tab> SIZE <tab> DATE <tab> NAME <tab> VERSION <tab> ENTRY     for repodata.json
 *
 * ENTRY is the record itself (served.c), or empty. conda_locate gets one table or shard at a time. With the
 * table of shards, it only names what to read next: the package's shard, and then repodata.json. */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"
#include "src/formats/conda/text.h"

enum { NAME_COLUMN = 4 }; /* in the table of a repodata.json, counted from 0 */

static const struct document_kind shards_table, packed_table, plain_table;

/* --- tables --- */

static void url_line(struct buf *ret, struct arena *a, const struct document_source *s, const char *folder)
{
    const char *url = folder && *folder ? url_resolve(a, s->url ? s->url : "", conda_url(a, folder, "")) : "";

    (void)buf_printf(ret, "%.*s\n", (int)strcspn(url, "\n"), url);
}

struct shard_lines {
    struct shard_reader reader;
    struct buf text;
};

static void shard_line(struct shard_reader *r, const char *package, const unsigned char digest[32])
{
    char hex[65];

    hex_encode(digest, 32, hex);
    (void)buf_printf(&container_of(r, struct shard_lines, reader)->text, "%s\t%s\n", package, hex);
}

static enum err shards_tabulate(const struct document_source *s, struct arena *a, struct buf *ret,
                                struct why *why)
{
    struct shard_lines lines = { .reader = { .each = shard_line, .arena = a } };

    buf_init(&lines.text, ret->limit);
    enum err e = conda_shards_read(&lines.reader, s, why);
    const char *shards = lines.reader.shards_base ? lines.reader.shards_base : "./shards/";
    url_line(ret, a, s, lines.reader.files_base);
    url_line(ret, a, s, *shards ? shards : "./");
    (void)buf_add(ret, lines.text.data, lines.text.length);
    buf_free(&lines.text);
    return e;
}

/* Every download reads the table, so only the first records of a very large channel keep their text. */
#define ENTRIES_MAX MIB(32)

static void entry_write(const char *map, struct span record, struct buf *ret)
{
    size_t begin = ret->length;

    (void)buf_printf(ret, "%s %.*s", map, (int)record.size, record.at);
    for (size_t i = begin; i < ret->length; i++)
        if (ret->data[i] == '\n' || ret->data[i] == '\r') /* JSON has them only between values. */
            ret->data[i] = ' ';
}

static void record_lines(struct span_stream *records, const struct conda_map *map, struct buf *ret,
                         struct spool *spool)
{
    struct conda_record r;

    for (struct span file; span_stream_key(records, &file);) {
        char hex[65] = "";
        struct span record = span_stream_value(records);
        if (conda_record_read(record, false, &r, NULL))
            continue;
        if (r.digests.kinds == DIGEST_SHA256)
            hex_encode(r.digests.sha256, sizeof r.digests.sha256, hex);
        else if (r.digests.kinds == DIGEST_MD5)
            hex_encode(r.digests.md5, sizeof r.digests.md5, hex);
        (void)buf_printf(ret, "%.*s%s\t%s\t%lld\t%lld\t%s\t%s\t", (int)file.size, file.at, map->suffix, hex,
                         (long long)r.size, (long long)r.released_ms, r.name, r.version);
        if (spool_length(spool, ret) < ENTRIES_MAX)
            entry_write(map->name, record, ret);
        (void)buf_puts(ret, "\n");
        spool_drain(spool, ret);
    }
}

static enum err repodata_tabulate(const struct document_request *q, const struct document_source *s,
                                  struct buf *ret, struct why *why)
{
    struct repodata_reader r;

    repodata_open(&r, s);
    url_line(ret, q->arena, s, repodata_base_url(&r, q->arena));
    (void)buf_puts(ret, "\n");
    for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++)
        if (repodata_enter(&r, map))
            record_lines(&r.json, map, ret, q->spool);
    return repodata_close(&r, OK, why);
}

static enum err table_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    (void)count, (void)answer;
    return q->kind == &shards_table ? shards_tabulate(sources, q->arena, ret, why)
                                    : repodata_tabulate(q, sources, ret, why);
}

/* --- the forms of the index. The variant is the name under which the proxy caches repodata.json --- */

static struct document table_document(struct arena *a, const struct document_kind *kind, const char *folder,
                                      const char *variant)
{
    struct document d;

    if (kind == &shards_table)
        d = conda_document(a, kind, folder, CONDA_SHARDS, CONDA_SHARD_LIST);
    else if (kind == &packed_table)
        d = conda_document(a, kind, folder, CONDA_PACKED_REPODATA, CONDA_PACKED_REPODATA);
    else
        d = conda_document(a, kind, folder, variant, "repodata.json");

    d.variant = variant;
    d.composed = true;
    return d;
}

/* document_kind.instead: upstream lacks this form of the index, so the next one is tried. */
static bool next_form(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = table_document(a, d->kind == &shards_table ? &packed_table : &plain_table,
                          conda_folder_of(a, d->path), d->variant);
    return true;
}

static const struct document_kind shards_table = {
    .name = "conda-shards-table", .limit = CONDA_LIST_MOST, .compose = table_compose, .instead = next_form
};
static const struct document_kind packed_table = { .name = "conda-packed-table",
                                                   .limit = CONDA_REPODATA_MOST,
                                                   .streamed = true,
                                                   .compose = table_compose,
                                                   .instead = next_form };
DOCUMENT_NAMED(packed_table);
static const struct document_kind plain_table = {
    .name = "conda-table", .limit = CONDA_REPODATA_MOST, .streamed = true, .compose = table_compose
};

struct document conda_locate_index(struct arena *a, const char *folder, bool passes)
{
    return table_document(a, &shards_table, folder, passes ? "repodata.json" : CONDA_RECORDS);
}

/* --- finding a file --- */

static enum err not_listed(const struct file_want *want, struct why *why)
{
    return fail(why, ERR_NOT_FOUND, "'%.200s' is not in the upstream index", want->path);
}

static void facts_set(const struct conda_record *r, struct arena *a, struct file_facts *ret)
{
    ret->package = arena_strdup(a, r->name);
    ret->version = arena_strdup(a, r->version);
    ret->digests = r->digests;
    ret->size = r->size;
    ret->released_ms = r->released_ms;
}

/* A channel can keep the shard of a package after it has removed all builds. */
static bool shard_has_records(const struct buf *text)
{
    for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++) {
        struct cursor c = cursor_of(text->data, text->length);
        if (conda_map_enter(&c, map) && msgpack_next(&c).size > 0)
            return true;
    }
    return false;
}

static enum err shard_find(const struct document_source *shard, const struct file_want *want, struct arena *a,
                           struct file_facts *ret, struct why *why)
{
    struct conda_record r;
    struct buf text;
    bool found = false;

    buf_init(&text, CONDA_SHARD_MOST);
    enum err e = archive_unpack(shard->data, shard->size, &text, why);
    if (!e)
        ret->presence = shard_has_records(&text) ? PACKAGE_PRESENT : PACKAGE_ABSENT;
    for (const struct conda_map *map = conda_maps; !e && !found && map < conda_maps + CONDA_MAP_COUNT;
         map++) {
        const char *key = text_without_suffix(a, path_file_name(want->path), map->suffix);
        struct cursor c = cursor_of(text.data, text.length);
        found = key && conda_map_enter(&c, map) && msgpack_enter(&c, key);
        struct cursor record = c;
        found = found && conda_record_unpack(&c, &r);
        if (found)
            ret->entry = conda_entry_of_shard(a, map->name, record);
    }
    buf_free(&text);
    if (found)
        facts_set(&r, a, ret);
    return e || found ? e : not_listed(want, why);
}

/* A copy of what follows the key. NULL: the line has another key. */
static char *line_after_key(const char *line, const char *key, struct arena *a)
{
    size_t length = strlen(key);

    return strncmp(line, key, length) == 0 && line[length] == '\t' ? arena_strdup(a, line + length + 1)
                                                                   : NULL;
}

static char *table_find(struct input *table, const char *key, struct arena *a)
{
    char *rest = NULL;

    for (const char *line; !rest && (line = input_line(table));)
        rest = line_after_key(line, key, a);
    return rest;
}

static bool is_record_of(const char *line, const char *package)
{
    size_t length = strlen(package);

    if (strncmp(line, package, length) != 0 || line[length] != '-')
        return false;
    for (unsigned column = 0; line && column < NAME_COLUMN; column++)
        line = strchr(line + 1, '\t');
    return line && strncmp(line + 1, package, length) == 0 && line[length + 1] == '\t';
}

/* As table_find, for the table of a repodata.json. Notes whether the table has the file's package. */
static char *record_find(struct input *table, const struct file_want *want, struct arena *a,
                         struct file_facts *ret)
{
    const char *file = path_file_name(want->path);
    char *rest = NULL;

    for (const char *line; !rest && (line = input_line(table));) {
        if (want->package && is_record_of(line, want->package))
            ret->presence = PACKAGE_PRESENT;
        rest = line_after_key(line, file, a);
    }
    return rest;
}

static const char *line_copy(struct input *table, struct arena *a)
{
    const char *line = input_line(table);

    return line ? arena_strdup(a, line) : "";
}

/* The file's name suggests the shard. If that one lacks the file, only repodata.json can tell its package. */
static void shard_choose(struct input *table, const char *shards_url, const struct file_want *want,
                         struct arena *a, struct file_facts *ret)
{
    const char *folder = conda_folder_of(a, want->index->path);
    const char *hex = want->package ? table_find(table, want->package, a) : NULL;
    struct document *next = arena_alloc(a, 2 * sizeof *next);
    unsigned count = 0;

    if (hex && conda_shard_document(a, folder, shards_url, hex, next))
        count++;
    next[count++] = table_document(a, &packed_table, folder, want->index->variant);
    if (!hex)
        ret->presence = PACKAGE_ABSENT;
    ret->next = next;
    ret->next_count = count;
}

static void line_read(char *line, struct file_facts *ret)
{
    char *columns[5];

    for (unsigned i = 0; i < 5; i++)
        columns[i] = strsep(&line, "\t");
    if (!columns[4])
        return;
    size_t digits = strlen(columns[0]);
    if (digits == 64 && hex_decode(columns[0], digits, ret->digests.sha256))
        ret->digests.kinds = DIGEST_SHA256;
    else if (digits == 32 && hex_decode(columns[0], digits, ret->digests.md5))
        ret->digests.kinds = DIGEST_MD5;
    ret->size = strtoll(columns[1], NULL, 10);
    ret->released_ms = strtoll(columns[2], NULL, 10);
    ret->package = columns[3];
    ret->version = columns[4];
    ret->entry = line && *line ? line : NULL;
}

enum err conda_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                      struct file_facts *ret, struct why *why)
{
    const char *file = path_file_name(want->path);
    struct input table;

    if (want->index->kind == &conda_shard_kind)
        return shard_find(index, want, a, ret, why);
    document_input(index, &table);
    const char *base = line_copy(&table, a), *shards_url = line_copy(&table, a);
    char *line = *shards_url ? NULL : record_find(&table, want, a, ret);

    if (*shards_url)
        shard_choose(&table, shards_url, want, a, ret);
    else if (line)
        line_read(line, ret);
    ret->url = *base ? conda_url(a, base, percent_encode(a, file, false)) : NULL;
    return input_end(&table, *shards_url || line ? OK : not_listed(want, why), why);
}
