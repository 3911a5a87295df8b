/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/registry.c: the state of a worker's registry: repositories by name, cached until
 * GEN_REPO changes, and open stores. The verbs have their own files. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/gen.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/shared_cache.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/parked.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/secret.h"
#include "pantera/registry/identity.h"
#include "pantera/registry/ledger.h"
#include "src/registry/index/compose.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/date_backlog.h"

enum { SWEEP_MS = 1000 };

static void on_sweep(uv_timer_t *timer)
{
    struct registry *r = timer->data;

    warm_sweep(r->warm);
    shared_caches_trim();
    policies_trim(r->policies);
    composed_trim(cluster_disk(r->worker->cluster) != DISK_OK);
    if (r->worker->loop.index == 0)
        watch_step(r);
    if (r->preloader)
        preloader_step(r->preloader);
}

static void on_sweep_closed(uv_handle_t *timer)
{
    free(timer);
}

void registry_read_begin(struct registry *r)
{
    if (r->read_depth++ > 0)
        return;
    r->read_number++;
    meta_reader_share(r->worker->reader, true);
}

void registry_read_end(struct registry *r)
{
    if (--r->read_depth == 0)
        meta_reader_share(r->worker->reader, false);
}

struct registry *registry_new(struct worker *w)
{
    struct registry *r = calloc(1, sizeof *r);

    check(r != NULL);
    r->worker = w;
    r->warm = warm_new(&w->loop.uv, w->descriptors / 8);
    r->disk_cache = blob_cache_hold(w->config->cache_dir, w->config->cache_bytes);
    r->downloads = downloads_new(w);
    keys_ref(w->cluster);
    r->policies = policies_new();
    r->pull_gate = pull_gate_new(w);
    composed_open(w->config->cache_index_bytes);
    r->sweep_timer = calloc(1, sizeof *r->sweep_timer);
    check(r->sweep_timer && uv_timer_init(&w->loop.uv, r->sweep_timer) == 0);
    r->sweep_timer->data = r;
    check(uv_timer_start(r->sweep_timer, on_sweep, SWEEP_MS, SWEEP_MS) == 0);
    flights_start(r);
    if (w->loop.index == 0)
        r->preloader = preloader_new(r);
    return r;
}

static void repo_entry_free(struct repo_entry *e)
{
    json_decref(e->config);
    arena_release(&e->arena);
    free(e);
}

static void retired_free(struct registry *r)
{
    while (r->retired) {
        struct repo_entry *e = r->retired;
        r->retired = e->next;
        repo_entry_free(e);
    }
}

static void on_retire(struct task *task)
{
    struct registry *r = container_of(task, struct registry, retire_task);

    r->retire_posted = false;
    retired_free(r);
}

/* registry_repo promises that entries live until control returns to the loop, so a task frees
 * them. */
static void repos_drop(struct registry *r)
{
    for (unsigned i = 0; i < REPO_BUCKETS; i++) {
        while (r->repos[i]) {
            struct repo_entry *e = r->repos[i];
            r->repos[i] = e->next;
            e->next = r->retired;
            r->retired = e;
        }
    }
    r->repo_count = 0;
    if (r->retired && !r->retire_posted) {
        r->retire_posted = true;
        r->retire_task.run = on_retire;
        loop_post(&r->worker->loop, &r->retire_task);
    }
}

void registry_free(struct registry *r)
{
    if (!r)
        return;
    r->closing = true;
    refreshes_stop(r);
    date_backlogs_stop(r->worker);
    flights_stop(r);
    for (unsigned i = 0; i < REPO_BUCKETS; i++)
        while (r->repos[i]) {
            struct repo_entry *e = r->repos[i];
            r->repos[i] = e->next;
            repo_entry_free(e);
        }
    retired_free(r);
    watch_stop(r);
    preloader_free(r->preloader);
    stores_close(r);
    blob_cache_close(r->disk_cache);
    uv_close((uv_handle_t *)r->sweep_timer, on_sweep_closed);
    warm_free(r->warm);
    downloads_free(r->downloads);
    composed_close();
    policies_free(r->policies);
    pull_gate_free(r->pull_gate);
    keys_unref();
    free(r);
}

static struct repo_entry *repo_load(struct registry *r, const char *name)
{
    struct repo_entry *e = calloc(1, sizeof *e);
    struct repository_row row;

    check(e != NULL);
    arena_init(&e->arena);
    if (repository_get(r->worker->reader, &e->arena, name, &row))
        goto none;
    e->config = json_loads(repository_config_in_effect(r->worker->reader, &e->arena, &row), 0, NULL);
    if (!e->config) {
        log_error("registry", "repository '%s' has an unreadable configuration", name);
        goto none;
    }
    e->store = row.store ? arena_strdup(&e->arena, row.store) : NULL;
    e->pub = (struct repo){
        .id = row.id,
        .name = row.name,
        .type = row.type,
        .storage = row.storage,
        .format = arena_strndup(&e->arena, row.type, type_format_length(row.type)),
        .config = e->config,
        .settings = repo_settings_of(&e->arena, e->config),
    };
    rules_load(r, e);
    return e;
none:
    repo_entry_free(e);
    return NULL;
}

const struct repo *registry_repo(struct registry *r, const char *name)
{
    uint64_t stamp = gen_get(GEN_REPO, 0); /* before the row is read */
    struct repo_entry **bucket = &r->repos[hash_text(name) % REPO_BUCKETS], *e;

    if (stamp != r->repo_stamp || r->repo_count >= cache_limit(REPO_CACHE)) {
        repos_drop(r);
        r->repo_stamp = stamp;
    }
    for (e = *bucket; e; e = e->next)
        if (strcmp(e->pub.name, name) == 0)
            return &e->pub;
    if (!name_valid(name) || !(e = repo_load(r, name)))
        return NULL;
    e->stamp = stamp;
    e->next = *bucket;
    *bucket = e;
    r->repo_count++;
    return &e->pub;
}

struct repo_ref repo_ref_of(const struct repo *repo)
{
    struct repo_ref ref = { .id = repo->id };

    snprintf(ref.name, sizeof ref.name, "%s", repo->name);
    return ref;
}

const struct repo *repo_ref_get(struct registry *r, const struct repo_ref *ref)
{
    const struct repo *repo = registry_repo(r, ref->name);

    return repo && repo->id == ref->id ? repo : NULL;
}

void registry_each(struct registry *r, void (*each)(const char *name, const char *type, void *arg), void *arg)
{
    repository_each(r->worker->reader, NULL, NULL, each, arg);
}

/* --- stores --- */

static void store_close(struct store *s)
{
    blob_store_close(s->blobs);
    free(s->name);
    free(s->config);
    free(s);
}

void store_unref(struct registry *r, struct store *s)
{
    (void)r;
    check(s->users > 0);
    if (--s->users == 0 && s->retired)
        store_close(s);
}

static void store_retire(struct store *s)
{
    s->retired = true;
    if (s->users == 0)
        store_close(s);
}

void stores_close(struct registry *r)
{
    while (r->stores) {
        struct store *s = r->stores;
        r->stores = s->next;
        store_retire(s);
    }
}

static json_t *store_config_reload(const char *name, void *worker)
{
    const struct worker *w = worker;

    return alias_config_open(w->reader, cluster_seal_key(w->cluster), name);
}

static enum err store_parked_open(const char *name, const char *key, int *ret_fd, struct why *why,
                                  void *worker)
{
    const struct worker *w = worker;

    return parked_open(w->reader, name, key, ret_fd, why);
}

static void store_identity_read(const char *name, struct blob_identity *ret, void *worker)
{
    const struct worker *w = worker;

    storage_identity_get(w->reader, cluster_name(w->cluster), name, ret);
}

static void bucket_identity_read(const char *name, struct blob_identity *ret, void *worker)
{
    const struct worker *w = worker;

    bucket_identity_get(w->reader, cluster_name(w->cluster), name, ret);
}

/* A single node that is about to grow keeps its folders until it gets a second member. */
static bool store_must_be_shared(struct worker *w, const char *name)
{
    struct cluster_figures figures;
    struct blob_identity identity;

    if (cluster_alone(w->cluster))
        return false;
    cluster_figures(w->cluster, &figures);
    store_identity_read(name, &identity, w);
    return figures.members > 1 || blob_identity_is_blank(&identity);
}

static enum err store_open(struct worker *w, struct arena *a, const char *name, const char *sealed,
                           bool cached, struct blob_store **ret, struct why *why)
{
    struct blob_store_options o = {
        .name = name,
        .loop = &w->loop,
        .client = w->client,
        .cache_dir = w->config->cache_dir,
        .cache_bytes = cached ? w->config->cache_bytes : 0,
        .fails_fast = cached,
        .clustered = store_must_be_shared(w, name),
        .config_reload = store_config_reload,
        .reload_arg = w,
        .parked_open = store_parked_open,
        .parked_arg = w,
        .ledger = &registry_ledger,
        .ledger_arg = w,
    };
    json_t *config = json_loads(sealed, 0, NULL);
    enum err e = config ? OK : fail(why, ERR_INTERNAL, "storage '%s' has an unreadable configuration", name);

    if (!e)
        e = secrets_unseal(a, cluster_seal_key(w->cluster), alias_aad(a, name), config, why);
    if (!e && (e = blob_store_open(&o, config, ret, why)))
        log_error("registry", "cannot open storage '%s': %s", name, why_text(why, e));
    if (!e)
        blob_identity_require(*ret, blob_is_bucket(*ret) ? bucket_identity_read : store_identity_read, w);
    json_decref(config);
    /* Not BAD_REQUEST: the store's configuration is wrong, not the client's request. */
    return e == ERR_BAD_REQUEST ? ERR_STORE_DOWN : e;
}

enum err registry_store_open(struct worker *w, const char *name, struct blob_store **ret, struct why *why)
{
    struct alias_row row;
    struct arena a;
    enum err e;

    arena_init(&a);
    if (alias_of_store(w->reader, &a, name, &row))
        e = fail(why, ERR_NOT_FOUND, "storage '%s' does not exist", name);
    else
        e = store_open(w, &a, name, row.config, false, ret, why);
    arena_release(&a);
    return e;
}

/* GEN_REPO has changed: retires the stores whose aliases were deleted or changed. */
static void stores_review(struct registry *r, struct arena *a)
{
    struct store **at = &r->stores;

    while (*at) {
        struct store *s = *at;
        struct alias_row row;
        if (!alias_of_store(r->worker->reader, a, s->name, &row) && strcmp(row.config, s->config) == 0) {
            at = &s->next;
            continue;
        }
        *at = s->next;
        keys_forget(s->name);
        store_retire(s);
    }
}

enum err store_ref(struct registry *r, const char *name, struct store **ret, struct why *why)
{
    uint64_t stamp = gen_get(GEN_REPO, 0);
    struct alias_row row;
    struct blob_store *blobs;
    struct store *s;
    struct arena a;
    enum err e;

    arena_init(&a);
    if (stamp != r->store_stamp) {
        r->store_stamp = stamp;
        stores_review(r, &a);
    }
    for (s = r->stores; s; s = s->next)
        if (strcmp(s->name, name) == 0)
            break;
    if (!s) {
        e = alias_of_store(r->worker->reader, &a, name, &row);
        if (e)
            e = fail(why, ERR_STORE_DOWN, "storage '%s' does not exist", name);
        else
            e = store_open(r->worker, &a, name, row.config, true, &blobs, why);
        if (e)
            goto out;
        s = calloc(1, sizeof *s);
        check(s != NULL);
        *s = (struct store){
            .name = strdup(name), .config = strdup(row.config), .blobs = blobs, .next = r->stores
        };
        check(s->name && s->config);
        r->stores = s;
    }
    s->users++;
    *ret = s;
    e = OK;
out:
    arena_release(&a);
    return e;
}
