/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the files of a repository to another storage, while clients read and write
 * (pantera/meta/artifacts/relocate.h).
 *
 *   new files go to the new storage → copy some objects → their files use the copies → … → none is left
 *
 * An attempt that was killed costs little when it is repeated: what has moved is not found again. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/relocate.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry.h"
#include "src/jobs/job.h"

enum { SOURCES = 32 };

struct relocation {
    struct job *job;
    struct repository_row row;
    struct blob_store *to;
    struct {
        const char *name;
        struct blob_store *store;
    } sources[SOURCES]; /* opened when they are needed */
    unsigned source_count;
    json_t *items; /* for blob.move */
};

/* --- copying --- */

static enum err source_open(struct relocation *r, const char *name, struct blob_store **ret, struct why *why)
{
    unsigned i = 0;

    while (i < r->source_count && strcmp(r->sources[i].name, name) != 0)
        i++;
    if (i == SOURCES)
        return fail(why, ERR_CONFLICT, "the files of '%.100s' are in more than %d storage locations",
                    r->row.name, SOURCES);
    if (i == r->source_count) {
        enum err e = registry_store_open(&r->job->worker, name, &r->sources[i].store, why);
        if (e)
            return e;
        r->sources[r->source_count++].name = arena_strdup(&r->job->arena, name);
    }
    *ret = r->sources[i].store;
    return OK;
}

static void item_add(struct relocation *r, const char *from, const unsigned char sha256[32], const char *key)
{
    char hex[65];

    hex_encode(sha256, 32, hex);
    json_array_append_new(r->items, json_pack("{s:s, s:s, s:s*}", "from", from, "sha256", hex, "key", key));
}

static enum err on_copied(struct transfers *all, const struct transfer *t, enum err e, struct why *why)
{
    struct relocation *r = all->arg;
    unsigned i = 0;

    if (err_is_loss(e) || err_is_archived(e, why)) { /* perhaps its files were just deleted */
        log_warn("jobs", "relocate: object %s: %s", t->from_key, why->text);
        return OK;
    }
    if (e)
        return e;
    while (r->sources[i].store != t->from)
        i++;
    item_add(r, r->sources[i].name, t->expected, t->to_key);
    job_add(r->job, "copied", 1);
    job_add(r->job, "copied_bytes", t->size);
    return OK;
}

static enum err copy(struct relocation *r, const struct stray *strays, unsigned count, const json_t *keys,
                     struct why *why)
{
    struct transfers *all = calloc(1, sizeof *all);
    struct why last;
    enum err e = OK, rest;

    check(all != NULL);
    *all = (struct transfers){ .job = r->job, .arg = r, .ended = on_copied };
    for (unsigned i = 0; i < count && !e; i++) {
        struct transfer t = TRANSFER_INIT;
        if (strays[i].there)
            continue;
        t.to = r->to;
        t.size = strays[i].size;
        t.expected = strays[i].sha256;
        snprintf(t.from_key, sizeof t.from_key, "%s", strays[i].key);
        snprintf(t.to_key, sizeof t.to_key, "%s", json_string_value(json_array_get(keys, i)));
        e = source_open(r, strays[i].store, &t.from, why);
        e = e ? e : transfers_add(all, &t, why);
        e = e ? e : job_step(r->job, why);
    }
    rest = transfers_end(all, &last);
    if (!e && rest)
        e = fail(why, rest, "%s", last.text);
    free(all);
    return e;
}

/* --- moving --- */

static json_t *keys_new(unsigned count)
{
    json_t *keys = json_array();
    char key[48];

    for (unsigned i = 0; i < count; i++) {
        blob_key_new(key);
        json_array_append_new(keys, json_string(key));
    }
    return keys;
}

/* Copies the objects, and then lets the files use the copies. *ret_files: their number. */
static enum err move(struct relocation *r, const struct stray *strays, unsigned count, int64_t *ret_files,
                     struct why *why)
{
    json_t *keys = keys_new(count), *result = NULL;
    struct why last = { "" };
    char incarnation[33];
    enum err e, rest;

    registry_incarnation(incarnation);
    r->items = json_array();
    for (unsigned i = 0; i < count; i++)
        if (strays[i].there)
            item_add(r, strays[i].store, strays[i].sha256, NULL);
    e = job_propose(r->job, "upload.reserve",
                    json_pack("{s:i, s:s, s:s, s:O}", "node", cluster_node_id(r->job->worker.cluster),
                              "incarnation", incarnation, "store", r->row.store, "keys", keys),
                    NULL, why);
    e = e ? e : copy(r, strays, count, keys, why);
    rest = job_propose(r->job, "blob.move", /* also after an error, for what was copied before */
                       json_pack("{s:I, s:s, s:o}", "repo_id", (json_int_t)r->row.id, "store", r->row.store,
                                 "items", r->items),
                       &result, &last);
    *ret_files = json_integer_value(json_object_get(result, "files"));
    json_decref(result);
    if (!e && rest)
        e = fail(why, rest, "%s", last.text);
    (void)job_propose(r->job, "upload.abandon", json_pack("{s:o}", "keys", keys), NULL, &last);
    return e;
}

/* Moves every file that is elsewhere now. Uploads that began before can still end elsewhere, so call it until
 * there was nothing to move. */
static enum err move_all(struct relocation *r, int64_t *ret_files, struct why *why)
{
    struct meta_reader *reader = r->job->worker.reader;
    int64_t left = strays_count(reader, r->row.id, r->row.store), all = left, files;
    const char *after = "";
    struct arena page, next;
    struct stray *strays;
    unsigned count;
    enum err e = OK;

    *ret_files = 0;
    arena_init(&page);
    while (!e) {
        arena_init(&next);
        count = strays_list(reader, &next, r->row.id, r->row.store, after, &strays, &after);
        arena_release(&page); /* the old `after` was there */
        page = next;
        if (!count)
            break;
        e = move(r, strays, count, &files, why);
        *ret_files += files;
        job_add(r->job, "files", files);
        job_note(r->job, "percent", all ? 100 * (*ret_files < all ? *ret_files : all) / all : 100);
        e = e ? e : job_step(r->job, why);
    }
    arena_release(&page);
    return e;
}

/* The files that are still elsewhere have no good object there. */
static void report_strays(struct relocation *r)
{
    struct meta_reader *reader = r->job->worker.reader;
    struct stray *strays;
    const char *after;
    unsigned count = strays_list(reader, &r->job->arena, r->row.id, r->row.store, "", &strays, &after);

    for (unsigned i = 0; i < count; i++)
        job_lose(r->job, "%s/%s", r->row.name, strays[i].path);
    job_note(r->job, "lost", strays_count(reader, r->row.id, r->row.store));
}

static void relocation_close(struct relocation *r)
{
    for (unsigned i = 0; i < r->source_count; i++)
        blob_store_close(r->sources[i].store);
    blob_store_close(r->to);
}

enum err job_relocate(struct job *j, struct why *why)
{
    const char *repo = json_string_value(json_object_get(j->args, "repository"));
    const char *storage = json_string_value(json_object_get(j->args, "storage"));
    struct relocation r = { .job = j };
    int64_t files = 1;
    enum err e =
        job_propose(j, "repo.storage", json_pack("{s:s, s:s}", "name", repo, "storage", storage), NULL, why);

    if (!e && repository_get(j->worker.reader, &j->arena, repo, &r.row))
        e = fail(why, ERR_NOT_FOUND, "repository '%.100s' was deleted", repo);
    e = e ? e : registry_store_open(&j->worker, r.row.store, &r.to, why);
    while (!e && files)
        e = move_all(&r, &files, why);
    if (!e)
        report_strays(&r);
    relocation_close(&r);
    return e;
}
