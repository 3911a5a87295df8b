/* SPDX-License-Identifier: Apache-2.0 */
/* Applies blocks (meta/policy/block.h) where no format names a version: to artifacts that
 * are sent, by their row, and to upstreams. policy.c applies them to the versions in indexes. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/copy.h"
#include "src/registry/policy/edition.h"
#include "src/registry/policy/source.h"

/* --- digests and upstreams --- */

struct search {
    int64_t repo_id, now_ms;
    const char *url; /* is blocked if it begins with the key; NULL: for digests */
    unsigned count;  /* blocks in force, for any repository and URL */
    struct why *why;
    enum err err;
};

/* The key "https://host/" also stands for the remote "https://host". */
static bool begins(const char *url, const char *key)
{
    size_t n = strlen(url), m = strlen(key);

    return strncmp(url, key, m) == 0 || (n + 1 == m && key[n] == '/' && strncmp(url, key, n) == 0);
}

static void on_block(const struct block *b, void *arg)
{
    const char *tag = strcmp(b->versions, "*") != 0 ? b->versions : ""; /* of a part (block_part.h) */
    struct search *s = arg;

    s->count++;
    if (!s->err && b->until_ms > s->now_ms && !block_exempts(b, s->repo_id) &&
        (!s->url || begins(s->url, b->key)))
        s->err = fail(s->why, ERR_FORBIDDEN, "%.80s%s%.40s is blocked: %.130s", b->package, *tag ? " " : "",
                      tag, b->reason);
}

static struct policy_source source_of(struct registry *r)
{
    return (struct policy_source){ .reader = r->worker->reader, .registry = r };
}

static enum err digests_check(struct policy_source *source, int64_t repo_id, const struct digest_values *d,
                              struct why *why)
{
    uint64_t stamp = gen_get(GEN_BLOCK, gen_block_hash(BLOCK_DIGEST, "")) + 1; /* 0: never read */
    uint64_t *all_allowed = source->registry ? &source->registry->all_digests : &source->all_digests;
    char hex[65];

    if (!(d->kinds & DIGEST_SHA256) || *all_allowed == stamp)
        return OK;
    *all_allowed = blocks_exist(source->reader, BLOCK_DIGEST) ? 0 : stamp;
    struct search s = { .repo_id = repo_id, .now_ms = clock_wall_ms(), .why = why };
    hex_encode(d->sha256, 32, hex);
    blocks_of(source->reader, BLOCK_DIGEST, hex, on_block, &s);
    return s.err;
}

static enum err url_check(struct policy_source *source, int64_t repo_id, const char *url, struct why *why)
{
    uint64_t stamp = gen_get(GEN_BLOCK, gen_block_hash(BLOCK_UPSTREAM, "")) + 1; /* 0: never read */
    uint64_t *all_allowed = source->registry ? &source->registry->all_upstreams : &source->all_upstreams;
    struct search s = { .repo_id = repo_id, .now_ms = clock_wall_ms(), .url = url, .why = why };

    if (!url || *all_allowed == stamp)
        return OK;
    blocks_of(source->reader, BLOCK_UPSTREAM, NULL, on_block, &s);
    *all_allowed = s.count ? 0 : stamp;
    return s.err;
}

static enum err content_check(struct policy_source *source, int64_t repo_id, const struct digest_values *d,
                              const char *remote_url, const char *final_url, struct why *why)
{
    enum err e = digests_check(source, repo_id, d, why);

    if (e == OK)
        e = url_check(source, repo_id, remote_url, why);
    if (e == OK)
        e = url_check(source, repo_id, final_url, why);
    return e;
}

enum err digests_judge(struct registry *r, int64_t repo_id, const struct digest_values *d, struct why *why)
{
    return content_judge(r, repo_id, d, NULL, NULL, why);
}

enum err upstream_judge(struct registry *r, int64_t repo_id, const char *url, struct why *why)
{
    struct policy_source source = source_of(r);

    return url_check(&source, repo_id, url, why);
}

enum err content_judge(struct registry *r, int64_t repo_id, const struct digest_values *d,
                       const char *remote_url, const char *final_url, struct why *why)
{
    struct policy_source source = source_of(r);

    return content_check(&source, repo_id, d, remote_url, final_url, why);
}

enum err registry_listed_allowed(struct registry *r, const struct repo *proxy, const struct digest_values *d,
                                 struct why *why)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    enum err e = OK;

    for (unsigned i = 0; i < rules->remote_count; i++) {
        e = content_judge(r, proxy->id, d, rules->remotes[i].url, NULL, why);
        if (e == OK)
            break;
    }
    return e;
}

/* --- artifacts --- */

static struct written subject_of(struct arena *a, const struct repo *repo, const struct warm_entry *e)
{
    return package_of_file(a, repo->type, e->path, (struct written){ e->row.name, e->row.version });
}

/* Changes with everything that entry_judge depends on. Never 0. */
static uint64_t stamp_of(const struct repo *repo, struct warm_entry *e)
{
    if (!e->judged_by[0]) {
        ARENA_ROOM(room, 512);
        struct arena a;
        char hex[65];
        arena_init_in(&a, room, sizeof room);
        struct written subject = subject_of(&a, repo, e);
        const char *key = package_key(&a, repo->type, subject.name);
        /* A file with two names follows all blocks of its format. */
        const char *block_key = file_second_name(&a, repo->type, e->path, subject.versions) ? "" : key;
        hex_encode(e->row.digests.sha256, 32, hex);
        e->judged_by[0] = gen_number(GEN_BLOCK, blocks_hash(&a, repo->type, block_key));
        e->judged_by[1] = gen_number(GEN_BLOCK, gen_block_hash(BLOCK_DIGEST, hex));
        e->judged_by[2] = gen_number(GEN_BLOCK, gen_block_hash(BLOCK_UPSTREAM, ""));
        e->judged_by[3] = gen_number(GEN_COOLDOWN, gen_artifact_hash(repo->id, key));
        arena_release(&a);
    }
    uint64_t rules = repo_entry_of(repo)->stamp;
    return gen_sum(e->judged_by, sizeof e->judged_by / sizeof *e->judged_by) + rules + 1;
}

/* False if a verdict can change although stamp_of does not. */
static bool verdicts_last(const struct policy_view *v)
{
    return !v->ends_ms && !v->use_hash;
}

/* Clears *lasts if the verdict can change without a new stamp. */
static enum err name_judge(struct policy_source *source, const struct repo *repo,
                           const struct judged_file *file, struct written subject, struct why *why,
                           int64_t *ret_until_ms, bool *lasts)
{
    struct policy_view *v = policy_source_view(source, repo, subject.name, POLICY_RULES);
    struct cooldown_verdict verdict = policy_path_block_verdict(
        v, file->spares_descriptor ? file->path : NULL, subject.versions, clock_wall_ms());
    enum err err = OK;

    /* `compose` leaves out what an index must not name. A former edition is hidden too, but is no index. */
    if (!verdict.allowed && (!file->is_hidden || repo_has_editions(repo))) {
        err = policy_refuse(why, v, subject.name, subject.versions, &verdict);
        *ret_until_ms = verdict.until_ms;
    }
    *lasts = *lasts && verdicts_last(v);
    policy_view_release(v);
    return err;
}

enum err file_blocks_check(struct policy_source *source, const struct repo *repo,
                           const struct judged_file *file, struct why *why, int64_t *ret_until_ms,
                           bool *ret_lasts)
{
    struct arena a;
    bool lasts = true;

    arena_init(&a);
    struct written subject =
        package_of_file(&a, repo->type, file->path, (struct written){ file->name, file->version });
    const char *path = file_second_name(&a, repo->type, file->path, subject.versions);
    enum err err = content_check(source, repo->id, file->digests, file->remote_url, file->final_url, why);

    if (err == OK)
        err = name_judge(source, repo, file, subject, why, ret_until_ms, &lasts);
    if (err == OK && path)
        err = name_judge(source, repo, file, (struct written){ path, "" }, why, ret_until_ms, &lasts);
    if (err == OK && file->digests->kinds & DIGEST_SHA256 && repo_has_editions(repo)) {
        const struct written edition = { file_path_without_query(&a, file->path),
                                         edition_version(&a, file->digests) };
        err = name_judge(source, repo, file, edition, why, ret_until_ms, &lasts);
    }
    if (ret_lasts)
        *ret_lasts = lasts;
    arena_release(&a);
    return err;
}

enum err file_judge(struct registry *r, const struct repo *repo, const struct judged_file *file,
                    struct why *why, int64_t *ret_until_ms, bool *ret_lasts)
{
    struct policy_source source = source_of(r);

    return file_blocks_check(&source, repo, file, why, ret_until_ms, ret_lasts);
}

/* With `path`, a descriptor is spared. */
static enum err judge(struct registry *r, const struct repo *repo, struct warm_entry *e, const char *path,
                      struct why *why, int64_t *ret_until_ms, bool *ret_lasts)
{
    struct judged_file file = { .path = e->path,
                                .name = e->row.name,
                                .version = e->row.version,
                                .is_hidden = e->row.hidden,
                                .spares_descriptor = path != NULL,
                                .digests = &e->row.digests };

    if (repository_kind(repo) == REPO_PROXY) {
        file.remote_url = e->remote;
        file.final_url = e->url;
    }
    return file_judge(r, repo, &file, why, ret_until_ms, ret_lasts);
}

enum err entry_judge(struct registry *r, const struct repo *repo, struct warm_entry *e, struct why *why,
                     int64_t *ret_until_ms)
{
    uint64_t stamp = stamp_of(repo, e); /* before the rows are read */

    if (e->allowed_stamp == stamp)
        return OK;
    bool lasts;
    enum err err = judge(r, repo, e, NULL, why, ret_until_ms, &lasts);
    e->allowed_stamp = err == OK && lasts ? stamp : 0;
    return err;
}

/* A version only gets older, so the verdict lasts, unless an exemption ends. It is remembered only if the row
 * has all its facts. */
enum err entry_enforce(struct registry *r, const struct repo *proxy, struct warm_entry *e,
                       const struct policy_download *d, struct why *why, int64_t *ret_until_ms)
{
    uint64_t stamp = stamp_of(proxy, e) + gen_get(GEN_POLICY, 0);
    bool is_as_stored = d->released_ms == e->released_ms && e->row.name && e->row.version &&
                        strcmp(d->package, e->row.name) == 0 && strcmp(d->version, e->row.version) == 0;

    if (is_as_stored && e->ripe_stamp == stamp)
        return OK;
    enum err err = policy_enforce(r->worker, proxy, d, why, ret_until_ms);
    struct policy_view *v = policy_view_get(r, proxy, d->package);
    bool has_current_rule = repo_entry_of(proxy)->stamp == gen_get(GEN_REPO, 0);
    if (err == OK && is_as_stored && has_current_rule && !v->exemption_count && verdicts_last(v) &&
        e->judged_by[3] == gen_number(GEN_COOLDOWN, v->hash))
        e->ripe_stamp = stamp;
    policy_view_release(v);
    return err;
}

bool entry_is_blocked_descriptor(struct registry *r, const struct repo *repo, struct warm_entry *e)
{
    int64_t until_ms;
    struct why why;

    return judge(r, repo, e, e->path, &why, &until_ms, NULL) == OK;
}

enum err registry_copy_allowed(struct registry *r, const struct repo *from, const char *path,
                               const struct repo *to, struct why *why)
{
    struct warm_entry *e;
    int64_t until_ms;

    if (entry_get(r, from->id, path, &e))
        return fail(why, ERR_NOT_FOUND, "'%.200s' not found", path);
    enum err err = entry_judge(r, from, e, why, &until_ms);
    if (err == OK)
        err = judge(r, to, e, NULL, why, &until_ms, NULL);
    warm_release(e);
    return err;
}
