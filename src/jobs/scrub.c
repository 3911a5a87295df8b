/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the missing and damaged objects that nobody downloads (docs/adr/0040). Each run compares all listings
 * with the rows, and reads the next objects of each store's round, as far as a budget allows. The stores
 * report what it finds to the ledger, and the job `repair` acts on that. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_objects.h"
#include "pantera/registry.h"
#include "src/jobs/check.h"

enum {
    SAVE_EVERY_MS = 60000,
    REST_FACTOR = 9,            /* The job rests so many times as long as it works. */
    REST_STEP_MS = 250,         /* It notices this soon that it was canceled. */
    OBJECT_BYTES_MIN = 64 << 10 /* A request costs money too, so a smaller object counts as this much. */
};
#define FOLDER_ROUND_MS (30.0 * 24 * 3600 * 1000)
#define FOLDER_BUDGET_MIN MIB(16 * 1024)

struct scrub {
    struct job *job;
    const char *name;
    struct blob_store *store;
    struct scrub_state state;
    char position[96];
    int64_t bytes_left;
    bool is_round_cut_short; /* by the budget */
    uint64_t working_since_us;
};

/* Keeps the scrub of a folder to a tenth of the time, so it is slower on a disk that is slow or busy. */
static enum err rest(struct scrub *s, struct why *why)
{
    uint64_t left_ms = (clock_mono_us() - s->working_since_us) * REST_FACTOR / 1000;
    enum err e = job_step(s->job, why);

    if (left_ms < REST_STEP_MS || blob_is_bucket(s->store))
        return e;
    for (; left_ms >= REST_STEP_MS && e == OK; left_ms -= REST_STEP_MS) {
        job_pause(s->job, REST_STEP_MS);
        e = job_step(s->job, why);
    }
    s->working_since_us = clock_mono_us();
    return e;
}

/* An object that cannot be read must not keep the scrub from the others. */
static enum err object_verify(struct scrub *s, const char *key, const struct object_fact *object,
                              struct why *why)
{
    struct transfer t = TRANSFER_INIT;

    t.from = s->store;
    t.size = object->size;
    t.expected = object->sha256;
    snprintf(t.from_key, sizeof t.from_key, "%s", key);
    enum err e = transfer_run(s->job, &t, why);
    job_add(s->job, "objects", 1);
    job_add(s->job, "bytes", e == OK ? object->size : 0);
    if (err_is_loss(e))
        job_add(s->job, e == ERR_NOT_FOUND ? "missing" : "damaged", 1);
    else if (err_is_archived(e, why))
        job_add(s->job, "archived", 1);
    else if (e == ERR_IO && blob_is_bucket(s->store))
        job_warn(s->job, "could not read from storage '%.60s': %s", s->name, why_text(why, e));
    else if (e == ERR_IO) /* such as a bad sector */
        blob_note_condition(s->store, key, BLOB_DAMAGED);
    else if (e != OK)
        return e;
    return rest(s, why);
}

/* Charges the budget if the round's next object is this one. */
static bool round_takes(struct scrub *s, const char *key, int64_t size)
{
    if (strcmp(key, s->position) <= 0)
        return false;
    s->is_round_cut_short |= s->bytes_left <= 0;
    if (s->is_round_cut_short)
        return false;
    s->bytes_left -= MAX(size, OBJECT_BYTES_MIN);
    snprintf(s->position, sizeof s->position, "%s", key);
    return true;
}

/* The ranges of such an object are served unverified, so in a folder it does not wait for its turn. */
static bool needs_checksums(const struct scrub *s, const char *key, int64_t size)
{
    struct checksums stored = { 0 };
    bool needs = size > CHECKSUMS_NEEDED_BYTES && !blob_is_bucket(s->store) &&
                 !object_checksums_get(s->job->worker.reader, key, size, &stored);

    checksums_release(&stored);
    return needs;
}

static enum err folder_scrub(struct scrub *s, unsigned number, struct arena *a, struct why *why)
{
    struct object_fact *objects;
    struct blob_list listed;
    char folder[32], key[96];
    size_t count;

    place_folder(&(struct place){ s->store, NULL }, number, folder);
    object_facts(s->job->worker.reader, a, folder, &objects, &count);
    enum err e = store_list(s->job, s->store, folder, &listed, why);
    for (const struct object_fact *o = objects; o < objects + count && e == OK; o++) {
        if (!o->named || strcmp(o->store, s->name) != 0)
            continue;
        snprintf(key, sizeof key, "%s/%s", folder, o->name);
        if (round_takes(s, key, o->size) || listed_size(&listed, o->name) != o->size ||
            needs_checksums(s, key, o->size))
            e = object_verify(s, key, o, why);
    }
    blob_list_free(&listed);
    return e == OK ? rest(s, why) : e;
}

static int64_t budget_of(const struct scrub *s)
{
    const struct config *config = s->job->worker.config;
    double share = (double)config->scrub_interval_ms / FOLDER_ROUND_MS;

    if (blob_is_bucket(s->store))
        return (int64_t)config->scrub_bucket_bytes;
    int64_t bytes =
        (int64_t)(share * (double)store_object_bytes(s->job->worker.reader, s->name, OBJECT_BYTES_MIN));
    return MAX(bytes, (int64_t)FOLDER_BUDGET_MIN);
}

enum err scrub_state_put(struct job *j, const char *store, const struct scrub_state *state, struct why *why)
{
    return job_propose(j, "scrub.note",
                       json_pack("{s:s, s:I, s:I, s:I, s:s, s:I}", "store", store, "listed_ms",
                                 (json_int_t)state->listed_ms, "verified_ms", (json_int_t)state->verified_ms,
                                 "round_ms", (json_int_t)state->round_ms, "position", state->position,
                                 "owed_bytes", (json_int_t)state->owed_bytes),
                       NULL, why);
}

/* A new leader continues from the last saved position. */
static enum err position_save(struct scrub *s, struct why *why)
{
    s->state.position = arena_strdup(&s->job->arena, s->position);
    s->state.owed_bytes = MAX(-s->bytes_left, 0);
    job_notes_flush(s->job);
    return scrub_state_put(s->job, s->name, &s->state, why);
}

static enum err store_scrub(struct scrub *s, struct why *why)
{
    int64_t began_ms = clock_wall_ms();
    uint64_t saved_ms = clock_mono_ms();
    enum err e = OK;

    s->state = scrub_state_get(s->job->worker.reader, &s->job->arena, s->name);
    s->bytes_left = budget_of(s) - s->state.owed_bytes;
    s->working_since_us = clock_mono_us();
    snprintf(s->position, sizeof s->position, "%s", s->state.position);
    if (!*s->position)
        s->state.round_ms = began_ms;
    for (unsigned number = 0; number < 256 && e == OK; number++) {
        struct arena a;
        arena_init(&a);
        job_note(s->job, "folder", number);
        e = folder_scrub(s, number, &a, why);
        arena_release(&a);
        if (e == OK && clock_mono_ms() - saved_ms >= SAVE_EVERY_MS) {
            saved_ms = clock_mono_ms();
            e = position_save(s, why);
        }
    }
    if (e != OK)
        return e;
    s->state.listed_ms = began_ms;
    if (!s->is_round_cut_short) {
        s->state.verified_ms = s->state.round_ms;
        s->position[0] = '\0';
    }
    return position_save(s, why);
}

/* A storage that fails only keeps its old dates, which `pantera status` reports. */
enum err job_scrub(struct job *j, struct why *why)
{
    const char **stores;
    unsigned count;

    alias_stores(j->worker.reader, &j->arena, &stores, &count);
    for (unsigned i = 0; i < count; i++) {
        struct scrub s = { .job = j, .name = stores[i] };
        if (!store_has_objects(j->worker.reader, s.name))
            continue;
        json_object_set_new(j->progress, "store", json_string(s.name));
        enum err e = registry_store_open(&j->worker, s.name, &s.store, why);
        if (e == OK)
            e = store_scrub(&s, why);
        blob_store_close(s.store);
        if (e == ERR_CANCELED)
            return e;
        if (e != OK)
            job_warn(j, "could not verify storage '%.60s': %s", s.name, why_text(why, e));
    }
    return OK;
}
