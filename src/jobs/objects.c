/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a place a good copy of each object of a list, folder by folder:
 *
 *   list the folder → read the copies that are to be verified → copy what is missing or damaged
 *
 * What the place has already is not copied, so an attempt that was killed costs little when it is
 * repeated. Backup, verification and restore differ only in their source and in what they verify. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/backup.h"
#include "src/jobs/object_list.h"

/* A verification goes on beyond its share of the folders until it has read this much, so that small
 * backups are verified as a whole each time. */
enum { VERIFIED_BYTES_LEAST = 256 << 20, VERIFIED_OBJECTS_LEAST = 2000 };
enum { BLOCK_BYTES = 4096 }; /* of a usual file system */

enum state { GOOD, MISSING, DAMAGED, LOST, LEFT_TO_UPSTREAM };

struct pass {
    struct copying *copying;
    struct transfers transfers;
    int64_t verified_bytes, verified_objects;
};

void place_key(const struct place *p, const unsigned char id[16], char ret[96])
{
    char hex[33], folder[32];

    hex_encode(id, 16, hex);
    place_folder(p, id[0], folder);
    snprintf(ret, 96, "%s/%s", folder, hex);
}

void place_folder(const struct place *p, unsigned first, char ret[32])
{
    if (p->cluster)
        snprintf(ret, 32, "backups/%.8s/%02x", p->cluster, first);
    else
        snprintf(ret, 32, "blobs/%02x", first);
}

int64_t listed_bytes(const struct blob_list *folder, const struct object_record *r)
{
    char hex[33];

    hex_encode(r->id, 16, hex);
    return listed_size(folder, hex);
}

static unsigned char *state_of(const struct copying *c, const struct object_record *r)
{
    return &c->states[r - c->objects->records];
}

bool copying_lost(const struct copying *c, const struct object_record *r)
{
    return *state_of(c, r) == LOST;
}

bool copying_left_to_upstream(const struct copying *c, const struct object_record *r)
{
    return *state_of(c, r) == LEFT_TO_UPSTREAM;
}

static void lose(struct copying *c, const struct object_record *r, const struct why *why)
{
    char key[96];
    size_t i;

    place_key(&(struct place){ NULL, NULL }, r->id, key);
    if (object_is_only_cached(c->metadata, key)) {
        log_info("jobs", "%s: skipping object %s, which can be fetched or built again: %s", c->job->kind, key,
                 why->text);
        job_add(c->job, "left_to_upstream", 1);
        *state_of(c, r) = LEFT_TO_UPSTREAM;
        return;
    }
    if (object_is_spare(c->metadata, key)) {
        job_lose_spare(c->job, c->metadata, key);
        return;
    }
    json_t *users = object_users(c->metadata, key), *user;
    log_warn("jobs", "%s: object %s: %s", c->job->kind, key, why->text);
    json_array_foreach (users, i, user)
        job_lose(c->job, "%s", json_string_value(user));
    if (json_array_size(users) == 0)
        job_lose(c->job, "%s", key);
    json_decref(users);
    *state_of(c, r) = LOST;
    c->lost_count++;
}

static enum err on_ended(struct transfers *all, const struct transfer *t, enum err e, struct why *why)
{
    struct pass *p = all->arg;
    struct copying *c = p->copying;
    const struct object_record *r = t->arg;

    if (err_is_archived(e, why)) { /* It is not damaged, so it must not be deleted for a new copy. */
        lose(c, r, why);
        return OK;
    }
    if (e && !err_is_loss(e))
        return e;
    if (!*t->to_key) {
        job_add(c->job, "verified", 1);
        *state_of(c, r) = e ? DAMAGED : GOOD;
    } else if (e) {
        lose(c, r, why);
    } else if (c->is_dry_run) {
        job_add(c->job, "to_copy", 1);
        c->planned_bytes += (t->size / BLOCK_BYTES + 1) * BLOCK_BYTES;
    } else {
        if (*state_of(c, r) == DAMAGED) {
            log_warn("jobs", "%s: replaced the damaged copy %s", c->job->kind, t->to_key);
            job_add(c->job, "replaced", 1);
        }
        job_add(c->job, "copied", 1);
        job_add(c->job, "copied_bytes", t->size);
    }
    return OK;
}

static struct transfer transfer_of(const struct object_record *r)
{
    struct transfer t = TRANSFER_INIT;

    t.size = r->size;
    t.expected = r->sha256;
    t.arg = (void *)(uintptr_t)r;
    return t;
}

static enum err verify_one(struct pass *p, const struct object_record *r, struct why *why)
{
    struct transfer t = transfer_of(r);

    t.from = p->copying->to.store;
    place_key(&p->copying->to, r->id, t.from_key);
    p->verified_objects++;
    p->verified_bytes += r->size;
    return transfers_add(&p->transfers, &t, why);
}

static enum err copy_one(struct pass *p, const struct object_record *r, struct why *why)
{
    struct copying *c = p->copying;
    struct transfer t = transfer_of(r);
    enum err e = c->source(c, r, &t, why);

    if (err_is_loss(e)) {
        lose(c, r, why);
        return OK;
    }
    t.to = c->is_dry_run ? NULL : c->to.store;
    place_key(&c->to, r->id, t.to_key);
    if (e)
        return e;
    if (t.to && *state_of(c, r) == DAMAGED)
        e = store_delete(c->job, t.to, t.to_key, why);
    if (e && e != ERR_CANCELED) {
        job_warn(c->job, "object '%s' is damaged, and cannot be replaced until it is deleted: %s", t.to_key,
                 why_text(why, e));
        lose(c, r, why);
        return OK;
    }
    return e ? e : transfers_add(&p->transfers, &t, why);
}

/* Finds the state of each object of a folder. */
static enum err survey(struct pass *p, unsigned first, bool verifies, struct why *why)
{
    struct copying *c = p->copying;
    struct blob_list there;
    char folder[32];
    size_t count;
    const struct object_record *records = object_list_range(c->objects, first, &count);

    place_folder(&c->to, first, folder);
    enum err e = store_list(c->job, c->to.store, folder, &there, why);
    for (const struct object_record *r = records; r < records + count && !e; r++) {
        if (c->one_store && r->store != c->store_index)
            continue;
        int64_t bytes = listed_bytes(&there, r);
        *state_of(c, r) = bytes == r->size ? GOOD : bytes < 0 ? MISSING : DAMAGED;
        if (verifies && bytes == r->size)
            e = verify_one(p, r, why);
        e = e ? e : job_step(c->job, why);
    }
    blob_list_free(&there);
    return e || !verifies ? e : transfers_end(&p->transfers, why);
}

static enum err copy_folder(struct pass *p, unsigned first, bool verifies, struct why *why)
{
    struct copying *c = p->copying;
    size_t count;
    const struct object_record *records = object_list_range(c->objects, first, &count);

    if (!count)
        return OK;
    enum err e = survey(p, first, verifies, why);
    for (const struct object_record *r = records; r < records + count && !e; r++) {
        if (*state_of(c, r) == MISSING || *state_of(c, r) == DAMAGED)
            e = copy_one(p, r, why);
        e = e ? e : job_step(c->job, why);
    }
    return e;
}

static bool verifies_more(const struct pass *p, unsigned folders_done)
{
    unsigned percent = p->copying->verify_percent;

    return percent && (folders_done * 100 < percent * 256 || (p->verified_bytes < VERIFIED_BYTES_LEAST &&
                                                              p->verified_objects < VERIFIED_OBJECTS_LEAST));
}

enum err objects_copy(struct copying *c, struct why *why)
{
    struct pass *p = calloc(1, sizeof *p);
    unsigned begin = c->verify_folder;
    struct why last;
    enum err e = OK, rest;

    c->states = calloc(c->objects->count + 1, 1);
    check(p && c->states);
    p->copying = c;
    p->transfers.job = c->job;
    p->transfers.arg = p;
    p->transfers.ended = on_ended;
    for (unsigned done = 0; done < 256 && !e; done++) {
        bool verifies = verifies_more(p, done);
        e = copy_folder(p, (begin + done) % 256, verifies, why);
        c->verify_folder = (c->verify_folder + verifies) % 256;
        job_note(c->job, "percent", (done + 1) * 100 / 256);
    }
    rest = transfers_end(&p->transfers, &last);
    if (!e && rest)
        *why = last;
    free(p);
    return e ? e : rest;
}

void copying_release(struct copying *c)
{
    free(c->states);
    c->states = NULL;
}
