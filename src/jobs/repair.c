/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces a missing or damaged object by a good copy from another store of the cluster or from any
 * backup. If only proxies need it, their copies are forgotten, and fetched again when somebody asks. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/registry.h"
#include "src/jobs/check.h"

enum { USERS = 64 };

/* A storage with backups. */
struct backup_source {
    struct backup_source *next;
    struct blob_store *store;
    struct catalog catalog;
    struct repair_backup {
        bool fetched;
        struct object_list objects;
    } * lists; /* one for each entry of the catalog */
};

void repair_open(struct repair *r, struct job *j)
{
    *r = (struct repair){ .job = j };
    alias_stores(j->worker.reader, &j->arena, &r->stores, &r->store_count);
}

enum err repair_add_backups(struct repair *r, const char *store, struct why *why)
{
    struct job *j = r->job;
    struct backup_source *source = arena_alloc(&j->arena, sizeof *source);
    enum err e = registry_store_open(&j->worker, store, &source->store, why);

    e = e ? e : catalog_load(j, source->store, &source->catalog, why);
    source->lists = arena_alloc(&j->arena, (source->catalog.count + 1) * sizeof *source->lists);
    source->next = r->sources;
    r->sources = source;
    if (!e && !source->catalog.count)
        return fail(why, ERR_NOT_FOUND, "no backups found in storage '%.60s'", store);
    return e;
}

void repair_close(struct repair *r)
{
    for (struct backup_source *source = r->sources; source; source = source->next) {
        for (size_t i = 0; i < source->catalog.count; i++)
            object_list_close(&source->lists[i].objects);
        catalog_release(&source->catalog);
        blob_store_close(source->store);
    }
}

/* --- a new object --- */

/* The object gets a new key: copies in caches are never stale, because no key is written twice. */
static enum err reserve(struct repair *r, const char *store, char ret_key[96], struct why *why)
{
    char incarnation[33], key[48];

    blob_key_new(key);
    snprintf(ret_key, 96, "%s", key);
    registry_incarnation(incarnation);
    return job_propose(r->job, "upload.reserve",
                       json_pack("{s:i, s:s, s:s, s:[s]}", "node", cluster_node_id(r->job->worker.cluster),
                                 "incarnation", incarnation, "store", store, "keys", key),
                       NULL, why);
}

/* True: the store has a good copy now. */
static bool copy_from(struct repair *r, struct blob_store *from, const char *from_key, struct blob_store *to,
                      const char *store, const struct bad_object *bad)
{
    struct transfer t = TRANSFER_INIT;
    char hex[65], replaces[96];
    struct why why;

    t.from = from;
    t.to = to;
    t.size = bad->size;
    t.expected = bad->sha256;
    snprintf(t.from_key, sizeof t.from_key, "%s", from_key);
    if (reserve(r, store, t.to_key, &why))
        return false;
    if (transfer_run(r->job, &t, &why)) {
        (void)job_propose(r->job, "upload.abandon", json_pack("{s:[s]}", "keys", t.to_key), NULL, &why);
        return false;
    }
    hex_encode(bad->sha256, 32, hex);
    snprintf(replaces, sizeof replaces, "blobs/%.2s/%s", bad->name, bad->name);
    return job_propose(r->job, "blob.replace",
                       json_pack("{s:s, s:s, s:s, s:s}", "store", store, "sha256", hex, "key", t.to_key,
                                 "replaces", replaces),
                       NULL, &why) == OK;
}

static const char *from_other_store(struct repair *r, struct blob_store *to, const char *store,
                                    const struct bad_object *bad)
{
    for (unsigned i = 0; i < r->store_count; i++) {
        struct blob_store *from;
        const char *key;
        struct why why;
        int64_t size;
        if (strcmp(r->stores[i], store) == 0 ||
            blob_find(r->job->worker.reader, &r->job->arena, r->stores[i], bad->sha256, &key, &size) ||
            registry_store_open(&r->job->worker, r->stores[i], &from, &why))
            continue;
        bool good = copy_from(r, from, key, to, store, bad);
        blob_store_close(from);
        if (good)
            return r->stores[i];
    }
    return NULL;
}

/* Fetches the list at its first use. An unreadable list is empty, because other backups may still help. */
static const struct object_list *objects_of(struct repair *r, struct backup_source *source, size_t index)
{
    struct repair_backup *list = &source->lists[index];
    struct why why = { "" };

    if (!list->fetched &&
        backup_objects(r->job, source->store, &source->catalog.entries[index], &list->objects, &why))
        log_warn("jobs", "check: cannot use backup %s: %s", source->catalog.entries[index].name, why.text);
    list->fetched = true;
    return &list->objects;
}

/* Tries the backups from the newest one on. Those of other clusters count too: a restored cluster has a new
 * id, and the digest proves that the bytes are right. */
static const char *from_backup(struct repair *r, struct backup_source *source, struct blob_store *to,
                               const char *store, const struct bad_object *bad)
{
    char key[96], tried[96] = "";

    for (size_t i = source->catalog.count; i--;) {
        const struct object_record *record = object_list_find(objects_of(r, source, i), bad->sha256);
        if (!record)
            continue;
        place_key(&(struct place){ source->store, source->catalog.entries[i].folder }, record->id, key);
        if (strcmp(key, tried) != 0 && copy_from(r, source->store, key, to, store, bad))
            return "the backup";
        memcpy(tried, key, sizeof tried);
    }
    return NULL;
}

/* --- proxies and build caches --- */

static const char *from_origin(struct repair *r, const char *store, const struct bad_object *bad)
{
    struct blob_user users[USERS];
    struct why why;
    char key[96];
    unsigned count = blob_users(r->job->worker.reader, &r->job->arena, store, bad->sha256, USERS, users);

    if (!count || !users[0].is_cache || count == USERS)
        return NULL; /* caches come last */
    snprintf(key, sizeof key, "blobs/%.2s/%s", bad->name, bad->name);
    for (unsigned i = 0; i < count; i++)
        if (job_propose(r->job, "artifact.delete",
                        json_pack("{s:I, s:s, s:s}", "repo_id", (json_int_t)users[i].repo_id, "path",
                                  users[i].path, "key", key),
                        NULL, &why))
            return NULL;
    return type_is_proxy(users[0].type) ? "the upstream, on the next request" : "the next build";
}

enum err repair_object(struct repair *r, struct blob_store *to, const char *store,
                       const struct bad_object *bad, const char **ret_from, struct why *why)
{
    const char *from = from_other_store(r, to, store, bad);

    for (struct backup_source *source = r->sources; source && !from; source = source->next)
        from = from_backup(r, source, to, store, bad);
    if (!from && !bad->archived) /* An archived object may be the last copy. */
        from = from_origin(r, store, bad);
    *ret_from = from;
    return job_step(r->job, why);
}

enum err repair_give_up(struct repair *r, const char *store, const struct bad_object *bad, struct why *why)
{
    enum err e = OK;
    char key[96];

    snprintf(key, sizeof key, "blobs/%.2s/%s", bad->name, bad->name);
    for (bool more = r->sources != NULL; more && !e;) {
        json_t *result = NULL;
        e = job_propose(r->job, "deleted.lose", json_pack("{s:s, s:s}", "store", store, "key", key), &result,
                        why);
        more = json_is_true(json_object_get(result, "more"));
        json_decref(result);
    }
    return e;
}
