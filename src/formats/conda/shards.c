/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/shards.c: sharded repodata (CEP 16): a list with the digest of each package's shard, and
 * the shards. Therefore proxies and groups of very large channels cost little.
 *
 * A shard's name is its digest, so shards are never changed. While the policy could refuse a build, the list
 * names other shards, which are made of the allowed records (split.c). */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/http/agent.h"
#include "pantera/registry/denied.h"
#include "pantera/reply.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/msgpack.h"

/* --- reading lists --- */

/* Skips the value at the cursor. */
static void other_read(struct shard_reader *r, bool is_info, const struct msgpack_item *name,
                       struct cursor *c)
{
    const unsigned char *from = c->at;

    msgpack_skip(c);
    if (r->other && name->type == MSGPACK_TEXT && !c->bad)
        r->other(r, is_info, arena_strndup(r->arena, name->data, name->size),
                 cursor_of(from, (size_t)(c->at - from)));
}

static void info_read(struct shard_reader *r, struct cursor *c, uint32_t pairs)
{
    while (pairs-- && !c->bad) {
        struct msgpack_item name = msgpack_next(c);
        struct cursor ahead = *c;
        struct msgpack_item value = msgpack_next(&ahead);
        other_read(r, true, &name, c);
        if (value.type == MSGPACK_TEXT && msgpack_is(&name, "shards_base_url"))
            r->shards_base = arena_strndup(r->arena, value.data, value.size);
        else if (value.type == MSGPACK_TEXT && msgpack_is(&name, "base_url"))
            r->files_base = arena_strndup(r->arena, value.data, value.size);
    }
}

static void shards_read_all(struct shard_reader *r, struct cursor *c, uint32_t pairs)
{
    char package[65];

    while (pairs-- && !c->bad && !budget_spent()) {
        struct msgpack_item name = msgpack_next(c);
        struct cursor ahead = *c;
        struct msgpack_item digest = msgpack_next(&ahead);
        msgpack_skip(c);
        if (r->each && name.type == MSGPACK_TEXT && name.size < sizeof package &&
            digest.type == MSGPACK_BYTES && digest.size == 32) {
            memcpy(package, name.data, name.size);
            package[name.size] = 0;
            if (conda_name(package))
                r->each(r, package, (const unsigned char *)digest.data);
        }
    }
}

/* False: not such a list. */
static bool upstream_read(struct shard_reader *r, const char *data, size_t size)
{
    struct cursor c = cursor_of(data, size);
    struct msgpack_item all = msgpack_next(&c);

    for (uint32_t i = 0; all.type == MSGPACK_MAP && i < all.size && !c.bad; i++) {
        struct msgpack_item name = msgpack_next(&c);
        struct cursor before = c;
        struct msgpack_item value = msgpack_next(&c);
        if (msgpack_is(&name, "info") && value.type == MSGPACK_MAP) {
            info_read(r, &c, value.size);
        } else if (msgpack_is(&name, "shards") && value.type == MSGPACK_MAP) {
            shards_read_all(r, &c, value.size);
        } else {
            c = before;
            other_read(r, false, &name, &c);
        }
    }
    return all.type == MSGPACK_MAP && !c.bad;
}

/* Lines "DIGEST PACKAGE" (suite_file). */
static void hosted_read(struct shard_reader *r, char *text)
{
    unsigned char digest[32];

    for (char *line; (line = strsep(&text, "\n")) && *line;)
        if (strlen(line) > 65 && hex_decode(line, 64, digest))
            r->each(r, line + 65, digest);
}

enum err conda_shards_read(struct shard_reader *r, const struct document_source *s, struct why *why)
{
    struct buf text;

    buf_init(&text, CONDA_LIST_MOST);
    enum err e = s->proxied ? archive_unpack(s->data, s->size, &text, why)
                            : conda_hosted_read(s, r->arena, &text, why);
    (void)buf_puts(&text, "");
    if (!e && !s->proxied)
        hosted_read(r, text.data);
    else if (!e && !upstream_read(r, text.data, text.length))
        e = fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid shard index", s->repo);
    buf_free(&text);
    return e;
}

/* --- writing lists --- */

void conda_shard_list_init(struct shard_list *list, const char *subdir, const char *shards_url)
{
    *list = (struct shard_list){ .subdir = subdir, .shards_url = shards_url };
    buf_init(&list->shards.bytes, CONDA_LIST_MOST);
    buf_init(&list->info.bytes, CONDA_LIST_MOST);
    buf_init(&list->others.bytes, CONDA_LIST_MOST);
}

void conda_shard_list_free(struct shard_list *list)
{
    buf_free(&list->shards.bytes);
    buf_free(&list->info.bytes);
    buf_free(&list->others.bytes);
}

enum err conda_shard_list_write(const struct shard_list *list, struct buf *ret)
{
    struct buf all;

    buf_init(&all, CONDA_LIST_MOST);
    msgpack_map(&all, 3 + list->others.count);
    msgpack_text(&all, "version");
    buf_u8(&all, 1);
    msgpack_text(&all, "info");
    msgpack_map(&all, 3 + list->info.count);
    msgpack_text(&all, "subdir");
    msgpack_text(&all, list->subdir);
    msgpack_text(&all, "base_url");
    msgpack_text(&all, "");
    msgpack_text(&all, "shards_base_url");
    msgpack_text(&all, list->shards_url);
    (void)buf_add(&all, list->info.bytes.data, list->info.bytes.length);
    msgpack_text(&all, "shards");
    msgpack_map(&all, list->shards.count);
    (void)buf_add(&all, list->shards.bytes.data, list->shards.bytes.length);
    (void)buf_add(&all, list->others.bytes.data, list->others.bytes.length);
    bool is_whole = !buf_err(&all) && !buf_err(&list->shards.bytes) && !buf_err(&list->info.bytes) &&
                    !buf_err(&list->others.bytes);
    enum err e = is_whole ? archive_zstd(all.data, all.length, ret) : ERR_TOO_BIG;
    buf_free(&all);
    return e;
}

/* --- the merged list --- */

struct merge {
    struct shard_reader reader;
    const struct document_request *q; /* The variant: registry_name_rules. */
    struct document_answer *answer;
    json_t *hosted; /* conda_hosted_names */
    json_t *seen;   /* packages, and other keys after a slash */
    const struct document_source *from;
    struct shard_list list;
};

/* The first member that has a package decides, as in repodata.json. */
static void merge_each(struct shard_reader *r, const char *package, const unsigned char digest[32])
{
    struct merge *m = container_of(r, struct merge, reader);

    if (json_object_get(m->seen, package) ||
        !name_rules_allow(m->q->variant, m->from, package, json_object_get(m->hosted, package) != NULL))
        return;
    json_object_set_new(m->seen, package, json_true());
    m->list.shards.count++;
    msgpack_text(&m->list.shards.bytes, package);
    msgpack_bytes(&m->list.shards.bytes, digest, 32);
}

/* A further map beside "shards" could list packages that the group does not take from that member. */
static enum conda_passing list_key_passing(const char *key, struct cursor value)
{
    if (strcmp(key, "version") == 0 || strcmp(key, "shards") == 0 || conda_key_passing(key) == CONDA_REPLACE)
        return CONDA_REPLACE;
    return msgpack_next(&value).type == MSGPACK_MAP ? CONDA_LEAVE_OUT : conda_key_passing(key);
}

static void merge_other(struct shard_reader *r, bool is_info, const char *key, struct cursor value)
{
    struct merge *m = container_of(r, struct merge, reader);
    const char *path = arena_printf(r->arena, "%s/%s", is_info ? "info" : "", key);
    enum conda_passing passing = is_info ? conda_info_passing(key) : list_key_passing(key, value);
    struct msgpack_pairs *pairs = is_info ? &m->list.info : &m->list.others;

    if (json_object_get(m->seen, path) || json_object_set_new(m->seen, path, json_true()))
        return;
    if (passing == CONDA_LEAVE_OUT)
        package_left_out(m->q, m->answer, is_info ? path : key);
    if (passing != CONDA_PASS)
        return;
    pairs->count++;
    msgpack_text(&pairs->bytes, key);
    (void)buf_add(&pairs->bytes, value.at, cursor_left(&value));
}

/* The sources of a member whose upstream has the subdir, but no shards. */
static const struct document_kind unsharded_kind = { .name = "conda-unsharded",
                                                     .limit = CONDA_REPODATA_MOST,
                                                     .streamed = true };

static bool plain_instead(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = conda_other_form(d, a, &unsharded_kind, CONDA_RECORDS, "repodata.json");
    return true;
}

static const struct document_kind packed_unsharded_kind = {
    .name = "conda-packed-unsharded", .limit = CONDA_REPODATA_MOST, .streamed = true, .instead = plain_instead
};

/* NOT_FOUND: no member has the subdir, or one has no shards. Clients then read repodata.json, which has all
 * members. */
static enum err members_merge(struct merge *m, const struct document_source *sources, unsigned count,
                              struct why *why)
{
    unsigned read = 0;

    for (const struct document_source *s = sources; s < sources + count; s++) {
        if (s->kind == &unsharded_kind || s->kind == &packed_unsharded_kind)
            return fail(why, ERR_NOT_FOUND,
                        "the member '%.60s' has no shards, so clients fall back to repodata.json", s->repo);
        m->from = s;
        enum err e = conda_shards_read(&m->reader, s, why);
        if (e && e != ERR_NOT_FOUND)
            return e;
        read += !e;
    }
    return read ? OK : ERR_NOT_FOUND;
}

static enum err list_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct merge m = { .reader = { .each = merge_each, .other = merge_other, .arena = q->arena },
                       .q = q,
                       .answer = answer,
                       .seen = json_object() };

    conda_shard_list_init(&m.list, path_file_name(conda_folder_of(q->arena, q->path)), "./shards/");
    enum err e = conda_hosted_names(sources, count, q->arena, &m.hosted, why);
    if (!e)
        e = members_merge(&m, sources, count, why);
    if (!e)
        e = conda_shard_list_write(&m.list, ret);
    conda_shard_list_free(&m.list);
    json_decref(m.seen);
    conda_answer(answer, CONDA_SHARD_TYPE);
    return e;
}

static bool repodata_instead(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = conda_other_form(d, a, &packed_unsharded_kind, CONDA_PACKED_REPODATA, CONDA_PACKED_REPODATA);
    return true;
}

#define LIST(its_name) .name = (its_name), .limit = CONDA_LIST_MOST, CONDA_INDEX, .compose = list_compose
static const struct document_kind list_kind = { LIST("conda-shards"), .catalog = true };
static const struct document_kind group_list_kind = { LIST("conda-group-shards"), .catalog = true,
                                                      .instead = repodata_instead };

static void filtered_list_get(struct http_request *req, const struct repo *repo, const char *folder)
{
    http_set_header(req, "Vary", "User-Agent");
    if (agent_has(req, AGENT_KEEPS_SHARD_LIST))
        reply_fail_text(req, ERR_NOT_FOUND, "under a cooldown or a block, mamba must read repodata.json");
    else
        conda_split_list_get(req, repo, folder);
}

void conda_shards_get(struct http_request *req, const struct repo *repo, const char *folder)
{
    struct arena *a = &req->arena;
    struct document d = conda_document(a, repository_kind(repo) == REPO_GROUP ? &group_list_kind : &list_kind,
                                       folder, CONDA_SHARDS, CONDA_SHARD_LIST);

    if (registry_judges(worker_of(req), repo, NULL, NULL)) {
        filtered_list_get(req, repo, folder);
        return;
    }
    d.variant = registry_name_rules(worker_of(req)->registry, a, repo);
    registry_document(req, repo, &d, reply_fail);
}

/* --- one shard --- */

const char *conda_url(struct arena *a, const char *base, const char *file)
{
    return arena_printf(a, "%s%s%s", base, !*base || base[strlen(base) - 1] == '/' ? "" : "/", file);
}

const struct document_kind conda_shard_kind = { .name = "conda-shard",
                                                .limit = CONDA_LIST_MOST,
                                                .whole = conda_shard_list_path };
DOCUMENT_NAMED(conda_shard_kind);

bool conda_shard_document(struct arena *a, const char *folder, const char *shards_url, const char *hex,
                          struct document *ret)
{
    struct digest_values digest = { .kinds = DIGEST_SHA256 };

    if (strlen(hex) != 64 || !hex_decode(hex, 64, digest.sha256))
        return false;
    *ret = (struct document){ .kind = &conda_shard_kind,
                              .path = arena_printf(a, ".index/%s/shard/%s", folder, hex),
                              .url_path = arena_printf(a, "%s%s" CONDA_SHARD_SUFFIX, shards_url, hex),
                              .forever = true,
                              .expected = arena_memdup(a, &digest, sizeof digest) };
    return true;
}

/* Upstream's list says where the shards are, perhaps on another server. */
static enum err shard_locate(const struct document_source *index, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why)
{
    struct shard_reader r = { .arena = a };
    enum err e = conda_shards_read(&r, index, why);

    ret->url = conda_url(a, r.shards_base ? r.shards_base : "./shards/", path_file_name(want->path));
    return e;
}

void conda_shard_get(struct http_request *req, const struct repo *repo, const char *folder, const char *file)
{
    struct arena *a = &req->arena;
    struct document list = conda_document(a, &list_kind, folder, CONDA_SHARDS, CONDA_SHARD_LIST);
    struct file_want want = { .path = arena_printf(a, "%s/shards/%s", folder, file),
                              .hidden = true,
                              .expected = { .kinds = DIGEST_SHA256 },
                              .index = &list,
                              .locate = shard_locate };

    if (strlen(file) != 64 + strlen(CONDA_SHARD_SUFFIX) || strcmp(file + 64, CONDA_SHARD_SUFFIX) != 0 ||
        !hex_decode(file, 64, want.expected.sha256)) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", file);
        return;
    }
    if (registry_judges(worker_of(req), repo, NULL, NULL)) {
        req->context = arena_strdup(a, want.path);
        want.here = conda_shard_send_checked;
    } else {
        http_set_header(req, "Cache-Control", "max-age=31536000, immutable");
    }
    registry_file(req, repo, &want, reply_fail);
}
