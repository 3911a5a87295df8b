/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the stores with the metadata, while both change: every object that a row names must exist with
 * its digest, and every object must have a row.
 *
 *   for each store, for each of its 256 folders:
 *     list the objects, then read the rows → read the objects that rows name → repair the bad ones
 *                                          → objects without a row are surplus
 *   then rebuild the store's lost indexes from the files (rebuild.c)
 * finally list the files again that earlier rebuilds had to leave out
 *
 * A key gets its row before its object is written, so the list must be read first. The progress names the
 * folder, so the next attempt begins there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/registry.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/check.h"
#include "src/jobs/owners.h"

enum { SHOWN = 20, ADOPTED_AT_A_TIME = 500 };

struct unrepaired { /* an object of which there is no good copy */
    struct unrepaired *next;
    struct bad_object object;
    const char *user;
};

struct check {
    struct job *job;
    bool read_all, repairs, deletes_surplus;
    struct repair repair;
    /* the store that is compared */
    const char *name;
    struct blob_store *store;
    struct unrepaired *unrepaired;
    /* the folder */
    struct arena arena;
    char folder[32];
    struct blob_list there;
    struct bad_object *bad;
    json_t *surplus; /* keys */
};

/* --- reading objects --- */

static enum err on_read(struct transfers *all, const struct transfer *t, enum err e, struct why *why)
{
    struct check *c = all->arg;
    struct bad_object *bad;

    job_add(c->job, "objects", 1);
    job_add(c->job, "bytes", e ? 0 : t->size);
    if (!err_is_loss(e) && !err_is_archived(e, why))
        return e;
    bad = arena_alloc(&c->arena, sizeof *bad);
    bad->size = t->size;
    bad->damaged = e == ERR_DIGEST_MISMATCH;
    bad->archived = err_is_archived(e, why);
    memcpy(bad->sha256, t->expected, sizeof bad->sha256);
    snprintf(bad->name, sizeof bad->name, "%.32s", t->from_key + strlen(c->folder) + 1);
    bad->next = c->bad;
    c->bad = bad;
    return OK;
}

static enum err read_object(struct check *c, struct transfers *all, const struct object_fact *f,
                            struct why *why)
{
    struct transfer t = TRANSFER_INIT;

    t.from = c->store;
    t.size = f->size;
    t.expected = f->sha256;
    snprintf(t.from_key, sizeof t.from_key, "%s/%s", c->folder, f->name);
    return transfers_add(all, &t, why);
}

/* --- a folder --- */

/* Walks through both lists, which are in the same order. */
static enum err compare(struct check *c, struct transfers *all, struct why *why)
{
    struct object_fact *facts;
    size_t count, at = 0;
    enum err e = OK;

    object_facts(c->job->worker.reader, &c->arena, c->folder, &facts, &count);
    for (size_t i = 0; i < count && !e; i++) {
        for (; at < c->there.count && strcmp(c->there.entries[at].name, facts[i].name) < 0; at++)
            json_array_append_new(c->surplus, json_sprintf("%s/%s", c->folder, c->there.entries[at].name));
        bool found = at < c->there.count && strcmp(c->there.entries[at].name, facts[i].name) == 0;
        bool fits = found && c->there.entries[at].size == facts[i].size;
        at += found;
        if (!facts[i].named || strcmp(facts[i].store, c->name) != 0)
            continue;
        if (c->read_all || !fits)
            e = read_object(c, all, &facts[i], why);
        else
            job_add(c->job, "objects", 1);
        e = e ? e : job_step(c->job, why);
    }
    for (; at < c->there.count; at++)
        json_array_append_new(c->surplus, json_sprintf("%s/%s", c->folder, c->there.entries[at].name));
    return e;
}

/* "REPOSITORY/PATH" of a file that needs the object, if possible of a hosted one. */
static const char *first_user(struct check *c, struct arena *a, const struct bad_object *bad)
{
    struct meta_reader *reader = c->job->worker.reader;
    struct blob_user user;

    if (blob_users(reader, a, c->name, bad->sha256, 1, &user))
        return arena_printf(a, "%s/%s", user.repo, user.path);
    const char *key = arena_printf(a, "blobs/%.2s/%s", bad->name, bad->name);
    const char *deleted = object_user(reader, a, key);
    return deleted ? deleted : key;
}

static void note_problem(struct check *c, const struct bad_object *bad, const char *user, const char *from)
{
    json_t *shown = json_object_get(c->job->progress, "problems");
    const char *what = bad->damaged ? "damaged" : bad->archived ? "archived" : "missing";

    job_add(c->job, what, 1);
    if (from)
        job_add(c->job, "repaired", 1);
    else
        job_lose(c->job, "%s", user);
    log_write(from ? LOG_WARN : LOG_ERROR, "jobs",
              "check: object blobs/%.2s/%s in storage '%s' is %s (used by '%s')%s%s", bad->name, bad->name,
              c->name, what, user, from ? ": repaired from " : "", from ? from : "");
    if (!shown)
        json_object_set_new(c->job->progress, "problems", shown = json_array());
    if (json_array_size(shown) < SHOWN)
        json_array_append_new(shown, json_pack("{s:s, s:s, s:s, s:s?}", "problem", what, "store", c->name,
                                               "path", user, "repaired_from", from));
}

/* An index is rebuilt from files, so it waits until the files of its store have been repaired. */
static void rebuild_later(struct check *c, const struct bad_object *bad)
{
    struct unrepaired *later = arena_alloc(&c->job->arena, sizeof *later);

    *later = (struct unrepaired){ c->unrepaired, *bad, first_user(c, &c->job->arena, bad) };
    c->unrepaired = later;
    job_add(c->job, "to_rebuild", 1);
}

static enum err handle_bad(struct check *c, struct why *why)
{
    enum err e = OK;

    for (const struct bad_object *bad = c->bad; bad && !e; bad = bad->next) {
        const char *from = NULL;
        if (!object_is_needed(c->job, c->name, bad)) /* the row may have changed while the object was read */
            continue;
        const char *user = first_user(c, &c->arena, bad);
        const char *key = arena_printf(&c->arena, "%s/%s", c->folder, bad->name);
        if (c->repairs)
            e = repair_object(&c->repair, c->store, c->name, bad, &from, why);
        if (!e && !from && object_is_spare(c->job->worker.reader, key))
            job_lose_spare(c->job, c->job->worker.reader, key);
        else if (!e && !from && c->repairs && !bad->archived)
            rebuild_later(c, bad);
        else if (!e)
            note_problem(c, bad, user, from);
        e = e ? e : job_step(c->job, why);
    }
    return e;
}

static enum err rebuild_unrepaired(struct check *c, struct why *why)
{
    enum err e = OK;

    for (; c->unrepaired && !e; c->unrepaired = c->unrepaired->next) {
        const struct bad_object *bad = &c->unrepaired->object;
        const char *from = "the files";
        e = rebuild_object(c->job, c->name, bad, why);
        if (!e && object_is_needed(c->job, c->name, bad)) /* perhaps only by proxies now */
            e = repair_object(&c->repair, c->store, c->name, bad, &from, why);
        if (!e && !from)
            e = repair_give_up(&c->repair, c->name, bad, why);
        if (!e)
            note_problem(c, bad, c->unrepaired->user, from);
        job_add(c->job, "to_rebuild", -1);
    }
    if (!e)
        json_object_del(c->job->progress, "to_rebuild");
    return e;
}

/* Drops the objects that the garbage collector deleted between our two looks: it deletes an object before
 * its row. */
static enum err confirm_surplus(struct check *c, struct why *why)
{
    json_t *left = json_array();
    struct blob_list now;
    size_t at = 0, i;
    json_t *key;
    enum err e = json_array_size(c->surplus) ? store_list(c->job, c->store, c->folder, &now, why) : OK;

    if (json_array_size(c->surplus) && !e) {
        json_array_foreach (c->surplus, i, key) {
            const char *name = json_string_value(key) + strlen(c->folder) + 1;
            while (at < now.count && strcmp(now.entries[at].name, name) < 0)
                at++;
            if (at < now.count && strcmp(now.entries[at].name, name) == 0)
                json_array_append(left, key);
        }
        blob_list_free(&now);
    }
    json_decref(c->surplus);
    c->surplus = left;
    return e;
}

/* All objects of another cluster look like surplus. Up to 0.4.0, only its log shows that cluster. */
static enum err refuse_foreign_store(struct check *c, struct why *why)
{
    struct line newest;
    enum err e = line_newest(c->job, c->store, &newest, why);

    e = e ? e : line_refuse_foreign(c->job, c->name, &newest, why);
    e = e ? e : owner_refuse_shared(c->job, c->store, why);
    return e ? e : owner_await(c->job, c->name, CLAIM_ARTIFACTS, why);
}

/* The operation looks at the rows again. The garbage collector deletes the objects later. */
static enum err handle_surplus(struct check *c, struct why *why)
{
    enum err e = confirm_surplus(c, why);
    size_t count = json_array_size(c->surplus);

    job_add(c->job, "surplus", (int64_t)count);
    if (e == OK && c->deletes_surplus && count)
        e = refuse_foreign_store(c, why);
    for (size_t at = 0; c->deletes_surplus && at < count && !e; at += ADOPTED_AT_A_TIME) {
        json_t *keys = json_array();
        for (size_t i = at; i < count && i < at + ADOPTED_AT_A_TIME; i++)
            json_array_append(keys, json_array_get(c->surplus, i));
        e = job_propose(c->job, "garbage.adopt", json_pack("{s:s, s:o}", "store", c->name, "keys", keys),
                        NULL, why);
    }
    return e;
}

static enum err check_folder(struct check *c, unsigned first, struct why *why)
{
    struct transfers *all = calloc(1, sizeof *all);
    struct place place = { c->store, NULL };
    struct why last;
    enum err e, rest;

    check(all != NULL);
    *all = (struct transfers){ .job = c->job, .arg = c, .ended = on_read };
    arena_init(&c->arena);
    c->bad = NULL;
    c->surplus = json_array();
    place_folder(&place, first, c->folder);
    e = store_list(c->job, c->store, c->folder, &c->there, why);
    e = e ? e : compare(c, all, why);
    rest = transfers_end(all, &last);
    if (!e && rest)
        e = fail(why, rest, "%s", last.text);
    if (c->bad) /* An upload through any node then replaces them. */
        job_notes_flush(c->job);
    e = e ? e : handle_bad(c, why);
    e = e ? e : handle_surplus(c, why);
    blob_list_free(&c->there);
    json_decref(c->surplus);
    arena_release(&c->arena);
    free(all);
    return e;
}

/* --- all --- */

/* A restored copy inherits storages in which it has no artifacts. They may be lost with the first cluster.
 * A deleted storage may be gone too. */
static bool store_may_be_skipped(const struct check *c)
{
    struct meta_reader *reader = c->job->worker.reader;
    struct storage_claim claim;
    struct alias_row alias;

    if (alias_of_store(reader, &c->job->arena, c->name, &alias) == OK && alias.is_deleted &&
        storage_serves_undo(reader, c->name))
        return true;
    return !c->deletes_surplus && storage_claim_get(reader, c->name, CLAIM_ARTIFACTS, &claim) &&
           storage_claim_is_dormant(&claim, takeover_get(reader));
}

/* A check does the scrub's work too. It must also succeed while writes fail. */
static void dates_note(const struct check *c)
{
    struct job *j = c->job;
    struct scrub_state state = scrub_state_get(j->worker.reader, &j->arena, c->name);
    struct job_row row;
    struct why why;

    job_notes_flush(j);
    if (job_get(j->worker.reader, &j->arena, j->id, &row) != OK)
        return;
    state.listed_ms = row.created_ms;
    if (c->read_all)
        state.verified_ms = row.created_ms;
    (void)scrub_state_put(j, c->name, &state, &why);
}

static enum err check_store(struct check *c, unsigned first, struct why *why)
{
    enum err e = registry_store_open(&c->job->worker, c->name, &c->store, why);

    for (; first < 256 && !e; first++) {
        json_object_set_new(c->job->progress, "store", json_string(c->name));
        job_note(c->job, "folder", first);
        e = job_step(c->job, why);
        e = e ? e : check_folder(c, first, why);
    }
    e = e ? e : rebuild_unrepaired(c, why);
    blob_store_close(c->store);
    c->store = NULL;
    if (!e) {
        dates_note(c);
        return OK;
    }
    if (e != ERR_CANCELED && store_may_be_skipped(c)) {
        job_warn(c->job, "skipped storage '%.60s', which has no artifacts and could not be checked: %s",
                 c->name, why->text);
        return OK;
    }
    struct why cause = *why;
    return fail(why, e, "storage '%.60s': %s", c->name, cause.text);
}

static bool wants(const struct job *j, const char *name)
{
    return json_is_true(json_object_get(j->args, name));
}

enum err job_check(struct job *j, struct why *why)
{
    struct check c = { .job = j,
                       .read_all = !wants(j, "quick"),
                       .repairs = wants(j, "repair"),
                       .deletes_surplus = wants(j, "delete_surplus") };
    const char *begun = json_string_value(json_object_get(j->progress, "store"));
    unsigned first = (unsigned)json_integer_value(json_object_get(j->progress, "folder"));
    enum err e = replicas_check(j, why);

    if (e)
        return e;
    const char *backups = json_string_value(json_object_get(j->args, "backups"));
    repair_open(&c.repair, j);
    if (backups)
        e = repair_add_backups(&c.repair, backups, why);

    /* The list of objects to rebuild ended with the earlier attempt, so this one must find them again. */
    if (json_object_del(j->progress, "to_rebuild") == 0)
        first = 0;
    begun = begun ? arena_strdup(&j->arena, begun) : "";
    for (unsigned i = 0; i < c.repair.store_count && !e; i++) {
        c.name = c.repair.stores[i];
        if (strcmp(c.name, begun) >= 0)
            e = check_store(&c, strcmp(c.name, begun) == 0 ? first : 0, why);
    }
    e = e ? e : rebuilds_review(j, c.repairs, why);
    repair_close(&c.repair);
    return e;
}
