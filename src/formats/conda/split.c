/* SPDX-License-Identifier: Apache-2.0 */
/* Splits the records that the policy allows into shards, and lists them (split.h).
 *
 * A channel does not fit into memory, and a package's records are spread over its maps. So the work has two
 * steps, which both append to the result:
 *
 *   1. Each run of records of one package becomes a *piece*, which is a valid shard.
 *   2. A package's only piece is its shard. Several pieces are read back and joined.
 *
 * Equal records give equal bytes, so all nodes name a shard alike, and clients keep those that have not
 * changed. A client can have an older list from another node. Therefore a package also gets the shards that
 * it had before each of its recent builds was listed. */
#include "src/formats/conda/split.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/archive/stream.h"
#include "pantera/base/budget.h"
#include "pantera/base/text.h"

enum { EARLIER_SHARDS_MAX = 64 }; /* of one package */
#define RUN_MAX MIB(1)
#define NEVER INT64_MAX

struct split_piece {
    const char *package, *member;
    struct document_file file;
    int64_t recent_from_ms; /* the date of its oldest recent build, or NEVER */
};

struct split_record {
    const struct conda_map *map;
    int64_t released_ms;
    size_t from, size; /* of its key and value in conda_split.text */
};

/* --- the records at hand --- */

static const struct split_record *records_of(const struct conda_split *s, size_t *ret_count)
{
    *ret_count = s->records.length / sizeof(struct split_record);
    return (const void *)s->records.data;
}

static void records_clear(struct conda_split *s)
{
    buf_clear(&s->text);
    buf_clear(&s->records);
}

/* The date of the newest record before `before_ms`. -1: there is no such record. */
static int64_t newest_date(const struct conda_split *s, int64_t before_ms)
{
    size_t count;
    const struct split_record *records = records_of(s, &count);
    int64_t newest_ms = -1;

    for (size_t i = 0; i < count; i++)
        if (records[i].released_ms < before_ms && records[i].released_ms > newest_ms)
            newest_ms = records[i].released_ms;
    return newest_ms;
}

/* --- one shard --- */

static void map_write(const struct conda_split *s, const struct conda_map *map, int64_t until_ms,
                      struct buf *ret)
{
    size_t count;
    const struct split_record *records = records_of(s, &count);
    uint32_t written = 0;

    msgpack_text(ret, map->key);
    size_t head = msgpack_map_begin(ret);
    for (size_t i = 0; i < count; i++) {
        if (records[i].map != map || records[i].released_ms > until_ms)
            continue;
        (void)buf_add(ret, s->text.data + records[i].from, records[i].size);
        written++;
    }
    msgpack_count_set(ret, head, written);
}

static void maps_write(const struct conda_split *s, bool is_in_v3, int64_t until_ms, struct buf *ret)
{
    for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++)
        if (map->is_in_v3 == is_in_v3)
            map_write(s, map, until_ms, ret);
}

/* Appends a shard of the records up to that date to the result. */
static struct document_file shard_write(struct conda_split *s, int64_t until_ms)
{
    struct document_file file = { .content_type = CONDA_SHARD_TYPE, .from = spool_length(s->spool, s->out) };
    size_t begin = s->out->length;
    unsigned char digest[32];
    char hex[65];

    buf_clear(&s->shard);
    msgpack_map(&s->shard, 5);
    msgpack_text(&s->shard, CONDA_MEMBER_KEY);
    msgpack_text(&s->shard, s->member);
    maps_write(s, false, until_ms, &s->shard);
    msgpack_text(&s->shard, "removed");
    msgpack_array(&s->shard, 0);
    msgpack_text(&s->shard, "v3");
    msgpack_map(&s->shard, 2);
    maps_write(s, true, until_ms, &s->shard);
    if (buf_err(&s->text) || buf_err(&s->records) || buf_err(&s->shard) ||
        archive_zstd_quickly(s->shard.data, s->shard.length, s->out))
        s->err = ERR_TOO_BIG;
    if (s->err)
        return file;
    file.size = s->out->length - begin;
    sha256(s->out->data + begin, file.size, digest);
    hex_encode(digest, sizeof digest, hex);
    file.name = arena_strdup(s->arena, hex);
    spool_drain(s->spool, s->out);
    return file;
}

/* --- step 1: pieces --- */

void conda_split_begin(struct conda_split *s, const struct document_request *q, struct buf *ret)
{
    *s = (struct conda_split){ .arena = q->arena, .spool = q->spool, .out = ret, .recent_from_ms = NEVER };
    buf_init(&s->text, CONDA_SHARD_MOST);
    buf_init(&s->records, CONDA_SHARD_MOST);
    buf_init(&s->shard, CONDA_SHARD_MOST);
}

static void run_end(struct conda_split *s)
{
    if (!s->records.length)
        return;
    s->pieces = arena_grow(s->arena, s->pieces, s->piece_count, sizeof *s->pieces);
    s->pieces[s->piece_count++] =
        (struct split_piece){ s->package, s->member, shard_write(s, NEVER), s->recent_from_ms };
    s->recent_from_ms = NEVER;
    records_clear(s);
}

void conda_split_add(struct conda_split *s, const char *member, const struct conda_map *map, struct span file,
                     struct span json, const struct conda_record *r, bool is_recent)
{
    bool is_same_package = s->package && strcmp(s->package, r->name) == 0;

    if (!is_same_package || s->text.length >= RUN_MAX)
        run_end(s);
    if (!is_same_package)
        s->package = arena_strdup(s->arena, r->name);
    s->member = member;
    if (is_recent && r->released_ms < s->recent_from_ms)
        s->recent_from_ms = r->released_ms;

    struct split_record record = { map, r->released_ms, .from = s->text.length };
    msgpack_json_key(&s->text, file);
    msgpack_json(&s->text, json, conda_digest_keys);
    record.size = s->text.length - record.from;
    (void)buf_add(&s->records, &record, sizeof record);
}

/* --- step 2: packages --- */

static void record_load(struct shard_visitor *v, const struct conda_map *map, struct cursor pair)
{
    struct conda_split *s = container_of(v, struct conda_split, visitor);
    struct split_record record = { map, .from = s->text.length, .size = cursor_left(&pair) };
    struct conda_record r;

    (void)buf_add(&s->text, pair.at, record.size);
    msgpack_skip(&pair);
    (void)conda_record_unpack(&pair, &r);
    record.released_ms = r.released_ms;
    (void)buf_add(&s->records, &record, sizeof record);
}

/* The buffer is drained only between shards, so a piece is either in the file or in the buffer. */
static enum err piece_read(const struct conda_split *s, const struct document_file *piece, char *ret)
{
    size_t drained = spool_length(s->spool, s->out) - s->out->length;

    if (piece->from < drained)
        return pread(s->spool->fd, ret, piece->size, (off_t)piece->from) == (ssize_t)piece->size ? OK
                                                                                                 : ERR_IO;
    memcpy(ret, s->out->data + (piece->from - drained), piece->size);
    return OK;
}

static void piece_load(struct conda_split *s, const struct document_file *piece)
{
    char *packed;

    buf_clear(&s->shard);
    s->visitor.record = record_load;
    s->err = buf_reserve(&s->shard, piece->size, &packed);
    if (!s->err)
        s->err = piece_read(s, piece, packed);
    if (!s->err)
        s->err = conda_shard_visit(&s->visitor, packed, piece->size, NULL);
}

static void file_add(struct conda_split *s, struct document_file file)
{
    s->files = arena_grow(s->arena, s->files, s->file_count, sizeof *s->files);
    s->files[s->file_count++] = file;
}

/* Builds leave the cooldown in the order of their dates. */
static void earlier_shards_write(struct conda_split *s, int64_t recent_from_ms)
{
    int64_t until_ms = newest_date(s, NEVER);

    for (unsigned i = 0; i < EARLIER_SHARDS_MAX && until_ms >= recent_from_ms && !budget_half_spent(); i++) {
        until_ms = newest_date(s, until_ms);
        if (until_ms >= 0)
            file_add(s, shard_write(s, until_ms));
    }
}

static void package_write(struct conda_split *s, const struct split_piece *pieces, size_t count,
                          struct msgpack_pairs *listed)
{
    int64_t recent_from_ms = NEVER;
    unsigned char digest[32];

    for (size_t i = 0; i < count; i++)
        if (pieces[i].recent_from_ms < recent_from_ms)
            recent_from_ms = pieces[i].recent_from_ms;
    s->member = pieces->member;
    bool needs_records = count > 1 || recent_from_ms != NEVER;
    for (size_t i = 0; needs_records && i < count && !s->err; i++)
        piece_load(s, &pieces[i].file);
    struct document_file shard = count > 1 ? shard_write(s, NEVER) : pieces->file;
    if (s->err || !hex_decode(shard.name, 2 * sizeof digest, digest))
        return;
    file_add(s, shard);
    listed->count++;
    msgpack_text(&listed->bytes, pieces->package);
    msgpack_bytes(&listed->bytes, digest, sizeof digest);
    earlier_shards_write(s, recent_from_ms);
    records_clear(s);
}

static int pieces_compare(const void *left, const void *right)
{
    const struct split_piece *a = left, *b = right;
    int order = strcmp(a->package, b->package);

    return order ? order : (a->file.from > b->file.from) - (a->file.from < b->file.from);
}

static void packages_write(struct conda_split *s, struct msgpack_pairs *listed)
{
    if (s->piece_count)
        qsort(s->pieces, s->piece_count, sizeof *s->pieces, pieces_compare);
    for (size_t first = 0, end = 0; first < s->piece_count && !s->err && !budget_spent(); first = end) {
        while (end < s->piece_count && strcmp(s->pieces[end].package, s->pieces[first].package) == 0)
            end++;
        package_write(s, &s->pieces[first], end - first, listed);
    }
}

enum err conda_split_end(struct conda_split *s, struct shard_list *list, struct document_answer *answer)
{
    run_end(s);
    packages_write(s, &list->shards);

    struct document_file file = { CONDA_SHARD_LIST, CONDA_SHARD_TYPE,
                                  .from = spool_length(s->spool, s->out) };
    enum err e = s->err ? s->err : conda_shard_list_write(list, s->out);
    file.size = spool_length(s->spool, s->out) - file.from;
    file_add(s, file);
    answer->files = s->files;
    answer->file_count = e ? 0 : s->file_count;
    buf_free(&s->text);
    buf_free(&s->records);
    buf_free(&s->shard);
    return e;
}
