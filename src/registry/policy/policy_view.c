/* SPDX-License-Identifier: Apache-2.0 */
/* Loads all decisions about one package of one repository, and
 * caches them until a generation (gen.h) changes. policy.c judges by them. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/meta/advisories/reported.h"
#include "pantera/base/work.h"
#include "pantera/base/cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/policy/third_party.h"
#include "src/registry/policy/source.h"

enum { UNSEEN_MOST = 1000, QUIET_MS = 5000 };

struct policy_cache {
    struct cache rules, views;
    struct catalog_load *loads; /* the first one runs, and the others will mostly find its result */
};

/* Has a lock, because `compose` adds versions on the pool while the worker sends them. */
struct policy_unseen {
    uv_mutex_t lock;
    char **versions;
    unsigned count;
    uint64_t quiet_until_ms;
};

static struct policy_unseen *unseen_new(void)
{
    struct policy_unseen *u = calloc(1, sizeof *u);

    check(u && uv_mutex_init(&u->lock) == 0);
    return u;
}

static void unseen_free(struct policy_unseen *u)
{
    if (!u)
        return;
    while (u->count)
        free(u->versions[--u->count]);
    free(u->versions);
    uv_mutex_destroy(&u->lock);
    free(u);
}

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
    bool is_of_synonym = v->synonym && strcmp(b->key, v->synonym) == 0;
    *block_append(v) = (struct policy_block){
        .key = is_of_synonym ? v->key : arena_strdup(&v->arena, b->key),
        .versions = arena_strdup(&v->arena, b->versions),
        .reason = arena_strdup(&v->arena, b->reason),
        .created_ms = b->created_ms,
        .until_ms = b->until_ms,
    };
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
    refusals_load(v, r, repo, key);
    blocks_sort(v);
    if (v->rule.enabled)
        exemptions_load(v, r, key);
    if (v->rule.enabled && *key) {
        cooldown_seen(r, repo->id, key, add_seen, v);
        v->unseen = unseen_new();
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
    unseen_free(v->unseen);
    free(v->rows);
    free(v->blocks);
    arena_release(&v->arena);
    free(v);
}

static struct cache *cache_of(struct registry *r, enum policy_scope scope)
{
    return scope == POLICY_RULES ? &r->policies->rules : &r->policies->views;
}

static struct cache_key view_key(int64_t repo_id, const char *package, enum policy_scope scope)
{
    return cache_key_of_text(2 * repo_id + (scope == POLICY_FILES), package);
}

/* The cached view with a reference, or NULL if it is missing or outdated. */
static struct policy_view *view_find(struct registry *r, int64_t repo_id, uint64_t repo_stamp,
                                     const char *package, enum policy_scope scope)
{
    struct cache_entry *cached = cache_find(cache_of(r, scope), view_key(repo_id, package, scope));
    struct policy_view *v = cached ? container_of(cached, struct policy_view, cached) : NULL;
    bool has_ended = v && v->ends_ms && v->ends_ms <= clock_wall_ms();

    if (!v || has_ended || v->stamp != view_stamp(v) || v->repo_stamp != repo_stamp)
        return NULL;
    atomic_fetch_add(&v->refs, 1);
    return v;
}

static void view_keep(struct registry *r, struct policy_view *v, uint64_t repo_stamp)
{
    atomic_fetch_add(&v->refs, 1);
    v->repo_stamp = repo_stamp;
    v->cached.key = view_key(v->repo_id, v->package, v->scope);
    cache_add(cache_of(r, v->scope), &v->cached,
              sizeof *v + arena_size(&v->arena) + v->capacity * sizeof *v->rows +
                  v->block_capacity * sizeof *v->blocks);
}

static struct policy_view *view_get(struct registry *r, const struct repo *repo, const char *package,
                                    enum policy_scope scope)
{
    struct policy_view *v = view_find(r, repo->id, repo_entry_of(repo)->stamp, package, scope);

    if (!v) {
        v = policy_view_load(r->worker->reader, repo, package, scope);
        view_keep(r, v, repo_entry_of(repo)->stamp);
    }
    return v;
}

struct policy_view *policy_view_get(struct registry *r, const struct repo *repo, const char *package)
{
    return view_get(r, repo, package, POLICY_RULES);
}

struct policy_view *policy_view_with_files(struct registry *r, const struct repo *repo, const char *package,
                                           bool dates)
{
    return view_get(r, repo, package, dates ? POLICY_FILES : POLICY_DIGESTS);
}

struct policy_view *policy_source_view(struct policy_source *source, const struct repo *repo,
                                       const char *package, enum policy_scope scope)
{
    if (source->registry)
        return view_get(source->registry, repo, package, scope);
    struct policy_view *v = source->last_views[scope];
    if (!v || strcmp(v->package, package) != 0) {
        policy_view_release(v);
        v = source->last_views[scope] = policy_view_load(source->reader, repo, package, scope);
    }
    atomic_fetch_add(&v->refs, 1);
    return v;
}

bool policy_has_cooldown(struct registry *r, const struct repo *repo, const char *package)
{
    struct policy_view *v = policy_view_get(r, repo, package);
    bool enabled = v->rule.enabled;

    policy_view_release(v);
    return enabled;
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

void policy_view_note(const struct policy_view *v, const char *version)
{
    struct policy_unseen *u = v->unseen;

    if (!u)
        return;
    uv_mutex_lock(&u->lock);
    if (u->count < UNSEEN_MOST && clock_mono_ms() >= u->quiet_until_ms) {
        u->versions = realloc(u->versions, (u->count + 1) * sizeof *u->versions);
        check(u->versions != NULL);
        u->versions[u->count] = strdup(version);
        check(u->versions[u->count] != NULL);
        u->count++;
    }
    uv_mutex_unlock(&u->lock);
}

void policy_view_flush(struct worker *w, const struct policy_view *v)
{
    struct policy_unseen *u = v ? v->unseen : NULL;
    json_t *versions = NULL;
    struct proposal *p;

    if (!u || w->registry->closing)
        return;
    uv_mutex_lock(&u->lock);
    if (u->count) {
        versions = json_array();
        u->quiet_until_ms = clock_mono_ms() + QUIET_MS; /* time for the proposal to succeed */
    }
    while (u->count) {
        json_array_append_new(versions, json_string(u->versions[--u->count]));
        free(u->versions[u->count]);
    }
    uv_mutex_unlock(&u->lock);
    if (!versions)
        return;
    p = calloc(1, sizeof *p);
    check(p != NULL);
    *p = (struct proposal){
        .op = "cooldown.seen",
        .home = &w->loop,
        .on_done = proposal_discard,
        .args = json_pack("{s:I, s:s, s:o}", "repo_id", (json_int_t)v->repo_id, "package", v->package,
                          "versions", versions),
    };
    cluster_propose(w->cluster, p);
}

/* --- the view of all packages under a rule for advisories --- */

struct catalog_load {
    struct work work;
    struct arena arena;
    struct worker *worker;
    struct repo repo; /* a copy of what policy_view_load reads */
    uint64_t repo_stamp;
    enum policy_scope scope;
    struct policy_view *view;
    policy_view_cb *done;
    void *arg;
    struct catalog_load *next;
};

bool policy_catalog_is_slow(struct registry *r, const struct repo *repo)
{
    struct advisory_rule rule = advisory_rule_read(repo->id, repo->type, repo->settings);
    struct arena a;

    if (!advisory_rule_refuses(&rule) || !config_is_third_party(repo->type, repo->settings))
        return false;
    arena_init(&a);
    bool has_records = json_object_size(reported_keys(r->worker->reader, &a, repo->type, 1)) > 0;
    arena_release(&a);
    return has_records;
}

/* Pool thread. */
static void catalog_load_run(struct work *work)
{
    struct catalog_load *l = container_of(work, struct catalog_load, work);
    struct why why;

    if (l->view)
        return;
    struct meta_reader *reader = meta_reader_open(cluster_data_dir(l->worker->cluster), &why);
    if (!reader)
        return;
    l->view = policy_view_load(reader, &l->repo, "", l->scope);
    meta_reader_close(reader);
}

static void catalog_load_done(struct work *work)
{
    struct catalog_load *l = container_of(work, struct catalog_load, work), *next = l->next;
    struct registry *r = l->worker->registry;
    bool is_new = l->view && !l->view->cached.key.data;

    if (is_new)
        view_keep(r, l->view, l->repo_stamp);
    r->policies->loads = next;
    if (next) {
        next->view = view_find(r, next->repo.id, next->repo_stamp, "", next->scope);
        work_submit_to(WORK_INDEXES, &next->work, &l->worker->loop, catalog_load_run, catalog_load_done);
    }
    l->done(l->view, l->arg);
    arena_release(&l->arena);
    free(l);
}

void policy_catalog_load(struct registry *r, const struct repo *repo, bool dates, policy_view_cb *done,
                         void *arg)
{
    enum policy_scope scope = dates ? POLICY_FILES : POLICY_DIGESTS;
    uint64_t stamp = repo_entry_of(repo)->stamp;
    struct policy_view *cached = view_find(r, repo->id, stamp, "", scope);

    if (cached || r->closing) {
        done(cached, arg);
        return;
    }
    struct catalog_load *l = malloc(sizeof *l), **end = &r->policies->loads;
    check(l != NULL);
    *l = (struct catalog_load){
        .worker = r->worker, .repo_stamp = stamp, .scope = scope, .done = done, .arg = arg
    };
    arena_init(&l->arena);
    l->repo = (struct repo){ .id = repo->id,
                             .type = arena_strdup(&l->arena, repo->type),
                             .config = json_in(&l->arena, json_deep_copy(repo->config)) };
    l->repo.settings = repo_settings_of(&l->arena, l->repo.config);
    while (*end)
        end = &(*end)->next;
    *end = l;
    if (r->policies->loads == l)
        work_submit_to(WORK_INDEXES, &l->work, &r->worker->loop, catalog_load_run, catalog_load_done);
}

/* --- for the sandbox --- */

static void blocks_parcel(struct parcel *p, struct policy_block **blocks, unsigned *count)
{
    parcel_list(p, blocks, count, sizeof **blocks);
    for (unsigned i = 0; i < *count; i++) {
        struct policy_block *block = &(*blocks)[i];
        parcel_text(p, &block->key);
        parcel_text(p, &block->versions);
        parcel_text(p, &block->reason);
        parcel_text_or_null(p, &block->spared);
        PARCEL_NUMBER(p, block->created_ms);
        PARCEL_NUMBER(p, block->until_ms);
    }
}

static void decisions_parcel(struct parcel *p, struct policy_view *v)
{
    parcel_list(p, &v->rows, &v->count, sizeof *v->rows);
    for (unsigned i = 0; i < v->count; i++) {
        struct policy_row *row = &v->rows[i];
        parcel_text(p, &row->version);
        parcel_text_or_null(p, &row->reason);
        parcel_bool(p, &row->allowed);
        parcel_bool(p, &row->by_age);
        PARCEL_NUMBER(p, row->released_ms);
        PARCEL_NUMBER(p, row->until_ms);
        PARCEL_NUMBER(p, row->seen_ms);
    }
    blocks_parcel(p, &v->blocks, &v->block_count);
    blocks_parcel(p, &v->digests, &v->digest_count);
    parcel_list(p, &v->dates, &v->date_count, sizeof *v->dates);
    for (unsigned i = 0; i < v->date_count; i++) {
        parcel_text(p, &v->dates[i].version);
        parcel_text(p, &v->dates[i].path);
        PARCEL_NUMBER(p, v->dates[i].released_ms);
        parcel_digests(p, &v->dates[i].digests);
    }
    parcel_list(p, &v->exemptions, &v->exemption_count, sizeof *v->exemptions);
    for (unsigned i = 0; i < v->exemption_count; i++) {
        struct policy_exemption *exemption = &v->exemptions[i];
        parcel_text_or_null(p, &exemption->what.key);
        parcel_text_or_null(p, &exemption->what.versions);
        parcel_text_or_null(p, &exemption->what.range);
        PARCEL_NUMBER(p, exemption->until_ms);
    }
}

static void unseen_dispose(void *unseen)
{
    unseen_free(unseen);
}

void policy_view_parcel(struct parcel *p, const struct policy_view **view)
{
    if (!parcel_struct(p, view, sizeof **view))
        return;
    struct policy_view *v = (struct policy_view *)(uintptr_t)*view;
    PARCEL_NUMBER(p, v->repo_id);
    parcel_text(p, &v->package);
    parcel_text(p, &v->type);
    parcel_bool(p, &v->rule.enabled);
    PARCEL_NUMBER(p, v->rule.age_ms);
    PARCEL_NUMBER(p, v->rule.unknown);
    PARCEL_NUMBER(p, v->rule.frozen_ms);
    decisions_parcel(p, v);
    if (parcel_arrives(p)) {
        v->unseen = unseen_new();
        arena_on_release(parcel_arena(p), unseen_dispose, v->unseen);
    }
}

void policy_notes_parcel(struct parcel *p, const struct policy_view *v)
{
    unsigned count = parcel_arrives(p) ? 0 : v->unseen->count;

    PARCEL_BELOW(p, count, UNSEEN_MOST + 1);
    for (unsigned i = 0; i < count && i < UNSEEN_MOST; i++) {
        const char *version = parcel_arrives(p) ? NULL : v->unseen->versions[i];
        parcel_text(p, &version);
        if (parcel_arrives(p) && *version)
            policy_view_note(v, version);
    }
}

/* --- a worker's cache --- */

static void on_dropped(struct cache_entry *cached)
{
    policy_view_release(container_of(cached, struct policy_view, cached));
}

struct policy_cache *policies_new(void)
{
    struct policy_cache *c = calloc(1, sizeof *c);

    check(c != NULL);
    cache_open(&c->rules, CACHE_RULES, on_dropped);
    cache_open(&c->views, CACHE_POLICIES, on_dropped);
    return c;
}

void policies_trim(struct policy_cache *c)
{
    cache_trim(&c->views);
}

void policies_free(struct policy_cache *c)
{
    cache_close(&c->rules);
    cache_close(&c->views);
    free(c);
}
