/* SPDX-License-Identifier: Apache-2.0 */
/* Shards of packages to which a block or a cooldown applies.
 *
 * A shard's name is its digest, and clients keep a shard for ever under that name. The digest of a shard
 * without the refused builds is known only when it has been fetched, and a channel has 30,000. So the list
 * gives such a package an alias instead:
 *
 *     a mark (8 bytes) | a hash of the package's name (12) | a hash of all that changes the shard (12)
 *
 * Any node can answer any alias, also an old one: it looks the package up, and judges its current shard. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/recall.h"
#include "pantera/reply.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

#define MARK "pantera:"
enum { MARK_SIZE = sizeof MARK - 1, HASH_SIZE = 12 };
/* Builds grow old and blocks end without a change of the policy, so all aliases change this often. */
enum { PERIOD_MS = 3600 * 1000 };

/* --- aliases --- */

void conda_package_hash(const char *package, char ret[CONDA_PACKAGE_HASH + 1])
{
    unsigned char digest[32];

    sha256(package, strlen(package), digest);
    hex_encode(digest, HASH_SIZE, ret);
}

void conda_shard_name(const struct document_source *s, const char *package, const unsigned char digest[32],
                      struct document_answer *answer, unsigned char ret[32])
{
    struct {
        uint64_t policy;
        int64_t period;
        unsigned char digest[32];
    } state = { .policy = s->policy ? policy_fingerprint(s->policy, package) : 0 };
    unsigned char hash[32];

    memcpy(ret, digest, 32);
    if (!state.policy)
        return;
    if (!answer->valid_until_ms)
        answer->valid_until_ms = (clock_wall_ms() / PERIOD_MS + 1) * PERIOD_MS;
    state.period = answer->valid_until_ms;
    memcpy(state.digest, digest, 32);
    memcpy(ret, MARK, MARK_SIZE);
    sha256(package, strlen(package), hash);
    memcpy(ret + MARK_SIZE, hash, HASH_SIZE);
    sha256(&state, sizeof state, hash);
    memcpy(ret + MARK_SIZE + HASH_SIZE, hash, HASH_SIZE);
}

/* --- the shard --- */

bool conda_record_allowed(const struct document_source *s, const struct conda_record *r)
{
    const struct listed_version entry = { r->name, r->version, r->released_ms, &r->digests,
                                          .dates_download = true };

    return package_allowed(s, &entry);
}

/* Returns how many records it has appended. */
static uint32_t recalled_add(struct recall *recall, const char *map_name, struct buf *ret)
{
    static const char *const digests[] = { "sha256", "md5", NULL };
    uint32_t count = 0;

    for (const struct served_entry *entry; (entry = recall_next(recall));) {
        const char *text = entry->text + strlen(map_name);
        json_t *record = json_read(text, strlen(text), 0, NULL);
        if (!record)
            continue;
        msgpack_text(ret, path_file_name(entry->path));
        msgpack_json(ret, record, digests);
        json_decref(record);
        count++;
    }
    return count;
}

/* Appends the map of records at the cursor, without those that the policy refuses. */
static void records_evaluate(const struct document_source *s, const char *map_name, struct cursor *c,
                             struct buf *ret)
{
    struct msgpack_item map = msgpack_next(c);
    struct conda_record r;
    struct buf allowed;
    uint32_t count = 0;

    buf_init(&allowed, 2 * ret->limit); /* more than `ret` takes, so `ret` notices too much */
    recall_restart(s->recall, conda_entry_belongs, map_name);
    for (uint32_t i = 0; map.type == MSGPACK_MAP && i < map.size && !c->bad && !budget_spent(); i++) {
        const unsigned char *from = c->at;
        msgpack_skip(c);
        struct cursor record = *c;
        msgpack_skip(c);
        if (!conda_record_unpack(&record, &r) || !conda_record_allowed(s, &r))
            continue;
        (void)buf_add(&allowed, from, (size_t)(c->at - from));
        count++;
    }
    count += recalled_add(s->recall, map_name, &allowed);
    msgpack_map(ret, count);
    (void)buf_add(ret, allowed.data, allowed.length);
    buf_free(&allowed);
}

static enum err shard_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    struct buf text, judged;

    (void)q, (void)count;
    buf_init(&text, CONDA_SHARD_MOST);
    buf_init(&judged, 2 * CONDA_SHARD_MOST);
    enum err e = archive_unpack(sources->data, sources->size, &text, why);
    msgpack_map(&judged, 3);
    for (const char *const *map = conda_record_maps; !e && *map; map++) {
        struct cursor c = cursor_of(text.data, text.length);
        msgpack_text(&judged, *map);
        if (msgpack_enter(&c, *map))
            records_evaluate(sources, *map, &c, &judged);
        else
            msgpack_map(&judged, 0);
        if (c.bad)
            e = fail(why, ERR_UPSTREAM, "a repodata shard from '%.60s' is not valid MessagePack",
                     sources->repo);
    }
    msgpack_text(&judged, "removed");
    msgpack_array(&judged, 0);
    if (!e)
        e = archive_zstd(judged.data, judged.length, ret);
    conda_answer(answer, CONDA_SHARD_TYPE);
    buf_free(&judged);
    buf_free(&text);
    return e;
}

/* `path` is ".index/FOLDER/shard/DIGEST". */
static const char *hosted_path(struct arena *a, const char *path, const char *package)
{
    const char *folder = text_without_suffix(a, conda_folder_of(a, path), "/shard");

    (void)package;
    return conda_shard_path(a, folder, path_file_name(path));
}

static const struct document_kind shard_kind = { .name = "conda-judged-shard",
                                                 .limit = CONDA_SHARD_MOST,
                                                 .catalog = true,
                                                 .recalls = true,
                                                 .whole = conda_shard_list_path,
                                                 .hosted = hosted_path,
                                                 .compose = shard_compose };

/* --- requests --- */

struct wanted {
    const char *folder;
    char package_hash[CONDA_PACKAGE_HASH + 1];
};

/* A copy of what follows the key in its line of conda_shard_places, or NULL. */
static char *place_find(const char *places, size_t size, const char *key, struct arena *a)
{
    const char *start = arena_printf(a, "\n%s\t", key), *line = memmem(places, size, start, strlen(start));

    return line ? arena_strndup(a, line + strlen(start), strcspn(line + strlen(start), "\n")) : NULL;
}

static void on_places(struct http_request *req, enum err e, const struct why *why, const char *places,
                      size_t size, void *arg)
{
    const struct wanted *wanted = arg;
    struct arena *a = &req->arena;
    char *member = e ? NULL : place_find(places, size, wanted->package_hash, a);
    const char *hex = strsep(&member, "\t");
    const struct repo *repo = member ? registry_repo(worker_of(req)->registry, member) : NULL;
    const char *url = repo ? place_find(places, size, arena_printf(a, "/%s", member), a) : NULL;
    struct document shard;

    if (e)
        reply_fail(req, e, why);
    else if (!url || !conda_shard_document(a, &shard_kind, wanted->folder, url, hex, &shard))
        reply_fail_text(req, ERR_NOT_FOUND,
                        "repodata shard not found: its package is no longer in the channel");
    else
        registry_document(req, repo, &shard, reply_fail);
}

bool conda_judged_shard_get(struct http_request *req, const struct repo *repo, const char *folder,
                            const unsigned char name[32])
{
    if (memcmp(name, MARK, MARK_SIZE) != 0)
        return false;
    struct wanted *wanted = arena_alloc(&req->arena, sizeof *wanted);
    struct document places = conda_shard_places(req, repo, folder);
    wanted->folder = arena_strdup(&req->arena, folder);
    hex_encode(name + MARK_SIZE, HASH_SIZE, wanted->package_hash);
    registry_document_read(req, repo, &places, on_places, wanted);
    return true;
}
