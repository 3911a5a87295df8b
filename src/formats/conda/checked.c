/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a stored shard only if the policy allows all of its records. Clients ask for such a shard if their
 * list is older than the policy or than a change of the channel. Most packages are not affected, so those
 * clients can usually go on. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/admit.h"
#include "pantera/reply.h"
#include "src/formats/conda/conda.h"

struct shard_check {
    struct shard_visitor visitor;
    const struct document_source *sources;
    unsigned count;
    const struct document_source *source; /* whose policy applies; NULL: unknown */
    bool is_rejected;
};

bool conda_record_is_allowed(const struct document_source *s, const struct conda_record *r)
{
    const struct index_entry entry = {
        .package = r->name, .version = r->version, .digests = &r->digests, .released_ms = r->released_ms
    };

    return index_admit(&ADMISSION_BY_POLICY, s, &entry).allowed;
}

static void record_check(struct shard_visitor *v, const struct conda_map *map, struct cursor pair)
{
    struct shard_check *c = container_of(v, struct shard_check, visitor);
    struct conda_record r;

    (void)map;
    msgpack_skip(&pair);
    if (!c->source || !conda_record_unpack(&pair, &r) || !conda_record_is_allowed(c->source, &r))
        c->is_rejected = true;
}

/* Its value could hold records that the policy has not seen. */
static void unknown_reject(struct shard_visitor *v, bool is_in_v3, struct span key)
{
    (void)is_in_v3, (void)key;
    container_of(v, struct shard_check, visitor)->is_rejected = true;
}

static enum err shard_check(struct shard_check *c, const char *packed, size_t size, struct why *why)
{
    c->visitor.record = record_check;
    c->visitor.unknown = unknown_reject;
    enum err e = conda_shard_visit(&c->visitor, packed, size, why);
    if (!e && c->is_rejected)
        return fail(why, ERR_NOT_FOUND,
                    "a cooldown or a block applies to this shard; clear the client's index cache");
    return e;
}

/* --- a shard of an earlier result --- */

static void member_find(struct shard_visitor *v, struct span name)
{
    struct shard_check *c = container_of(v, struct shard_check, visitor);

    for (const struct document_source *s = c->sources; s < c->sources + c->count; s++)
        if (strlen(s->repo) == name.size && memcmp(s->repo, name.at, name.size) == 0)
            c->source = s;
}

enum err conda_replaced_shard_compose(const struct document_request *q, const struct document_source *sources,
                                      unsigned count, struct buf *ret, struct document_answer *answer,
                                      struct why *why)
{
    struct shard_check c = { .visitor.member = member_find, .sources = sources, .count = count };
    size_t size = 0;
    const char *packed = base64_decode(q->arena, q->variant, strlen(q->variant), &size);
    enum err e = packed ? shard_check(&c, packed, size, why) : ERR_NOT_FOUND;

    conda_answer(answer, CONDA_SHARD_TYPE);
    return e ? e : buf_add(ret, packed, size);
}

/* --- a hosted shard, or an upstream's --- */

static enum err checked_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why)
{
    enum err e = shard_check(&(struct shard_check){ .source = sources }, sources->data, sources->size, why);

    return e ? e : document_pass(q, sources, count, ret, answer, why);
}

bool conda_shard_send_checked(struct http_request *req, const struct repo *member)
{
    static const struct document_kind kind = { .name = "conda-checked-shard",
                                               .limit = CONDA_LIST_MOST,
                                               .catalog = true,
                                               .audience = DOCUMENT_FILTERED,
                                               .compose = checked_compose };
    const struct document d = { .kind = &kind, .path = req->context, .forever = true, .stored_only = true };

    registry_document(req, member, &d, reply_fail);
    return true;
}
