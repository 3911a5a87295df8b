/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the shards of an upstream that has no repodata.json into one, so that the policy can filter it.
 *
 * A shard has the records of one package, in MessagePack. The work has two steps:
 *
 *   1. conda_shard_parts reads the list of shards, and names them, so that the registry fetches them.
 *   2. conda_shards_join appends each shard's records to the maps of repodata.json (conda_maps), as JSON.
 *
 * The second step notes unknown keys in `left_out`, and the packages whose shard is absent in `missing`. */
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
    struct shard_visitor visitor;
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

static void record_append(struct shard_visitor *v, const struct conda_map *map, struct cursor pair)
{
    struct join *join = container_of(v, struct join, visitor);
    json_t *key = conda_json_of(&pair), *record = conda_json_of(&pair);

    member_append(&join->maps[map - conda_maps], json_string_value(key), record);
    json_decref(key);
    json_decref(record);
}

static void unknown_note(struct shard_visitor *v, bool is_in_v3, struct span key)
{
    struct join *join = container_of(v, struct join, visitor);
    const char *path = arena_printf(join->arena, "%s%.*s", is_in_v3 ? "v3/" : "", (int)key.size, key.at);

    json_object_set_new(join->left_out, path, json_null());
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
    struct join join = { .visitor = { record_append, unknown_note }, .arena = a, .left_out = left_out };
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
            e = conda_shard_visit(&join.visitor, s->parts[i].data, s->parts[i].size, why);
    if (!e && join_write(&join, ret))
        e = fail(why, ERR_UPSTREAM,
                 "the shards of '%.60s' exceed %zu MiB; use a mirror that has repodata.json", s->repo,
                 ret->limit >> 20);
    for (unsigned i = 0; i < CONDA_MAP_COUNT; i++)
        buf_free(&join.maps[i]);
    return e;
}
