/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the identity of each storage location from its claims and objects. Each node also tests all folders
 * regularly, so that `pantera status` reports a missing volume before a client needs it. */
#include "pantera/registry/identity.h"

#include <sys/param.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/eviction.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_objects.h"
#include "pantera/registry/owner.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/owner/bucket_watch.h"

static bool has_backups(struct meta_reader *r, const char *store)
{
    struct storage_claim claim;

    return storage_claim_get(r, store, CLAIM_BACKUPS, &claim) && *claim.marker;
}

void storage_identity_get(struct meta_reader *r, const char *cluster, const char *store,
                          struct blob_identity *ret)
{
    struct takeover takeover = takeover_get(r);
    struct storage_claim claim;
    struct marker previous;

    *ret = (struct blob_identity){ .has_marker = false };
    for (enum claim_subject subject = CLAIM_ARTIFACTS; subject <= CLAIM_BACKUPS; subject++) {
        if (!storage_claim_get(r, store, subject, &claim) || claim.is_deleted)
            return;
        claim_id(&claim, cluster, ret->claims[subject]);
        /* A claim gets its second marker only after the first one has been written (renewal.c). */
        if (storage_claim_is_dormant(&claim, takeover) || !marker_read(claim.previous, &previous))
            continue;
        ret->has_marker = true;
        ret->marked_ms = MAX(ret->marked_ms, previous.time_ms);
    }
    ret->key_count = store_newest_key(r, store, ret->keys[0]) ? 1 : 0;
    ret->is_disposable = !has_backups(r, store) && store_serves_only_caches(r, store);
}

/* Two things differ from a folder. Nobody adopts a bucket when it is saved or restored, because it may not be
 * writable yet. So only markers from after that time are expected. And uploads can reach a foreign bucket
 * before the node notices, so only old objects count, from before the last marker. */
void bucket_identity_get(struct meta_reader *r, const char *cluster, const char *store,
                         struct blob_identity *ret)
{
    struct takeover takeover = takeover_get(r);
    int64_t marked_ms = 0;

    *ret = (struct blob_identity){ .has_marker = false };
    for (enum claim_subject subject = CLAIM_ARTIFACTS; subject <= CLAIM_BACKUPS; subject++) {
        struct storage_claim claim;
        struct marker last;
        bool exists = storage_claim_get(r, store, subject, &claim);
        claim_id(&claim, cluster, ret->claims[subject]);
        if (!exists || claim.is_deleted || !*claim.previous || storage_claim_is_dormant(&claim, takeover))
            continue;
        ret->has_marker |= marker_follows_save(&claim, claim.previous);
        if (marker_read(claim.marker, &last) && last.time_ms > marked_ms)
            marked_ms = last.time_ms;
    }
    if (marked_ms)
        ret->key_count = store_old_keys(r, store, marked_ms, ret->keys, IDENTITY_KEYS);
}

/* Returns NULL if the location is unknown or deleted. Secrets stay sealed. */
static const json_t *config_of(struct meta_reader *r, struct arena *a, const char *store)
{
    struct alias_row row;

    if (alias_of_store(r, a, store, &row) != OK || row.is_deleted)
        return NULL;
    return json_in(a, json_loads(row.config, 0, NULL));
}

const char *storage_folder(struct meta_reader *r, struct arena *a, const char *store)
{
    return json_string_at(config_of(r, a, store), "path");
}

const char *storage_unshared(struct meta_reader *r, struct arena *a)
{
    const char **stores;
    unsigned count;

    alias_stores(r, a, &stores, &count);
    for (unsigned i = 0; i < count; i++) {
        const json_t *config = config_of(r, a, stores[i]);
        if (json_string_at(config, "path") && !json_flag_at(config, "shared") &&
            (store_has_objects(r, stores[i]) || has_backups(r, stores[i])))
            return stores[i];
    }
    return NULL;
}

/* --- the periodic work --- */

struct folder {
    const char *store, *path;
    struct blob_identity identity;
    bool is_vital; /* A node that lacks it leaves its traffic to the nodes that have it. */
};

struct survey {
    struct work work;
    struct periodic_run *run;
    struct folder *folders;
    unsigned count;
};

/* On the pool. The results go to each location's health. */
static void survey_run(struct work *work)
{
    const struct survey *s = container_of(work, struct survey, work);

    for (const struct folder *f = s->folders; f < s->folders + s->count; f++) {
        if (f->is_vital)
            folder_probe(f->store, f->path, &f->identity);
        else
            (void)!folder_verify(f->store, f->path, &f->identity, NULL);
    }
}

static void on_surveyed(struct work *work)
{
    periodic_done(container_of(work, struct survey, work)->run);
}

static bool is_vital(struct worker *w, struct arena *a, const char *store)
{
    return !cluster_alone(w->cluster) && json_flag_at(config_of(w->reader, a, store), "shared") &&
           storage_is_named(w->reader, store);
}

void folders_verify(struct periodic_run *run)
{
    struct worker *w = run->worker;
    struct survey *s = arena_alloc(&run->arena, sizeof *s);
    const char **stores;
    unsigned count;

    alias_stores(w->reader, &run->arena, &stores, &count);
    *s = (struct survey){ .run = run, .folders = arena_alloc(&run->arena, (count + 1) * sizeof *s->folders) };
    for (unsigned i = 0; i < count; i++) {
        struct folder f = { .store = stores[i], .path = storage_folder(w->reader, &run->arena, stores[i]) };
        if (!f.path) {
            bucket_watch_step(w, f.store);
            continue;
        }
        storage_identity_get(w->reader, cluster_name(w->cluster), f.store, &f.identity);
        f.is_vital = is_vital(w, &run->arena, f.store);
        /* This begins the claim, whose marker shows before the first upload which nodes have the folder. */
        if (f.is_vital && blob_identity_is_blank(&f.identity) && cluster_is_leader(w->cluster))
            (void)!owner_check(w, f.store, CLAIM_ARTIFACTS, NULL);
        s->folders[s->count++] = f;
    }
    work_submit(&s->work, &w->loop, survey_run, on_surveyed);
}
