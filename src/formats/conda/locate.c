/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/locate.c: finds the record of a file that a proxy serves, in the cheapest index that
 * upstream has: the list of shards and one shard, else repodata.json.zst, else repodata.json.
 *
 * An index is parsed once, into a table that is cached until upstream changes the index:
 *
 *     base_url, or an empty line
 *     the URL of the shards, or an empty line for repodata.json
 *     PACKAGE <tab> DIGEST OF ITS SHARD                             for a list of shards
 *     FILE <tab> DIGEST <tab> SIZE <tab> DATE <tab> NAME <tab> VERSION     for repodata.json */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

static const struct document_kind shards_table, packed_table, plain_table;
static const struct document_kind shard_kind = { .name = "conda-shard", .limit = CONDA_LIST_MOST };
static const char *const record_maps[] = { "packages", "packages.conda", NULL };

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

    buf_init(&lines.text, CONDA_REPODATA_MOST);
    enum err e = conda_shards_read(&lines.reader, s, why);
    const char *shards = lines.reader.shards_base ? lines.reader.shards_base : "./shards/";
    url_line(ret, a, s, lines.reader.files_base);
    url_line(ret, a, s, *shards ? shards : "./");
    (void)buf_add(ret, lines.text.data, lines.text.length);
    buf_free(&lines.text);
    return e;
}

static void record_lines(struct span records, struct buf *ret)
{
    struct span_walk w = span_walk(records);
    struct conda_record r;

    for (struct span file, record; !budget_spent() && span_next(&w, &file, &record);) {
        char hex[65] = "";
        if (conda_record_read(record, false, &r, NULL))
            continue;
        if (r.digests.kinds == DIGEST_SHA256)
            hex_encode(r.digests.sha256, sizeof r.digests.sha256, hex);
        else if (r.digests.kinds == DIGEST_MD5)
            hex_encode(r.digests.md5, sizeof r.digests.md5, hex);
        (void)buf_printf(ret, "%.*s\t%s\t%lld\t%lld\t%s\t%s\n", (int)file.size, file.at, hex,
                         (long long)r.size, (long long)r.released_ms, r.name, r.version);
    }
}

static enum err repodata_tabulate(const struct document_source *s, const char *text, size_t size,
                                  struct arena *a, struct buf *ret, struct why *why)
{
    struct span all;

    if (!span_read(text, size, &all) || !span_object(all))
        return fail(why, ERR_UPSTREAM, "the repodata.json of '%.60s' is not a JSON object", s->repo);
    struct span base = span_get(span_get(all, "info"), "base_url");
    url_line(ret, a, s, base.at ? json_string_value(json_in(a, span_json(base))) : NULL);
    (void)buf_puts(ret, "\n");
    for (const char *const *map = record_maps; *map; map++)
        record_lines(span_get(all, *map), ret);
    return OK;
}

/* An index that is too large to be unpacked names no file. Clients can still read it, so their downloads must
 * not fail. */
static enum err packed_tabulate(const struct document_source *s, struct arena *a, struct buf *ret,
                                struct why *why)
{
    struct buf text;

    buf_init(&text, CONDA_REPODATA_MOST);
    enum err e = archive_unpack(s->data, s->size, &text, why);
    if (!e)
        e = repodata_tabulate(s, text.data, text.length, a, ret, why);
    else if (buf_err(&text))
        e = buf_puts(ret, "\n\n");
    buf_free(&text);
    return e;
}

static enum err table_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    (void)count, (void)answer;
    if (sources->kind == &shards_table)
        return shards_tabulate(sources, q->arena, ret, why);
    if (sources->kind == &packed_table)
        return packed_tabulate(sources, q->arena, ret, why);
    return repodata_tabulate(sources, sources->data, sources->size, q->arena, ret, why);
}

/* --- the forms of the index. The variant is the name under which the proxy caches repodata.json --- */

static struct document table_document(struct arena *a, const struct document_kind *kind, const char *folder,
                                      const char *variant)
{
    struct document d =
        kind == &shards_table   ? conda_document(a, kind, folder, CONDA_SHARDS, CONDA_SHARD_LIST)
        : kind == &packed_table ? conda_document(a, kind, folder, "repodata.json.zst", "repodata.json.zst")
                                : conda_document(a, kind, folder, variant, "repodata.json");

    d.variant = variant;
    d.composed = true;
    return d;
}

static bool next_form(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = table_document(a, d->kind == &shards_table ? &packed_table : &plain_table,
                          conda_folder_of(a, d->path), d->variant);
    return true;
}

static const struct document_kind shards_table = {
    .name = "conda-shards-table", .limit = CONDA_LIST_MOST, .compose = table_compose, .instead = next_form
};
static const struct document_kind packed_table = {
    .name = "conda-packed-table", .limit = CONDA_REPODATA_MOST, .compose = table_compose, .instead = next_form
};
static const struct document_kind plain_table = { .name = "conda-table",
                                                  .limit = CONDA_REPODATA_MOST,
                                                  .compose = table_compose };

struct document conda_locate_index(struct arena *a, const char *folder, bool passes)
{
    return table_document(a, &shards_table, folder, passes ? "repodata.json" : CONDA_RECORDS);
}

/* --- finding a file --- */

static enum err not_listed(const struct file_want *want, struct why *why)
{
    return fail(why, ERR_NOT_FOUND, "'%.200s' is not in upstream's index", want->path);
}

static void facts_set(const struct conda_record *r, struct arena *a, struct file_facts *ret)
{
    ret->package = arena_strdup(a, r->name);
    ret->version = arena_strdup(a, r->version);
    ret->digests = r->digests;
    ret->size = r->size;
    ret->released_ms = r->released_ms;
}

/* Moves the cursor from a map to the value of `key`. False: the map has no such key. */
static bool map_enter(struct cursor *c, const char *key)
{
    struct msgpack_item map = msgpack_next(c);

    for (uint32_t i = 0; map.type == MSGPACK_MAP && i < map.size && !c->bad; i++) {
        struct msgpack_item name = msgpack_next(c);
        if (msgpack_is(&name, key))
            return true;
        msgpack_skip(c);
    }
    return false;
}

static enum err shard_find(const struct document_source *shard, const struct file_want *want, struct arena *a,
                           struct file_facts *ret, struct why *why)
{
    struct conda_record r;
    struct buf text;
    bool found = false;

    buf_init(&text, CONDA_REPODATA_MOST);
    enum err e = archive_unpack(shard->data, shard->size, &text, why);
    for (const char *const *map = record_maps; !e && !found && *map; map++) {
        struct cursor c = cursor_of(text.data, text.length);
        found =
            map_enter(&c, *map) && map_enter(&c, path_file_name(want->path)) && conda_record_unpack(&c, &r);
    }
    buf_free(&text);
    if (found)
        facts_set(&r, a, ret);
    return e || found ? e : not_listed(want, why);
}

/* A copy of what follows the key in its line, or NULL. */
static char *table_find(const struct document_source *table, const char *key, struct arena *a)
{
    const char *start = arena_printf(a, "\n%s\t", key);
    const char *line = memmem(table->data, table->size, start, strlen(start));

    return line ? arena_strndup(a, line + strlen(start), strcspn(line + strlen(start), "\n")) : NULL;
}

/* The file's name suggests the shard. If that one lacks the file, only repodata.json can tell its package. */
static void shard_choose(const struct document_source *table, const char *shards_url,
                         const struct file_want *want, struct arena *a, struct file_facts *ret)
{
    const char *folder = conda_folder_of(a, want->index->path);
    const char *hex = want->package ? table_find(table, want->package, a) : NULL;
    struct document *next = arena_alloc(a, 2 * sizeof *next);
    struct digest_values digest = { .kinds = DIGEST_SHA256 };
    unsigned count = 0;

    if (hex && strlen(hex) == 64 && hex_decode(hex, 64, digest.sha256))
        next[count++] = (struct document){
            .kind = &shard_kind,
            .path = arena_printf(a, ".index/%s/shard/%s", folder, hex),
            .url_path = arena_printf(a, "%s%s" CONDA_SHARD_SUFFIX, shards_url, hex),
            .forever = true,
            .expected = arena_memdup(a, &digest, sizeof digest),
        };
    next[count++] = table_document(a, &packed_table, folder, want->index->variant);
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
}

enum err conda_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                      struct file_facts *ret, struct why *why)
{
    const char *file = path_file_name(want->path);

    if (want->index->kind == &shard_kind)
        return shard_find(index, want, a, ret, why);
    const char *base = arena_strndup(a, index->data, strcspn(index->data, "\n"));
    const char *second = index->data + strlen(base) + 1;
    char *line = *second == '\n' ? table_find(index, file, a) : NULL;

    if (*second != '\n')
        shard_choose(index, arena_strndup(a, second, strcspn(second, "\n")), want, a, ret);
    else if (line)
        line_read(line, ret);
    else
        return not_listed(want, why);
    ret->url = *base ? conda_url(a, base, percent_encode(a, file, false)) : NULL;
    return OK;
}
