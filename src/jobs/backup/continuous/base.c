/* SPDX-License-Identifier: Apache-2.0 */
/* The job `base` makes a base backup: a copy of the metadata, onto which a restore replays the shipped log.
 * It then deletes the bases and log segments ("pieces", log.h) that the retention period no longer needs. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/meta/time.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/backup/upgrade/upgrade.h"
#include "src/jobs/owners.h"

bool base_is_before(const struct backup_entry *a, const struct backup_entry *b)
{
    return a->line != b->line ? a->line < b->line : a->history.index < b->history.index;
}

int64_t log_span_ms(const struct worker *w)
{
    int64_t period_ms = shipping_period_ms(w);

    return period_ms ? period_ms : BASE_EVERY_MS_MAX;
}

/* The settled time bounds a clock that has jumped ahead. It moves in steps, so it is always a little late. */
int64_t period_begin_ms(const struct worker *w)
{
    int64_t now_ms = clock_wall_ms(), bound_ms = time_settled(w->reader) + 2 * (int64_t)TIME_SETTLE_MS;

    return (now_ms < bound_ms ? now_ms : bound_ms) - log_span_ms(w);
}

enum err base_order(struct job *j, const char *storage, struct why *why)
{
    enum err e = job_propose(
        j, "job.start", json_pack("{s:s, s:{s:s}}", "kind", "base", "args", "storage", storage), NULL, why);

    return e == ERR_CONFLICT ? OK : e;
}

/* Returns the base from which the beginning of the period is restored, or NULL if all bases are younger. */
static const struct backup_entry *oldest_needed(const struct catalog *c, int64_t begin_ms)
{
    const struct backup_entry *needed = NULL;

    for (const struct backup_entry *b = c->entries; b < c->entries + c->count; b++)
        if (b->line && b->complete && batch_id_time(b->history.batch_id) <= begin_ms &&
            (!needed || base_is_before(needed, b)))
            needed = b;
    return needed;
}

static bool piece_is_needed(const char *name, void *base_index)
{
    struct piece_name piece;

    return !piece_name_read(name, &piece) || piece.last >= *(uint64_t *)base_index;
}

/* The bases go first, so that none stays without its pieces. */
static enum err prune_before(struct job *j, struct blob_store *s, const char *storage,
                             const struct catalog *c, const struct backup_entry *needed, struct why *why)
{
    struct line line = line_of_base(needed);
    uint64_t index = needed->history.index;
    struct lines lines;
    char folder[64];
    enum err e = lines_load(j, s, &lines, why);

    e = e ? e : owner_await(j, storage, CLAIM_ARTIFACTS, why);
    for (const struct backup_entry *b = c->entries; e == OK && b < needed; b++)
        if (b->is_base && !b->foreign_format && base_is_before(b, needed))
            e = backup_delete(j, s, b->name, why);
    e = e ? e : leftovers_delete(j, s, c, needed->name, why);
    for (size_t i = 0; e == OK && i < lines.count && lines.all[i].number < line.number; i++)
        e = line_delete(j, s, &lines.all[i], why);
    free(lines.all);
    return e ? e : store_sift(j, s, line_folder(&line, folder), piece_is_needed, &index, why);
}

static bool is_same_line(const struct line *a, const struct line *b)
{
    return a->number == b->number && a->begun_ms == b->begun_ms && strcmp(a->cluster, b->cluster) == 0;
}

static enum err own_log_delete(struct job *j, struct blob_store *s, const struct lines *lines,
                               struct why *why)
{
    struct catalog c;
    enum err e = catalog_load_bases(j, s, &c, why);

    e = e ? e : owner_await(j, DEFAULT_STORAGE, CLAIM_ARTIFACTS, why);
    for (const struct backup_entry *b = c.entries; e == OK && b < c.entries + c.count; b++)
        if (is_this_cluster(j, b->cluster))
            e = backup_delete(j, s, b->name, why);
    for (size_t i = 0; e == OK && i < lines->count; i++)
        if (is_this_cluster(j, lines->all[i].cluster))
            e = line_delete(j, s, &lines->all[i], why);
    catalog_release(&c);
    return e;
}

/* Every cluster begins its log in the default storage. Once the log has moved, and reaches back far enough,
 * the first one would only keep purged data. The two storages may be names for one place. */
static enum err first_log_prune(struct job *j, struct blob_store *in_use, struct why *why)
{
    struct blob_store *s = NULL;
    struct lines lines = { .count = 0 };
    struct line newest;
    enum err e = line_newest(j, in_use, &newest, why);

    if (e != OK || registry_store_open(&j->worker, DEFAULT_STORAGE, &s, why) != OK)
        return e;
    e = lines_load(j, s, &lines, why);
    if (e == OK && lines_have_cluster(&lines, newest.cluster) &&
        !is_same_line(&lines.all[lines.count - 1], &newest))
        e = own_log_delete(j, s, &lines, why);
    free(lines.all);
    blob_store_close(s);
    return e;
}

enum err bases_prune(struct job *j, struct blob_store *s, const char *storage, struct why *why)
{
    struct catalog catalog;

    if (deletions_held(j->worker.reader) || !shipping_is_on(&j->worker))
        return OK;
    enum err e = catalog_load_bases(j, s, &catalog, why);
    const struct backup_entry *needed = e ? NULL : oldest_needed(&catalog, period_begin_ms(&j->worker));
    /* If the storage became full before the line's first piece, the older bases have no replacement yet. */
    if (needed)
        e = base_log_check(j, s, needed, why);
    if (needed && e == OK)
        e = prune_before(j, s, storage, &catalog, needed, why);
    if (needed && e == OK && strcmp(storage, DEFAULT_STORAGE) != 0)
        e = first_log_prune(j, s, why);
    catalog_release(&catalog);
    return pruning_end(j, e, why);
}

enum err job_base(struct job *j, struct why *why)
{
    struct blob_store *store = NULL;
    struct line line = { .number = 0 };
    const char *storage = json_get_text(j->args, "storage");
    enum err e = registry_store_open(&j->worker, storage, &store, why);

    e = e ? e : line_newest(j, store, &line, why);
    if (e == OK && !line_is_ours(j, &line))
        e = fail(why, ERR_CONFLICT, "this cluster's continuous backup does not use this storage location");
    e = e ? e : backup_make(j, &line, why);
    e = e ? e : bases_prune(j, store, storage, why);
    e = e ? e : upgrade_backups_expire(j, why); /* This job runs daily. */
    blob_store_close(store);
    return e;
}
