/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/repodata.c: repodata.json (CEP 36), for clients that do not know shards. It is made when
 * somebody asks for it, and cached. A proxy passes upstream's on (passed.c), unless a policy applies. Under a
 * policy the shards are made of the same records (split.c), so both forms list the same builds. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/recall.h"
#include "pantera/reply.h"
#include "src/formats/conda/conda.h"
#include "src/formats/conda/split.h"
#include "src/formats/conda/text.h"

/* In a large channel some build outgrows the cooldown every minute. Such builds are added in batches. */
enum { LARGE_RECORDS = 100000, LARGE_PERIOD_MS = 10 * 60 * 1000 };

struct member {
    const struct document_source *source;
    struct buf lines;                /* hosted: its entries; an upstream with only shards: their join */
    struct document_source joined;   /* that join as a source */
    json_t *missing;                 /* its keys: the packages whose shards that upstream lacks */
    struct repodata_reader upstream; /* unless it is hosted */
};

struct merge {
    const struct document_request *q;
    struct document_answer *answer;
    const char *rules; /* registry_name_rules */
    json_t *hosted;    /* conda_hosted_names */
    json_t *owners;    /* by package: the number of the member whose records are used */
    struct member *members;
    int count, source;                  /* source: the number of the current member */
    const struct document_source *from; /* its source */
    const struct conda_map *map;        /* the current one */
    struct repodata_writer *out;        /* takes the records; or NULL */
    struct conda_split *split;          /* likewise. With neither, only the owners are wanted. */
    bool first;                         /* the current map is still empty */
    unsigned records;
};

/* All records of a package come from one member: clients would choose among all of them by version only, and
 * builds of different channels do not fit together. */
static bool is_taken(struct merge *m, const char *package)
{
    const json_t *owner = json_object_get(m->owners, package);

    if (owner)
        return json_integer_value(owner) == m->source;
    if (!name_rules_allow(m->rules, m->from, package, json_object_get(m->hosted, package) != NULL))
        return false;
    json_object_set_new(m->owners, package, json_integer(m->source));
    return true;
}

static bool wants_records(const struct merge *m)
{
    return m->out || m->split;
}

/* True if the build has appeared or left the cooldown in the last day. Its date is that of the build, which
 * can be hours before its publication. */
static bool is_recent(const struct document_source *s, const struct conda_record *r)
{
    enum { DAY_MS = 24 * 3600 * 1000 };

    return r->released_ms > clock_wall_ms() - DAY_MS ||
           (s->policy && policy_is_recent(s->policy, r->released_ms));
}

static void record_take(struct merge *m, struct span file, struct span record)
{
    struct conda_record r;

    if (conda_record_read(record, false, &r, NULL) || !is_taken(m, r.name) || !wants_records(m) ||
        !conda_record_is_allowed(m->from, &r))
        return;
    if (m->split)
        conda_split_add(m->split, m->from->repo, m->map, file, record, &r, is_recent(m->from, &r));
    else
        repodata_member(m->out, m->first, file, record);
    m->first = false;
    m->records++;
}

static void upstream_take(struct merge *m, struct repodata_reader *r, const struct conda_map *map)
{
    recall_restart(m->from->recall, conda_entry_belongs, map->name);
    if (repodata_enter(r, map))
        for (struct span file; span_stream_key(&r->json, &file);)
            record_take(m, file, span_stream_value(&r->json));
    for (const struct served_entry *entry; wants_records(m) && (entry = recall_next(m->from->recall));) {
        const char *key = text_without_suffix(m->q->arena, path_file_name(entry->path), map->suffix);
        const char *json = entry->text + strlen(map->name) + 1;
        struct span record;
        if (key && span_read(json, strlen(json), &record))
            record_take(m, (struct span){ key, strlen(key) }, record);
    }
}

static const char *map_of(struct span file)
{
    return file.size > 8 && memcmp(file.at + file.size - 8, ".tar.bz2", 8) == 0 ? "packages"
                                                                                : "packages.conda";
}

/* Lines `"FILE":RECORD,`. Each is checked alone, because earlier releases accepted unreadable records. */
static void hosted_take(struct merge *m, const char *line, const char *map)
{
    for (const char *end; line && *line && !budget_spent(); line = end + (*end != 0)) {
        end = strchrnul(line, '\n');
        const char *colon = memchr(line, ':', (size_t)(end - line));
        if (!colon || colon - line < 2 || end - colon < 2)
            continue;
        struct span file = { line + 1, (size_t)(colon - line) - 2 }, record;
        if (strcmp(map_of(file), map) == 0 && span_read(colon + 1, (size_t)(end - colon) - 2, &record))
            record_take(m, file, record);
    }
}

/* A package without its shard still belongs to the member, so no later member's namesake replaces it. */
static void missing_take(struct merge *m, json_t *missing)
{
    const char *package;
    json_t *unused;

    json_object_foreach (missing, package, unused)
        if (is_taken(m, package) && !m->from->reach)
            package_left_out(m->q, m->answer, package);
    json_object_clear(missing);
}

static void member_take(struct merge *m, int number, const struct conda_map *map)
{
    struct member *member = &m->members[number];

    m->source = number;
    m->from = member->source;
    m->map = map;
    missing_take(m, member->missing);
    if (m->from->proxied)
        upstream_take(m, &member->upstream, map);
    else if (!map->is_in_v3)
        hosted_take(m, member->lines.data, map->name);
}

static const struct document_kind sharded_kind;

static enum err upstream_open(struct member *member, struct arena *a, struct why *why)
{
    const struct document_source *s = member->source;
    json_t *unknown = json_in(a, json_object());
    enum err e = OK;

    if (s->kind == &sharded_kind) {
        member->missing = json_in(a, json_object());
        e = conda_shards_join(s, a, &member->lines, unknown, member->missing, why);
        member->joined = (struct document_source){ .repo = s->repo,
                                                   .data = e ? "" : member->lines.data,
                                                   .size = e ? 0 : member->lines.length };
        s = &member->joined;
    }
    repodata_open(&member->upstream, s);
    member->upstream.unknown = unknown;
    return e;
}

/* NOT_FOUND: no member has the subdir. */
static enum err members_open(struct merge *m, const struct document_source *sources, unsigned count,
                             struct why *why)
{
    m->members = arena_alloc(m->q->arena, count * sizeof *m->members);
    for (const struct document_source *s = sources; s < sources + count; s++) {
        struct member *member = &m->members[m->count];
        member->source = s;
        buf_init(&member->lines, CONDA_HOSTED_MOST);
        enum err e = s->proxied ? upstream_open(member, m->q->arena, why)
                                : conda_hosted_read(s, m->q->arena, &member->lines, why);
        m->count += e != ERR_NOT_FOUND;
        if (e && e != ERR_NOT_FOUND)
            return e;
    }
    return m->count ? OK : ERR_NOT_FOUND;
}

static enum err members_close(struct merge *m, enum err e, struct why *why)
{
    for (struct member *member = m->members; m->count && member < m->members + m->count; member++) {
        if (member->source->proxied)
            e = repodata_close(&member->upstream, e, why);
        buf_free(&member->lines);
    }
    return e;
}

/* CEP 48 makes the figures of a revision optional, and they would be wrong for the records that are left. */
static json_t *revisions_of(const json_t *info)
{
    json_t *v3 = json_object_get(json_object_get(info, "repodata_revisions"), "v3");

    return v3 ? json_pack("{s:{s:O*}}", "v3", "message", json_object_get(v3, "message")) : NULL;
}

/* Each key is from the first member that has it. */
static json_t *info_merge(struct merge *m, const char *subdir)
{
    json_t *all = json_pack("{s:s}", "subdir", subdir), *value;
    const char *key;

    for (int i = 0; i < m->count; i++) {
        json_t *info = m->members[i].source->proxied ? repodata_info(&m->members[i].upstream) : NULL;
        json_object_foreach (info, key, value)
            if (conda_info_passing(key) == CONDA_LEAVE_OUT)
                package_left_out(m->q, m->answer, arena_printf(m->q->arena, "info/%s", key));
            else if (conda_info_passing(key) == CONDA_PASS && !json_object_get(all, key))
                json_object_set(all, key, value);
        if (!json_object_get(all, "repodata_revisions"))
            json_object_set_new(all, "repodata_revisions", revisions_of(info));
    }
    return all;
}

static void maps_write(struct merge *m, bool is_in_v3)
{
    const char *comma = "";

    for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++) {
        if (map->is_in_v3 != is_in_v3)
            continue;
        (void)buf_printf(m->out->text, "%s\"%s\":{", comma, map->key);
        m->first = true;
        for (int i = 0; i < m->count; i++)
            member_take(m, i, map);
        (void)buf_puts(m->out->text, "}");
        comma = ",\n";
    }
}

/* Each key is from the first member that has it. It could name any package, so a caller who may read only
 * some does not get it. */
static void unknown_write(struct merge *m)
{
    json_t *seen = json_in(m->q->arena, json_object()), *text;
    const char *key;

    for (struct member *member = m->members; m->count && member < m->members + m->count; member++) {
        if (!member->source->proxied)
            continue;
        repodata_see_all(&member->upstream);
        json_object_foreach (member->upstream.unknown, key, text) {
            if (json_is_null(text) || member->source->reach || json_object_get(seen, key))
                package_left_out(m->q, m->answer, key);
            else
                repodata_member(m->out, false, (struct span){ key, strlen(key) },
                                (struct span){ json_string_value(text), json_string_length(text) });
            json_object_set_new(seen, key, json_true());
        }
    }
}

/* A package can be in any map of a member, so the names of all members but the last are read first. */
static void owners_find(struct merge *m)
{
    for (int i = 0; i < m->count - 1; i++)
        for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++)
            member_take(m, i, map);
}

static enum err render(struct merge *m, const char *folder, bool packed, struct buf *ret, struct spool *spool)
{
    struct repodata_writer out;

    owners_find(m);
    repodata_begin(m->out = &out, packed, ret, spool);
    (void)buf_printf(out.text, "{\"info\":%s,",
                     json_text(m->q->arena, info_merge(m, path_file_name(folder))));
    maps_write(m, false);
    (void)buf_puts(out.text, ",\n\"removed\":[],\"repodata_version\":1,\"v3\":{");
    maps_write(m, true);
    (void)buf_puts(out.text, "}");
    unknown_write(m);
    (void)buf_puts(out.text, "}\n");
    m->out = NULL;
    return repodata_end(&out);
}

static void list_info_write(struct merge *m, struct shard_list *list)
{
    const char *text = json_text(m->q->arena, info_merge(m, list->subdir));
    struct span_walk info;

    if (!text || !span_read_object(text, strlen(text), &info))
        return;
    for (struct span key, value; span_next(&info, &key, &value);) {
        if (conda_info_passing(arena_strndup(m->q->arena, key.at, key.size)) != CONDA_PASS)
            continue;
        list->info.count++;
        msgpack_json_key(&list->info.bytes, key);
        msgpack_json(&list->info.bytes, value, conda_digest_keys);
    }
}

static enum err shards_render(struct merge *m, const char *folder, struct buf *ret)
{
    struct conda_split split;
    struct shard_list list;

    owners_find(m);
    conda_shard_list_init(&list, path_file_name(folder), "./" CONDA_SPLIT_FOLDER "/");
    list_info_write(m, &list);
    conda_split_begin(m->split = &split, m->q, ret);
    for (const struct conda_map *map = conda_maps; map < conda_maps + CONDA_MAP_COUNT; map++)
        for (int i = 0; i < m->count; i++)
            member_take(m, i, map);
    m->split = NULL;
    enum err e = conda_split_end(&split, &list, m->answer);
    conda_shard_list_free(&list);
    return e;
}

static const char *content_type(bool packed)
{
    return packed ? "application/zstd" : "application/json";
}

/* The variant: "json\n", "zst\n" or "shards\n", and registry_name_rules. */
static enum err repodata_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    struct merge m = {
        .q = q, .answer = answer, .rules = strchr(q->variant, '\n') + 1, .owners = json_object()
    };
    bool packed = strncmp(q->variant, "zst", 3) == 0, is_split = strncmp(q->variant, "shards", 6) == 0;
    const char *folder = conda_folder_of(q->arena, q->path);

    enum err e = conda_hosted_names(sources, count, q->arena, &m.hosted, why);
    if (!e)
        e = members_open(&m, sources, count, why);
    if (!e && is_split && (e = shards_render(&m, folder, ret)))
        fail(why, e, "cannot make the shards of this channel");
    if (!e && !is_split && (e = render(&m, folder, packed, ret, q->spool)))
        fail(why, e,
             "the channel is too large for a single index; use a client that supports sharded repodata");
    if (m.records >= LARGE_RECORDS)
        answer->batch_ms = LARGE_PERIOD_MS;
    conda_answer(answer, is_split ? CONDA_SHARD_TYPE : content_type(packed));
    json_decref(m.owners);
    return members_close(&m, e, why);
}

#define REPODATA(its_name)                                                                                   \
    .name = (its_name), .catalog = true, .audience = DOCUMENT_FILTERED, .recalls = true,                     \
    .has_only_current_files = true, .compose = repodata_compose
#define WHOLE(its_name) REPODATA(its_name), .limit = CONDA_REPODATA_MOST, .streamed = true, CONDA_INDEX

/* Only the last form keeps a copy that upstream has lost, so repodata.json comes once more. */
static bool kept_instead(const struct document *d, struct arena *a, struct document *ret)
{
    static const struct document_kind kind = { WHOLE("conda-kept-repodata") };

    *ret = conda_other_form(d, a, &kind, CONDA_RECORDS, "repodata.json");
    return true;
}

static const struct document_kind sharded_kind = { REPODATA("conda-sharded-repodata"),
                                                   .limit = CONDA_LIST_MOST, .parts = conda_shard_parts,
                                                   .instead = kept_instead };

static bool shards_instead(const struct document *d, struct arena *a, struct document *ret)
{
    *ret = conda_other_form(d, a, &sharded_kind, CONDA_SHARDS, CONDA_SHARD_LIST);
    return true;
}

static bool plain_instead(const struct document *d, struct arena *a, struct document *ret)
{
    static const struct document_kind kind = { WHOLE("conda-plain-repodata"), .instead = shards_instead };

    *ret = conda_other_form(d, a, &kind, CONDA_RECORDS, "repodata.json");
    return true;
}

static const struct document_kind repodata_kind = { WHOLE("conda-repodata"), .instead = plain_instead };

struct asked {
    const char *subdir;
    bool packed;
};

/* A channel must exist before its first package. */
static void empty_or_fail(struct http_request *req, enum err e, const struct why *why)
{
    const struct asked *asked = req->context;
    struct merge none = { .q = &(struct document_request){ .arena = &req->arena } };
    struct buf empty;

    buf_init(&empty, KIB(256));
    http_set_header(req, "Cache-Control", CONDA_CACHE_CONTROL);
    if (e == ERR_NOT_FOUND && !render(&none, asked->subdir, asked->packed, &empty, NULL))
        http_reply(req, 200, content_type(asked->packed), arena_memdup(&req->arena, empty.data, empty.length),
                   empty.length);
    else
        reply_fail(req, e, why);
    buf_free(&empty);
}

bool conda_repodata_passes(struct http_request *req, const struct repo *repo)
{
    return repository_kind(repo) == REPO_PROXY && !registry_denies_names(repo) &&
           !registry_judges(worker_of(req), repo, NULL, NULL);
}

static struct document merged_document(struct http_request *req, const struct repo *repo, const char *folder,
                                       const char *form)
{
    struct arena *a = &req->arena;
    struct document d =
        conda_document(a, &repodata_kind, folder, CONDA_PACKED_REPODATA, CONDA_PACKED_REPODATA);

    d.variant = arena_printf(a, "%s\n%s", form, registry_name_rules(worker_of(req)->registry, a, repo));
    return d;
}

void conda_split_list_get(struct http_request *req, const struct repo *repo, const char *folder)
{
    struct document d = merged_document(req, repo, folder, "shards");

    d.file = CONDA_SHARD_LIST;
    registry_document(req, repo, &d, reply_fail);
}

struct shard_request { /* the request's memory */
    struct repo_ref repo;
    struct document document;
};

/* The check opens the same sources as the list, to get the policy of each member. */
static void on_replaced_shard(struct http_request *req, enum err e, const struct why *why, const char *data,
                              size_t size, void *arg)
{
    static const struct document_kind kind = { .name = "conda-replaced-shard",
                                               .limit = CONDA_REPODATA_MOST,
                                               .streamed = true,
                                               .catalog = true,
                                               .audience = DOCUMENT_FILTERED,
                                               CONDA_INDEX,
                                               .instead = plain_instead,
                                               .compose = conda_replaced_shard_compose };
    const struct shard_request *s = arg;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &s->repo);
    struct document d = { .kind = &kind, .path = s->document.path, .url_path = s->document.url_path };

    if (e || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    d.variant = base64_encode(&req->arena, data, size);
    registry_document(req, repo, &d, reply_fail);
}

/* The channel may have changed since the client read the list. */
static void replaced_shard_get(struct http_request *req, enum err e, const struct why *why)
{
    struct shard_request *s = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &s->repo);

    if (e == ERR_NOT_FOUND && repo)
        registry_document_read(req, repo, &s->document, on_replaced_shard, s);
    else
        reply_fail(req, e, why);
}

void conda_split_shard_get(struct http_request *req, const struct repo *repo, const char *folder,
                           const char *hex)
{
    struct shard_request s = { repo_ref_of(repo), merged_document(req, repo, folder, "shards") };

    s.document.file = hex;
    req->context = arena_memdup(&req->arena, &s, sizeof s);
    registry_document(req, repo, &s.document, replaced_shard_get);
}

void conda_repodata_get(struct http_request *req, const struct repo *repo, const char *folder,
                        const char *file)
{
    struct arena *a = &req->arena;
    struct asked asked = { arena_strdup(a, folder), text_has_suffix(file, ".zst") };
    struct document d = conda_document(a, &conda_passed_repodata, folder, file, file);

    if (req->reach || !conda_repodata_passes(req, repo))
        d = merged_document(req, repo, folder, asked.packed ? "zst" : "json");
    req->context = arena_memdup(a, &asked, sizeof asked);
    registry_document(req, repo, &d,
                      repository_kind(repo) != REPO_PROXY && conda_subdir(folder) ? empty_or_fail
                                                                                  : reply_fail);
}
