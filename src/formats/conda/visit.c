/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks a shard, and shows each of its records to a visitor. */
#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "src/formats/conda/conda.h"

static void records_visit(struct shard_visitor *v, const struct conda_map *map, struct cursor c)
{
    struct msgpack_item records = msgpack_next(&c);

    for (uint32_t i = 0; records.type == MSGPACK_MAP && i < records.size && !budget_spent(); i++) {
        const unsigned char *from = c.at;
        msgpack_skip(&c);
        msgpack_skip(&c);
        if (c.bad)
            return;
        v->record(v, map, cursor_of(from, (size_t)(c.at - from)));
    }
}

static void member_visit(struct shard_visitor *v, struct cursor c)
{
    struct msgpack_item name = msgpack_next(&c);

    if (name.type == MSGPACK_TEXT && v->member)
        v->member(v, (struct span){ name.data, name.size });
    else if (name.type != MSGPACK_TEXT && v->unknown)
        v->unknown(v, false, (struct span){ CONDA_MEMBER_KEY, sizeof CONDA_MEMBER_KEY - 1 });
}

/* Reads a shard, or its "v3". False: it is not valid. */
/* NOLINTNEXTLINE(misc-no-recursion): it has two levels */
static bool maps_visit(struct shard_visitor *v, struct cursor c, bool is_in_v3)
{
    struct msgpack_item all = msgpack_next(&c);

    for (uint32_t i = 0; all.type == MSGPACK_MAP && i < all.size && !c.bad; i++) {
        struct msgpack_item key = msgpack_next(&c);
        struct cursor value = c;
        msgpack_skip(&c);
        if (key.type != MSGPACK_TEXT)
            return false;
        const struct span name = { key.data, key.size };
        const struct conda_map *map = conda_map_of(name, is_in_v3);
        if (map)
            records_visit(v, map, value);
        else if (!is_in_v3 && msgpack_is(&key, "v3"))
            maps_visit(v, value, true);
        else if (!is_in_v3 && msgpack_is(&key, CONDA_MEMBER_KEY))
            member_visit(v, value);
        else if (v->unknown && msgpack_next(&value).size && !msgpack_is(&key, "removed"))
            v->unknown(v, is_in_v3, name);
    }
    return all.type == MSGPACK_MAP && !c.bad;
}

enum err conda_shard_visit(struct shard_visitor *v, const char *packed, size_t size, struct why *why)
{
    struct buf text;

    buf_init(&text, CONDA_SHARD_MOST);
    enum err e = archive_unpack(packed, size, &text, why);
    if (!e && !maps_visit(v, cursor_of(text.data, text.length), false))
        e = fail(why, ERR_UPSTREAM, "a repodata shard is not valid MessagePack");
    buf_free(&text);
    return e;
}
