/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the shards of an upstream that has no repodata.json into one, so that the policy can filter it.
 *
 * A shard has the records of one package, in MessagePack. The work has two steps:
 *
 *   1. conda_shard_parts reads the list of shards, and names them, so that the registry fetches them.
 *   2. conda_shards_join appends each shard's records to the maps of repodata.json (conda_maps), as JSON.
 *
 * The second step notes unknown keys in `left_out`, and the packages whose shard is absent in `missing`. */
#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

/* --- the list --- */

struct listed {
    struct shard_reader reader;
    unsigned count;                       /* of all shards, also those beyond DOCUMENT_PARTS */
    const char *packages[DOCUMENT_PARTS]; /* of the first shards */
    const char *digests[DOCUMENT_PARTS];  /* in hex */
};

static void digest_note(struct shard_reader *r, const char *package, const unsigned char digest[32])
{
    struct listed *listed = container_of(r, struct listed, reader);
    char hex[65];

    hex_encode(digest, 32, hex);
    if (listed->count < DOCUMENT_PARTS) {
        listed->packages[listed->count] = arena_strdup(r->arena, package);
        listed->digests[listed->count] = arena_strdup(r->arena, hex);
    }
    listed->count++;
}

unsigned conda_shard_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    struct listed listed = { .reader = { .each = digest_note, .arena = a } };

    if (conda_shards_read(&listed.reader, s, NULL) || listed.count > room || listed.count > DOCUMENT_PARTS)
        return 0; /* conda_shards_join reports it. */
    const char *base = conda_url(a, listed.reader.shards_base ? listed.reader.shards_base : "./shards/", "");
    const char *url = url_resolve(a, s->url ? s->url : "", *base ? base : "./");
    for (unsigned i = 0; i < listed.count; i++) {
        conda_shard_document(a, conda_folder_of(a, d->path), url, listed.digests[i], &ret[i]);
        ret[i].optional = true;
    }
    return listed.count;
}

/* --- the shards --- */

struct join {
    struct buf maps[CONDA_MAP_COUNT]; /* their members, in JSON */
    json_t *left_out;
    struct arena *arena;
};

/* Appends `"KEY":VALUE`, unless one of them is missing. */
static void member_append(struct buf *members, const char *key, json_t *value)
{
    json_t *pair = key && value ? json_pack("{s:O}", key, value) : NULL;

    if (pair) {
        (void)buf_puts(members, members->length ? "," : "");
        (void)json_write(members, pair, JSON_EMBED);
    }
    json_decref(pair);
}

static void records_append(struct buf *members, struct cursor c)
{
    struct msgpack_item map = msgpack_next(&c);

    for (uint32_t i = 0; map.type == MSGPACK_MAP && i < map.size && !c.bad && !budget_spent(); i++) {
        json_t *key = conda_json_of(&c), *record = conda_json_of(&c);
        member_append(members, json_string_value(key), record);
        json_decref(key);
        json_decref(record);
    }
}

/* Reads a shard, or its "v3". False: it is not valid. */
/* NOLINTNEXTLINE(misc-no-recursion): it has two levels */
static bool maps_read(struct join *join, struct cursor c, bool is_in_v3)
{
    struct msgpack_item all = msgpack_next(&c);

    for (uint32_t i = 0; all.type == MSGPACK_MAP && i < all.size && !c.bad; i++) {
        struct msgpack_item key = msgpack_next(&c);
        struct cursor value = c;
        msgpack_skip(&c);
        if (key.type != MSGPACK_TEXT)
            return false;
        const struct conda_map *map = conda_map_of((struct span){ key.data, key.size }, is_in_v3);
        if (map)
            records_append(&join->maps[map - conda_maps], value);
        else if (!is_in_v3 && msgpack_is(&key, "v3"))
            maps_read(join, value, true);
        else if (msgpack_next(&value).size && !msgpack_is(&key, "removed"))
            json_object_set_new(
                join->left_out,
                arena_printf(join->arena, "%s%.*s", is_in_v3 ? "v3/" : "", (int)key.size, key.data),
                json_null());
    }
    return all.type == MSGPACK_MAP && !c.bad;
}

static enum err shard_read(struct join *join, const struct document_source *shard, struct why *why)
{
    struct buf text;

    buf_init(&text, CONDA_SHARD_MOST);
    enum err e = archive_unpack(shard->data, shard->size, &text, why);
    if (!e && !maps_read(join, cursor_of(text.data, text.length), false))
        e = fail(why, ERR_UPSTREAM, "a repodata shard from '%.60s' is not valid MessagePack", shard->repo);
    buf_free(&text);
    return e;
}

static enum err join_write(const struct join *join, struct buf *ret)
{
    (void)buf_puts(ret, "{");
    for (unsigned i = 0; i < CONDA_MAP_COUNT; i++) {
        bool begins_v3 = i && conda_maps[i].is_in_v3 && !conda_maps[i - 1].is_in_v3;
        if (buf_err(&join->maps[i]))
            return ERR_TOO_BIG;
        (void)buf_printf(ret, "%s%s\"%s\":{", i ? "," : "", begins_v3 ? "\"v3\":{" : "", conda_maps[i].key);
        (void)buf_add(ret, join->maps[i].data, join->maps[i].length);
        (void)buf_puts(ret, "}");
    }
    (void)buf_puts(ret, "}}");
    return buf_err(ret);
}

enum err conda_shards_join(const struct document_source *s, struct arena *a, struct buf *ret,
                           json_t *left_out, json_t *missing, struct why *why)
{
    struct listed listed = { .reader = { .each = digest_note, .arena = a } };
    struct join join = { .arena = a, .left_out = left_out };
    enum err e = conda_shards_read(&listed.reader, s, why);

    if (!e && listed.count > s->part_count)
        return fail(why, ERR_UPSTREAM,
                    "the upstream of '%.60s' has more than %d shards and no repodata.json; use a mirror that "
                    "has one",
                    s->repo, DOCUMENT_PARTS);
    for (unsigned i = 0; i < CONDA_MAP_COUNT; i++)
        buf_init(&join.maps[i], ret->limit);
    for (unsigned i = 0; !e && i < s->part_count; i++)
        if (s->parts[i].is_absent)
            json_object_set_new(missing, listed.packages[i], json_true());
        else
            e = shard_read(&join, &s->parts[i], why);
    if (!e && join_write(&join, ret))
        e = fail(why, ERR_UPSTREAM,
                 "the shards of '%.60s' exceed %zu MiB; use a mirror that has repodata.json", s->repo,
                 ret->limit >> 20);
    for (unsigned i = 0; i < CONDA_MAP_COUNT; i++)
        buf_free(&join.maps[i]);
    return e;
}
