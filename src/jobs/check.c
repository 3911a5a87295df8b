/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the stores with the metadata, while both change: every object that a row names must exist with
 * its digest, and every object must have a row.
 *
 *   for each store, for each of its 256 folders:
 *     list the objects, then read the rows → read the objects that rows name → repair the bad ones
 *                                          → objects without a row are surplus
 *
 * A key gets its row before its object is written, so the list must be read first. The progress names the
 * folder, so the next attempt begins there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/log.h"
#include "pantera/meta_alias.h"
#include "pantera/registry.h"
#include "pantera/text.h"
#include "src/jobs/check.h"

enum { SHOWN = 20, ADOPTED_AT_A_TIME = 500 };

struct check {
    struct job *job;
    bool read_all, repairs, deletes_surplus;
    struct repair repair;
    /* the store that is compared */
    const char *name;
    struct blob_store *store;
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
    if (e != ERR_NOT_FOUND && e != ERR_DIGEST_MISMATCH)
        return e;
    bad = arena_alloc(&c->arena, sizeof *bad);
    bad->size = t->size;
    bad->damaged = e == ERR_DIGEST_MISMATCH;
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

static void note_problem(struct check *c, const struct bad_object *bad, const char *from)
{
    json_t *shown = json_object_get(c->job->progress, "problems");
    const char *what = bad->damaged ? "damaged" : "missing";
    struct blob_user user = { .repo = "?", .path = "?" };

    (void)blob_users(c->job->worker.reader, &c->arena, c->name, bad->sha256, 1, &user);
    job_add(c->job, what, 1);
    if (from)
        job_add(c->job, "repaired", 1);
    else
        job_lose(c->job, "%s/%s", user.repo, user.path);
    log_write(from ? LOG_WARN : LOG_ERROR, "jobs",
              "check: object %s/%s of store '%s' is %s; '%s/%s' needs it%s%s", c->folder, bad->name, c->name,
              what, user.repo, user.path, from ? ": repaired from " : "", from ? from : "");
    if (!shown)
        json_object_set_new(c->job->progress, "problems", shown = json_array());
    if (json_array_size(shown) < SHOWN)
        json_array_append_new(shown, json_pack("{s:s, s:s, s:s++, s:s?}", "problem", what, "store", c->name,
                                               "path", user.repo, "/", user.path, "repaired_from", from));
}

/* The row may have changed while the object was read. */
static bool still_named(struct check *c, const struct bad_object *bad)
{
    const char *key;
    int64_t size;

    return blob_find(c->job->worker.reader, &c->arena, c->name, bad->sha256, &key, &size) == OK &&
           strcmp(key + strlen(c->folder) + 1, bad->name) == 0;
}

static enum err handle_bad(struct check *c, struct why *why)
{
    enum err e = OK;

    for (const struct bad_object *bad = c->bad; bad && !e; bad = bad->next) {
        const char *from = NULL;
        if (!still_named(c, bad))
            continue;
        if (c->repairs)
            e = repair_object(&c->repair, c->store, c->name, bad, &from, why);
        if (!e)
            note_problem(c, bad, from);
        e = e ? e : job_step(c->job, why);
    }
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

/* The operation looks at the rows again. The garbage collector deletes the objects later. */
static enum err handle_surplus(struct check *c, struct why *why)
{
    enum err e = confirm_surplus(c, why);
    size_t count = json_array_size(c->surplus);

    job_add(c->job, "surplus", (int64_t)count);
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
    e = e ? e : handle_bad(c, why);
    e = e ? e : handle_surplus(c, why);
    blob_list_free(&c->there);
    json_decref(c->surplus);
    arena_release(&c->arena);
    free(all);
    return e;
}

/* --- all --- */

static enum err check_store(struct check *c, unsigned first, struct why *why)
{
    enum err e = registry_store_open(&c->job->worker, c->name, &c->store, why);

    for (; first < 256 && !e; first++) {
        json_object_set_new(c->job->progress, "store", json_string(c->name));
        job_note(c->job, "folder", first);
        e = job_step(c->job, why);
        e = e ? e : check_folder(c, first, why);
    }
    blob_store_close(c->store);
    c->store = NULL;
    return e;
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
    enum err e = repair_open(&c.repair, j, json_string_value(json_object_get(j->args, "backups")), why);

    begun = begun ? arena_strdup(&j->arena, begun) : "";
    for (unsigned i = 0; i < c.repair.store_count && !e; i++) {
        c.name = c.repair.stores[i];
        if (strcmp(c.name, begun) >= 0)
            e = check_store(&c, strcmp(c.name, begun) == 0 ? first : 0, why);
    }
    repair_close(&c.repair);
    return e;
}
