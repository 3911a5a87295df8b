/* SPDX-License-Identifier: Apache-2.0 */
/* A whole index as the source of a document (document.h): the artifact is the
 * list of its shards, and the shards are the document's parts. So a cached document needs none of them. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/packages/gzip.h"
#include "src/packages/suite/suite_build.h"

#define SHARD_MOST MIB(128)

unsigned suite_index_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    static const struct document_kind piece = { .name = "index-shard", .limit = SHARD_MOST };
    DOCUMENT_NAMED(piece);
    struct shards shards = { 0 };
    unsigned count = 0;

    (void)d;
    if (s->proxied || shards_read(&shards, a, s->data, s->size, NULL))
        return 0;
    for (; count < shards.count && count < room; count++)
        ret[count] = (struct document){ .kind = &piece, .path = shard_path(a, shards.list[count].file) };
    return count;
}

enum err suite_index_read(const struct document_source *s, struct arena *a, struct buf *ret, struct why *why)
{
    struct shards shards;
    struct buf text;
    enum err e = shards_read(&shards, a, s->data, s->size, why);

    if (!e && s->part_count != shards.count)
        e = fail(why, ERR_TOO_BIG, "the index of '%.60s' is too large to serve as a single file", s->repo);
    for (unsigned i = 0; !e && i < shards.count; i++) {
        const struct shard *shard = &shards.list[i];
        buf_init(&text, (size_t)shard->plain + KIB(128));
        if ((int64_t)s->parts[i].size != shard->size ||
            !gzip_unpack(s->parts[i].data, (size_t)shard->packed, &text))
            e = fail(why, ERR_INTERNAL, "cannot read the package index: shard %s is damaged", shard->file);
        else if (buf_add(ret, text.data, text.length))
            e = fail(why, ERR_TOO_BIG, "the index of '%.60s' is too large to serve as a single file",
                     s->repo);
        buf_free(&text);
    }
    return e;
}

const char **suites_with(const struct document_source *state, const char *index, struct arena *a)
{
    json_t *suites = json_object_get(json_in(a, json_read(state->data, state->size, 0, NULL)), "suites");
    const char **list = arena_alloc(a, (json_object_size(suites) + 1) * sizeof *list), *name;
    unsigned count = 0;
    json_t *indexes;

    json_object_foreach (suites, name, indexes)
        if (json_object_get(indexes, index))
            list[count++] = name;
    return list;
}
