/* SPDX-License-Identifier: Apache-2.0 */
/* Decides for a restore where each storage of the backup is read from, and where the restored cluster will
 * keep its objects (storage_map.h). The *first* cluster made the backup. A place is *inherited* if the
 * backup defines it, and *defined* if the new cluster does. storage_map_make takes these steps:
 *
 *   1. defined_load and inherited_load read the definitions of both clusters.
 *   2. storage_find sets each storage's source. With --keep-storages or a base backup, source_find looks
 *      for a defined place with the same address, one of its objects or one of its ownership markers, and
 *      then for one with the same name. Otherwise the source is the inherited place.
 *   3. With --keep-storages, the destination is the source, and inherited_review rejects a mix of moved
 *      and original storages. Without it, the destination is the new cluster's storage `default`.
 *
 * A storage that nothing uses only needs a destination, which is found by its name or address. If only
 * deleted repositories need it, it moves with the artifacts, so that an undo leaves the original alone. */
#include "src/jobs/backup/storage_map.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/blob.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "pantera/registry/identity.h"
#include "src/jobs/backup/continuous/log.h"

/* --- places --- */

static struct storage_place place_of_row(struct arena *a, const char *name, const struct alias_row *row,
                                         const struct seal_key *keys)
{
    struct storage_place p = { .name = name, .config = json_in(a, json_loads(row->config, 0, NULL)) };
    struct why ignored;

    p.is_sealed = secrets_unseal(a, keys, alias_aad(a, name), p.config, &ignored) != OK;
    return p;
}

enum err storage_place_fail(const struct storage_place *p, enum err e, struct why *why)
{
    struct why cause = *why;

    if (e == OK || e == ERR_CANCELED)
        return e;
    if (!p->is_inherited)
        return fail(why, e, "storage '%.60s': %s", p->name, why_text(&cause, e));
    return fail(why, e,
                "storage '%.40s' as defined in the backup: %.100s. Set its current address and key on this "
                "cluster with `pantera storage put`",
                p->name, why_text(&cause, e));
}

enum err storage_place_open(const struct storage_map *m, struct storage_place *p, struct why *why)
{
    struct worker *w = &m->job->worker;
    struct blob_store_options options = { .name = p->name,
                                          .loop = &w->loop,
                                          .client = w->client,
                                          .cache_dir = w->config->cache_dir,
                                          .clustered = m->keeps_storages && !cluster_alone(w->cluster) };
    struct blob_store *store = NULL;
    struct blob_list names;

    if (p->store)
        return OK;
    if (p->is_sealed)
        return storage_place_fail(
            p, fail(why, ERR_FORBIDDEN, "its credentials are encrypted with a different key"), why);
    enum err e = blob_store_open(&options, p->config, &store, why);
    if (e == OK)
        e = store_list(m->job, store, "blobs", &names, why);
    if (e != OK) {
        blob_store_close(store);
        return storage_place_fail(p, e, why);
    }
    blob_list_free(&names);
    p->store = store;
    return OK;
}

static struct storage_place *defined_by_name(const struct storage_map *m, const char *name)
{
    for (unsigned i = 0; i < m->defined_count; i++)
        if (strcmp(m->defined[i].name, name) == 0)
            return &m->defined[i];
    return NULL;
}

static struct storage_place *defined_by_address(const struct storage_map *m, const json_t *config)
{
    for (unsigned i = 0; i < m->defined_count; i++)
        if (blob_same_location(m->defined[i].config, config))
            return &m->defined[i];
    return NULL;
}

/* --- recognising a storage --- */

static enum err has_marker_of(const struct storage_map *m, const struct storage_place *p,
                              const struct mapped_storage *s, bool *ret, struct why *why)
{
    struct storage_claim claim;
    char id[CLAIM_ID_SIZE], newest[MARKER_NAME_SIZE] = "";

    (void)storage_claim_get(m->metadata, s->inherited.name, CLAIM_ARTIFACTS, &claim);
    claim_id(&claim, m->backup->cluster, id);
    enum err e =
        marker_newest(m->job, p->store, json_in(&m->job->arena, json_pack("[s]", id)), "", newest, why);
    *ret = *newest != 0;
    return e;
}

/* Keys are random, so one object is proof enough. */
static enum err has_object_of(const struct storage_map *m, const struct storage_place *p,
                              const struct mapped_storage *s, bool *ret, struct why *why)
{
    struct blob_list page = { .count = 0 };
    int listed_folder = -1;
    char folder[32];
    enum err e = OK;

    *ret = false;
    for (size_t i = 0; e == OK && !*ret && i < m->objects->count; i++) {
        const struct object_record *record = &m->objects->records[i];
        if ((int)record->store != s->object_store)
            continue;
        if (record->id[0] != listed_folder) {
            listed_folder = record->id[0];
            blob_list_free(&page);
            place_folder(&(struct place){ NULL, NULL }, record->id[0], folder);
            e = store_list_page(m->job, p->store, folder, "", &page, why);
        }
        *ret = e == OK && listed_bytes(&page, record) >= 0;
    }
    blob_list_free(&page);
    return e;
}

static enum err place_fits(const struct storage_map *m, struct storage_place *p,
                           const struct mapped_storage *s, bool *ret, struct why *why)
{
    enum err e = storage_place_open(m, p, why);

    *ret = blob_same_location(p->config, s->inherited.config);
    if (e != OK || *ret)
        return e;
    e = has_object_of(m, p, s, ret, why);
    if (e == OK && !*ret)
        e = has_marker_of(m, p, s, ret, why);
    return storage_place_fail(p, e, why);
}

enum err storage_source_open(const struct storage_map *m, const struct mapped_storage *s, struct why *why)
{
    bool has_object;
    enum err e = storage_place_open(m, s->source, why);

    if (e != OK)
        return e;
    e = has_object_of(m, s->source, s, &has_object, why);
    if (e == OK && !has_object)
        e = fail(why, ERR_NOT_FOUND, "none of the backup's artifacts were found there");
    return storage_place_fail(s->source, e, why);
}

/* Leaves s->source at the backup's definition if the new cluster has none that fits. */
static enum err source_find(const struct storage_map *m, struct mapped_storage *s, struct why *why)
{
    struct storage_place *named = defined_by_name(m, s->inherited.name);

    /* The place with the same name is tried first, and then the others. */
    for (unsigned i = 0; i <= m->defined_count; i++) {
        struct storage_place *p = i == 0 ? named : &m->defined[i - 1];
        /* An interrupted copying leaves objects in its destination. */
        if (!p || (i > 0 && p == named) || (p == m->own_default && !m->keeps_storages))
            continue;
        bool fits;
        enum err e = place_fits(m, p, s, &fits, why);
        if (e != OK)
            return e;
        if (fits) {
            s->source = p;
            return OK;
        }
    }
    /* Every cluster has a storage `default`, so that name alone does not say where the objects are. */
    if (named && (named != m->own_default || named == m->of_backup || s->object_store < 0))
        s->source = named;
    return OK;
}

static enum err storage_find(const struct storage_map *m, struct mapped_storage *s, struct why *why)
{
    enum err e = OK;

    s->source = &s->inherited;
    if (!s->is_used) {
        s->destination = defined_by_name(m, s->inherited.name);
        if (!s->destination)
            s->destination = defined_by_address(m, s->inherited.config);
        if (!s->destination)
            s->destination = s->serves_undo && !m->keeps_storages ? m->own_default : &s->inherited;
        return OK;
    }
    if (m->keeps_storages || m->backup->is_base)
        e = source_find(m, s, why);
    s->destination = m->keeps_storages ? s->source : m->own_default;
    return e;
}

/* --- the whole map --- */

static bool stays_in_place(const struct mapped_storage *s)
{
    return blob_same_location(s->destination->config, s->inherited.config);
}

/* A cluster on a copy of one storage must not get the original of another one. */
static enum err inherited_review(struct storage_map *m, struct why *why)
{
    const struct mapped_storage *moved = NULL;

    for (const struct mapped_storage *s = m->storages; s < m->storages + m->count; s++)
        if (s->object_store >= 0 && !stays_in_place(s))
            moved = s;
    for (struct mapped_storage *s = m->storages; s < m->storages + m->count; s++) {
        m->is_in_place |= s->is_used && !moved && stays_in_place(s);
        if (!(s->is_used || s->serves_undo) || !s->destination->is_inherited)
            continue;
        if (moved && s->object_store >= 0)
            return fail(why, ERR_CONFLICT,
                        "storage '%.40s' has a new address, but storage '%.40s' still points to the original "
                        "cluster's location; set its address too, with `pantera storage put`",
                        moved->inherited.name, s->inherited.name);
        if (moved)
            s->destination = m->own_default;
    }
    return OK;
}

static enum err defined_load(struct storage_map *m, struct why *why)
{
    struct job *j = m->job;
    struct alias_row *rows;

    alias_list(j->worker.reader, &j->arena, 0, &rows, &m->defined_count);
    m->defined = arena_alloc(&j->arena, (m->defined_count + 1) * sizeof *m->defined);
    for (unsigned i = 0; i < m->defined_count; i++)
        m->defined[i] = place_of_row(&j->arena, rows[i].name, &rows[i], cluster_seal_key(j->worker.cluster));
    m->own_default = defined_by_name(m, "default");
    m->of_backup = defined_by_name(m, json_get_text(j->args, "storage"));
    if (!m->of_backup)
        return fail(why, ERR_CONFLICT, "the backup's storage location was deleted");
    if (!m->own_default && m->keeps_storages)
        m->own_default = m->of_backup;
    return m->own_default ? OK : fail(why, ERR_CONFLICT, "this cluster has no storage 'default'");
}

static void inherited_load(const struct storage_map *m, const char *name, struct mapped_storage *ret)
{
    struct alias_row row;

    check(alias_of_store(m->metadata, &m->job->arena, name, &row) == OK);
    ret->inherited = place_of_row(&m->job->arena, name, &row, m->keys);
    own_location_follow(m->job, ret->inherited.config);
    ret->inherited.is_inherited = true;
    ret->object_store = -1;
    for (unsigned i = 0; i < m->object_stores->count; i++)
        if (strcmp(m->object_stores->names[i], name) == 0)
            ret->object_store = (int)i;
    ret->is_used = ret->object_store >= 0 || storage_is_named(m->metadata, row.name);
    ret->serves_undo = storage_serves_undo(m->metadata, name);
}

enum err storage_map_make(struct storage_map *m, struct why *why)
{
    const char **names;
    unsigned with_objects = 0;
    enum err e = defined_load(m, why);

    alias_stores(m->metadata, &m->job->arena, &names, &m->count);
    m->storages = arena_alloc(&m->job->arena, (m->count + 1) * sizeof *m->storages);
    for (unsigned i = 0; e == OK && i < m->count; i++) {
        inherited_load(m, names[i], &m->storages[i]);
        with_objects += m->storages[i].object_store >= 0;
        e = storage_find(m, &m->storages[i], why);
        if (e == OK)
            e = job_step(m->job, why);
    }
    if (e == OK && with_objects < m->object_stores->count)
        e = fail(why, ERR_NOT_FOUND,
                 "the backup refers to a storage location that is missing from the backed-up configuration");
    if (e == OK && m->keeps_storages)
        e = inherited_review(m, why);
    for (unsigned i = 0; e == OK && i < m->count; i++)
        if (m->storages[i].destination->is_inherited)
            job_warn(m->job, "storage '%s' still uses the original cluster's address and key", names[i]);
    return e;
}

enum err storage_map_adopt(const struct storage_map *m, struct why *why)
{
    for (const struct mapped_storage *s = m->storages; s < m->storages + m->count; s++) {
        const char *path = json_string_at(s->destination->config, "path");
        struct blob_identity identity;
        struct storage_claim claim;
        if (!path || s->destination->is_inherited ||
            !storage_claim_get(m->metadata, s->inherited.name, CLAIM_ARTIFACTS, &claim))
            continue;
        storage_identity_get(m->metadata, m->backup->cluster, s->inherited.name, &identity);
        identity.has_marker = *claim.marker; /* also of a dormant claim, which a takeover will revive */
        enum err e = folder_adopt(path, &identity, why);
        if (e != OK && s->is_used)
            return storage_place_fail(s->destination, e, why);
    }
    return OK;
}

json_t *storage_map_changes(const struct storage_map *m)
{
    json_t *changes = json_in(&m->job->arena, json_object());

    for (const struct mapped_storage *s = m->storages; s < m->storages + m->count; s++)
        if (!s->destination->is_inherited)
            json_object_set(changes, s->inherited.name, s->destination->config);
    return changes;
}

void storage_map_release(struct storage_map *m)
{
    for (unsigned i = 0; i < m->count; i++)
        blob_store_close(m->storages[i].inherited.store);
    for (unsigned i = 0; i < m->defined_count; i++)
        blob_store_close(m->defined[i].store);
}
