/* SPDX-License-Identifier: Apache-2.0 */
/* Loads all decisions about one package of one repository. The result is valid until a generation (gen.h)
 * changes. policy_cache.c keeps it, and policy.c judges by it. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/policy/third_party.h"
#include "src/registry/policy/source.h"

static void add_row(const struct cooldown_row_of *row, void *arg)
{
    struct policy_view *v = arg;

    if (row->allowed)
        v->ends_ms = clock_earlier(v->ends_ms, row->until_ms);
    if (v->count == v->capacity) {
        v->capacity = v->capacity ? 2 * v->capacity : 8;
        v->rows = realloc(v->rows, v->capacity * sizeof *v->rows);
        check(v->rows != NULL);
    }
    v->rows[v->count++] = (struct policy_row){
        .version = arena_strdup(&v->arena, row->version),
        .allowed = row->allowed,
        .by_age = row->by_age,
        .reason = row->reason ? arena_strdup(&v->arena, row->reason) : NULL,
        .released_ms = row->released_ms,
        .until_ms = row->until_ms,
    };
}

static void add_decision(const struct cooldown_row_of *row, void *view)
{
    if (row->allowed)
        add_row(row, view);
}

static void add_seen(const char *version, int64_t seen_ms, void *arg)
{
    struct cooldown_row_of row = { .version = version, .by_age = true };
    struct policy_view *v = arg;

    add_row(&row, v);
    v->rows[v->count - 1].seen_ms = seen_ms;
}

static struct policy_block *block_append(struct policy_view *v)
{
    if (v->block_count == v->block_capacity) {
        v->block_capacity = v->block_capacity ? 2 * v->block_capacity : 4;
        v->blocks = realloc(v->blocks, v->block_capacity * sizeof *v->blocks);
        check(v->blocks != NULL);
    }
    return &v->blocks[v->block_count++];
}

static void add_block(const struct block *b, void *arg)
{
    struct policy_view *v = arg;

    if (!block_applies(b, v->repo_id, v->is_third_party))
        return;
    if (block_quarantine_remote(b)) {
        v->quarantine_remote = block_quarantine_remote(b);
        v->quarantine_until_ms = b->until_ms;
    }
    bool is_of_synonym = v->synonym && strcmp(b->key, v->synonym) == 0;
    *block_append(v) = (struct policy_block){
        .key = is_of_synonym ? v->key : arena_strdup(&v->arena, b->key),
        .versions = arena_strdup(&v->arena, b->versions),
        .reason = arena_strdup(&v->arena, b->reason),
        .created_ms = b->created_ms,
        .until_ms = b->until_ms,
    };
}

static void add_source_block(const struct block *part, void *view)
{
    struct policy_view *v = view;
    struct block b = *part;

    b.key = arena_printf(&v->arena, SOURCE_KEY_PREFIX "%s", part->key);
    add_block(&b, v);
}

/* The source package of a stored binary is in a row. Any other binary brings it along from the index, and is
 * judged by the view of that name, or of all packages. */
static void source_blocks_load(struct policy_view *v, struct meta_reader *r)
{
    const char *kind = block_source_kind(&v->arena, v->type);

    if (!kind)
        return;
    blocks_of(r, kind, *v->key ? v->key : NULL, add_source_block, v);
    blocks_of_binaries(r, v->repo_id, v->type, v->key, add_block, v);
}

static void refusals_load(struct policy_view *v, struct meta_reader *r, const struct repo *repo,
                          const char *key)
{
    struct advisory_rule rule = advisory_rule_read(repo->id, repo->type, repo->settings);
    struct arena a;

    if (!advisory_rule_refuses(&rule) || !config_is_third_party(repo->type, repo->settings))
        return;
    arena_init(&a);
    uint64_t use_hash = hash_text(type_family(&a, repo->type));
    uint64_t use_stamp = gen_get(GEN_USE, use_hash); /* before the rows are read */
    struct advisory_refusals all = advisory_refusals_of(r, &a, &rule, key);
    for (unsigned i = 0; i < all.count; i++)
        *block_append(v) = (struct policy_block){
            .key = arena_strdup(&v->arena, all.items[i].key),
            .versions = arena_strdup(&v->arena, all.items[i].versions),
            .spared = arena_strdup_or_null(&v->arena, all.items[i].spared),
            .reason = arena_strdup(&v->arena, all.items[i].reason),
            .fixes = arena_strdup(&v->arena, all.items[i].fixes),
            .created_ms = COOLDOWN_FOREVER_MS, /* so that no release overrules it */
            .until_ms = COOLDOWN_FOREVER_MS,
        };
    v->ends_ms = clock_earlier(v->ends_ms, all.ends_ms);
    if (rule.only_unused && all.count) {
        v->use_hash = use_hash;
        v->stamp += use_stamp;
    }
    arena_release(&a);
}

static void exemptions_load(struct policy_view *v, struct meta_reader *r, const char *key)
{
    struct arena a;

    arena_init(&a);
    struct exceptions all = exceptions_of_packages(r, &a, v->repo_id);
    const struct exception *list = all.items;
    for (unsigned i = 0; i < all.count; i++) {
        /* A pattern, or an exemption for all proxies, could reach a namesake in another registry. */
        bool is_of_synonym = v->synonym && list[i].repo_id &&
                             strcmp(exempted_read(&a, v->type, &list[i]).key, v->synonym) == 0;
        if (*key && !is_of_synonym && !exception_names(&a, v->type, &list[i], key))
            continue;
        struct exempted what = exempted_read(&v->arena, v->type, &list[i]);
        if (is_of_synonym)
            what.key = v->key;
        v->exemptions = arena_grow(&v->arena, v->exemptions, v->exemption_count, sizeof *v->exemptions);
        v->exemptions[v->exemption_count++] = (struct policy_exemption){ what, list[i].until_ms };
    }
    arena_release(&a);
}

static int compare_rows(const void *a, const void *b)
{
    const struct policy_row *x = a, *y = b;
    int order = strcmp(x->version, y->version);

    return order ? order : (int)y->allowed - (int)x->allowed; /* decisions first */
}

int policy_blocks_compare(const void *a, const void *b)
{
    const struct policy_block *x = a, *y = b;

    return strcmp(x->key, y->key);
}

/* The blocks of one key arrive together, and refusals follow them. */
static void blocks_sort(struct policy_view *v)
{
    for (unsigned i = 1; i < v->block_count; i++)
        if (policy_blocks_compare(&v->blocks[i - 1], &v->blocks[i]) > 0) {
            qsort(v->blocks, v->block_count, sizeof *v->blocks, policy_blocks_compare);
            return;
        }
}

/* All generations only grow, so each change gives a new sum. */
static uint64_t view_stamp(const struct policy_view *v)
{
    uint64_t sum = gen_get(GEN_COOLDOWN, v->hash) + gen_get(GEN_BLOCK, v->block_hash) +
                   gen_get(GEN_POLICY, 0) + gen_get(GEN_REPO, 0);

    if (v->synonym)
        sum += gen_get(GEN_COOLDOWN, v->synonym_hash);
    if (v->use_hash)
        sum += gen_get(GEN_USE, v->use_hash);
    if (v->scope >= POLICY_DIGESTS)
        sum += gen_get(GEN_BLOCK, gen_block_hash(BLOCK_DIGEST, ""));
    if (v->scope == POLICY_FILES)
        sum += gen_get(GEN_PACKAGE, v->package_hash) + gen_get(GEN_PURGE, (uint64_t)v->repo_id);
    return sum;
}

static void content_add(struct digester *d, const char *text, int64_t number)
{
    digester_update(d, text ? text : "", text ? strlen(text) + 1 : 1);
    digester_update(d, &number, sizeof number);
}

static void content_add_blocks(struct digester *d, const struct policy_block *blocks, unsigned count)
{
    content_add(d, "blocks", count);
    for (unsigned i = 0; i < count; i++) {
        content_add(d, blocks[i].key, blocks[i].created_ms);
        content_add(d, blocks[i].versions, blocks[i].until_ms);
        content_add(d, blocks[i].reason, 0);
        content_add(d, blocks[i].spared, 0);
    }
}

/* A file that is fetched by a dated index gets the date of that index, so it changes no verdict. */
static void content_digest(struct policy_view *v)
{
    struct digester *d = digester_new(DIGEST_SHA256);
    bool dates_count = v->rule.unknown != COOLDOWN_FIRST_SEEN;

    content_add(d, v->rule.enabled ? "age" : "", v->rule.age_ms);
    content_add(d, "unknown", v->rule.unknown);
    content_add(d, "frozen", v->rule.frozen_ms);
    content_add_blocks(d, v->blocks, v->block_count);
    content_add_blocks(d, v->digests, v->digest_count);
    for (unsigned i = 0; i < v->count; i++) {
        content_add(d, v->rows[i].version, v->rows[i].released_ms);
        content_add(d, v->rows[i].reason, v->rows[i].until_ms);
        content_add(d, "seen", v->rows[i].seen_ms);
        dates_count = dates_count || v->rows[i].seen_ms;
    }
    for (unsigned i = 0; i < v->exemption_count; i++) {
        content_add(d, v->exemptions[i].what.key, v->exemptions[i].until_ms);
        content_add(d, v->exemptions[i].what.versions, 0);
        content_add(d, v->exemptions[i].what.range, 0);
    }
    for (unsigned i = 0; dates_count && i < v->date_count; i++)
        content_add(d, v->dates[i].version, v->dates[i].released_ms);
    digester_sha256_so_far(d, v->content);
    digester_free(d);
}

struct policy_view *policy_view_load(struct meta_reader *r, const struct repo *repo, const char *package,
                                     enum policy_scope scope)
{
    struct policy_view *v = calloc(1, sizeof *v);

    check(v != NULL);
    arena_init_in(&v->arena, v->room, sizeof v->room);
    v->refs = 1;
    v->scope = scope;
    v->repo_id = repo->id;
    v->is_third_party = config_is_third_party(repo->type, repo->settings);
    v->package = arena_strdup(&v->arena, package);
    v->type = arena_strdup(&v->arena, repo->type);
    const char *key = *package ? package_key(&v->arena, repo->type, package) : "";
    v->key = arena_strdup(&v->arena, key);
    v->hash = gen_artifact_hash(repo->id, key);
    v->synonym = v->is_third_party ? package_synonym(&v->arena, repo->type, v->key) : NULL;
    v->synonym_hash = v->synonym ? gen_artifact_hash(repo->id, v->synonym) : 0;
    v->block_hash = blocks_hash(&v->arena, repo->type, key);
    v->package_hash = gen_package_hash(repo->id, package);
    v->stamp = view_stamp(v); /* before the rows are read */

    if (type_is_proxy(repo->type)) /* what is hosted is ours, and has no minimum age */
        v->rule = cooldown_rule(setting_now(r, COOLDOWN_SETTING), repo->type, repo->config);
    v->contact = arena_strdup_or_null(&v->arena, cooldown_contact(setting_now(r, COOLDOWN_SETTING)));
    cooldown_rows(r, repo->id, key, add_row, v);
    if (v->synonym)
        cooldown_rows(r, repo->id, v->synonym, add_decision, v);
    if (*key)
        blocks_of_package(r, repo->type, key, v->is_third_party, add_block, v);
    else
        blocks_of(r, type_family(&v->arena, repo->type), NULL, add_block, v);
    source_blocks_load(v, r);
    refusals_load(v, r, repo, key);
    blocks_sort(v);
    if (v->rule.enabled)
        exemptions_load(v, r, key);
    if (v->rule.enabled && *key) {
        cooldown_seen(r, repo->id, key, add_seen, v);
        v->unseen = policy_unseen_new();
    }
    if (v->count)
        qsort(v->rows, v->count, sizeof *v->rows, compare_rows);
    if (scope != POLICY_RULES) {
        policy_files_load(v, r, key, scope == POLICY_FILES);
        content_digest(v);
    }
    return v;
}

void policy_view_release(struct policy_view *v)
{
    if (!v || atomic_fetch_sub(&v->refs, 1) > 1)
        return;
    policy_unseen_free(v->unseen);
    free(v->rows);
    free(v->blocks);
    arena_release(&v->arena);
    free(v);
}

bool policy_view_is_current(const struct policy_view *v)
{
    bool has_ended = v->ends_ms && v->ends_ms <= clock_wall_ms();

    return !has_ended && v->stamp == view_stamp(v);
}

uint64_t policy_view_stamp(const struct policy_view *v)
{
    return v->stamp;
}

bool policy_view_idle(const struct policy_view *v)
{
    return !v->rule.enabled && !v->count && !v->block_count && !v->digest_count && !v->ends_ms;
}

int64_t policy_view_until(const struct policy_view *v, int64_t now_ms)
{
    int64_t until = v->ends_ms;

    for (unsigned i = 0; i < v->exemption_count; i++) {
        int64_t end = v->exemptions[i].until_ms;
        if (end > now_ms && (!until || end < until))
            until = end;
    }
    return until;
}
