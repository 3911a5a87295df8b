/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's cache of policy views. A view that takes too long for a loop is loaded on the pool. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/meta/advisories/reported.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/policy/source.h"

struct policy_cache {
    struct cache rules, views;
    struct catalog_load *loads; /* the first one runs, and the others will mostly find its result */
};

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

    if (!v || !policy_view_is_current(v) || v->repo_stamp != repo_stamp)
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

uint32_t policy_quarantine_remote(struct registry *r, const struct repo *proxy, const char *package)
{
    struct policy_view *v = policy_view_get(r, proxy, package);
    uint32_t remote = v->quarantine_until_ms > clock_wall_ms() ? v->quarantine_remote : 0;

    policy_view_release(v);
    return remote;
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

/* --- the cache's life --- */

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
