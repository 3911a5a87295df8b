/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the state of the metadata that a restore asks for (rewind.h). A *base* is a backup onto which the
 * shipped log is replayed; its `line` is the number of that run of log entries (log.h). A *plain* backup
 * has no line, and is restored as it is.
 *
 *   1. rewind_choose picks the backup: by its name, by a time, or else the one that leads to the newest
 *      state.
 *   2. rewind_build fetches its metadata. For a base, wanted_replay applies the log up to the wanted time.
 *   3. later.c compares the result with the newer states of the registry. */
#include "src/jobs/backup/continuous/rewind.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "src/jobs/backup/upgrade/upgrade.h"

/* False for the restoring cluster's own backups and log, unless the restore asks for them. */
static bool cluster_is_eligible(const struct rewind *r, const char *cluster)
{
    return r->of_this_cluster || !is_this_cluster(r->job, cluster);
}

int64_t backup_time_ms(const struct backup_entry *b)
{
    json_int_t named_ms = json_integer_value(json_object_get(b->manifest, "named_ms"));

    return named_ms ? named_ms : rfc3339_ms(json_get_text(b->manifest, "made"));
}

/* --- choosing --- */

/* Replication can deliver a manifest before its metadata. An older base and the log then give the same. */
static bool base_is_better(const struct backup_entry *b, const struct backup_entry *than)
{
    bool has_arrived = b->db_bytes >= 0;

    if (has_arrived != (than->db_bytes >= 0))
        return has_arrived;
    return base_is_before(than, b);
}

struct backup_entry *base_until(const struct rewind *r, int64_t until_ms)
{
    struct backup_entry *found = NULL;

    for (struct backup_entry *b = r->catalog.entries; b < r->catalog.entries + r->catalog.count; b++)
        if (b->line && cluster_is_eligible(r, b->cluster) && batch_id_time(b->history.batch_id) <= until_ms &&
            (!found || base_is_better(b, found)))
            found = b;
    return found;
}

/* Returns the first base of a line after `line`, or NULL. */
static const struct backup_entry *base_after_line(const struct rewind *r, unsigned line)
{
    for (const struct backup_entry *b = r->catalog.entries; b < r->catalog.entries + r->catalog.count; b++)
        if (b->line > line && cluster_is_eligible(r, b->cluster))
            return b;
    return NULL;
}

static enum err choose_by_time(struct rewind *r, struct why *why)
{
    const struct backup_entry *first = base_after_line(r, 0);
    char time[32];

    r->backup = base_until(r, r->until_ms);
    if (r->backup)
        return OK;
    if (!first)
        return fail(why, ERR_NOT_FOUND,
                    "this storage location has no continuous backup; specify a backup instead of a time");
    return fail(
        why, ERR_NOT_FOUND, "the continuous backup begins at %s; choose that time or a later one, not %s",
        clock_rfc3339_ms(batch_id_time(first->history.batch_id), time), json_get_text(r->job->args, "time"));
}

/* A recovery may number the entries anew. Backups of release 0.4.0 do not count recoveries. */
static bool have_same_log(const struct backup_entry *a, const struct backup_entry *b)
{
    return strcmp(a->cluster, b->cluster) == 0 &&
           json_integer_value(json_object_get(a->manifest, "recoveries")) ==
               json_integer_value(json_object_get(b->manifest, "recoveries"));
}

/* A plain backup can be newer than the whole log, for example because shipping was turned off. */
enum err log_ends_before(const struct rewind *r, const struct backup_entry *base,
                         const struct backup_entry *plain, bool *ret, struct why *why)
{
    struct piece_name end = { .last = base->history.index,
                              .first_ms = batch_id_time(base->history.batch_id) };
    struct line line = line_of_base(base);
    struct blob_list pieces = { .count = 0 };
    enum err e = r->keys ? pieces_list(r->job, r->store, &line, end.last, &pieces, why) : OK;

    if (pieces.count)
        piece_name_read(pieces.entries[pieces.count - 1].name, &end);
    blob_list_free(&pieces);
    if (have_same_log(plain, base))
        *ret = (uint64_t)json_integer_value(json_object_get(plain->manifest, "applied")) > end.last;
    else
        *ret = json_integer_value(json_object_get(plain->manifest, "named_ms")) > end.first_ms;
    return e;
}

/* A backup that needs a newer key of the same origin counts too: the restore must ask for that key, and not
 * fall back to the outdated state of a predecessor. */
bool backup_is_usable(const struct rewind *r, const struct backup_entry *b)
{
    const char *oldest = json_string_at(b->manifest, "oldest_key");

    if (!cluster_is_eligible(r, b->cluster))
        return false;
    return !r->keys || backup_key_is_in(b, r->keys) ||
           (oldest && seal_key_find(r->keys, oldest, strlen(oldest)));
}

/* A schedule also backs up a new cluster that has the first one's key and still waits for its restore. */
static bool is_of_empty_cluster(const struct backup_entry *b)
{
    return json_flag_at(b->manifest, "empty");
}

bool has_later_backup(const struct rewind *r, const struct backup_entry *b)
{
    for (const struct backup_entry *later = b + 1; later < r->catalog.entries + r->catalog.count; later++)
        if (!later->is_base && later->is_of_copy == b->is_of_copy && strcmp(later->cluster, b->cluster) == 0)
            return true;
    return false;
}

/* Returns the name of the newest plain backup of the wanted cluster, or NULL. Clusters may share a storage,
 * so the key tells whose state is wanted. Copies have the same key. */
static const char *plain_newest(const struct rewind *r)
{
    const struct backup_entry *newest = NULL, *empty = NULL;

    for (size_t i = r->catalog.count; i--;) {
        const struct backup_entry *b = &r->catalog.entries[i];
        if (b->is_base || b->is_of_copy)
            continue;
        if (!newest)
            newest = b;
        /* An older backup of the same cluster is no substitute for one that needs a newer key. */
        if ((b->manifest && !backup_is_usable(r, b)) || has_later_backup(r, b))
            continue;
        if (!is_of_empty_cluster(b))
            return b->name;
        if (!empty)
            empty = b;
    }
    if (empty)
        return empty->name;
    return newest ? newest->name : NULL;
}

/* Only a cluster that has taken over continues a storage's log. A rollback restores an upgrade backup. */
static bool is_of_predecessor(const struct rewind *r, const struct backup_entry *b)
{
    if (b > r->backup)
        return false;
    return is_upgrade_backup(b) ||
           (lines_have_cluster(&r->lines, b->cluster) && lines_have_cluster(&r->lines, r->backup->cluster));
}

/* Copies of 0.4.0 did not mark their backups, and a copy may have served without taking over. */
static void other_clusters_warn(const struct rewind *r)
{
    for (const struct backup_entry *b = r->catalog.entries; b < r->catalog.entries + r->catalog.count; b++) {
        if (b == r->backup || b->is_base || !backup_is_usable(r, b) || has_later_backup(r, b))
            continue;
        if (b->is_of_copy || (strcmp(b->cluster, r->backup->cluster) != 0 && !is_of_predecessor(r, b)))
            job_warn(r->job,
                     "this restore uses %s and skips the backup %s, which was made by %s; to restore the "
                     "skipped backup, specify its name",
                     r->backup->name, b->name, b->is_of_copy ? "a copy" : "another cluster");
    }
}

/* Takes the newest base, unless a usable plain backup is newer than the end of that base's log. */
static enum err choose_newest(struct rewind *r, struct why *why)
{
    struct backup_entry *base = base_until(r, NEWEST);
    enum err e = catalog_choose(&r->catalog, plain_newest(r), &r->backup, why);

    if (!base)
        return e;
    bool takes_plain =
        e == OK && backup_is_usable(r, r->backup) && !r->backup->is_of_copy && r->backup->db_bytes >= 0;
    e = OK;
    bool is_same_cluster = takes_plain && strcmp(base->cluster, r->backup->cluster) == 0;
    if (takes_plain && !is_same_cluster && backup_is_usable(r, base) && is_of_empty_cluster(r->backup))
        takes_plain = false;
    if (takes_plain && (backup_is_usable(r, base) || is_same_cluster))
        e = log_ends_before(r, base, r->backup, &takes_plain, why);
    if (!takes_plain)
        r->backup = base;
    return e;
}

static enum err choose_by_name(struct rewind *r, const char *name, struct why *why)
{
    enum err e = catalog_choose(&r->catalog, name, &r->backup, why);

    if (e == OK && r->until_ms != NEWEST &&
        (!r->backup->line || batch_id_time(r->backup->history.batch_id) > r->until_ms))
        return fail(why, ERR_BAD_REQUEST,
                    "backup %s is not a base backup, or is newer than the requested time; omit either the "
                    "backup name or the time",
                    name);
    return e;
}

enum err rewind_choose(struct rewind *r, struct why *why)
{
    const char *name = json_string_at(r->job->args, "backup"), *time = json_string_at(r->job->args, "time");
    enum err e = catalog_load(r->job, r->store, &r->catalog, why);

    r->until_ms = time ? rfc3339_ms(time) : NEWEST;
    e = e ? e : lines_load(r->job, r->store, &r->lines, why);
    if (e)
        return e;
    if (name)
        return choose_by_name(r, name, why);
    if (time)
        return choose_by_time(r, why);
    e = choose_newest(r, why);
    if (e == OK)
        other_clusters_warn(r);
    return e;
}

/* --- replaying --- */

/* The walk has reached the end of its line, which is too early if the next one begins before the wanted
 * time. */
static enum err next_line_check(const struct rewind *r, const struct walk *w, struct why *why)
{
    char folder[64];

    for (const struct line *l = r->lines.all; l < r->lines.all + r->lines.count; l++)
        if (l->number > w->base->line && cluster_is_eligible(r, l->cluster) && l->begun_ms <= w->until_ms)
            return fail(
                why, ERR_NOT_FOUND,
                "the log has a gap and resumes in '%s'; to restore past the gap, use a later base backup",
                line_folder(l, folder));
    return OK;
}

enum err log_replay(struct rewind *r, const struct backup_entry *base, int64_t until_ms, const char *path,
                    struct walk *ret, struct why *why)
{
    *ret = (struct walk){ .job = r->job,
                          .store = r->store,
                          .catalog = &r->catalog,
                          .base = base,
                          .keys = r->keys,
                          .until_ms = until_ms,
                          .replay = replay_open(path) };
    enum err e = walk_line(ret, why);
    replay_close(ret->replay);
    if (meta_copy_migrate(path, SCHEMA_FLOOR, why) != OK)
        return ERR_INTERNAL; /* not a fault of the log, which the callers could live with */
    if (ret->key)
        r->key_id = ret->key->id;
    return e || ret->has_later ? e : next_line_check(r, ret, why);
}

bool is_fault_of_log(enum err e)
{
    return err_is_loss(e) || e == ERR_FORBIDDEN || e == ERR_NOT_IMPLEMENTED;
}

void note_time(struct job *j, const char *name, int64_t ms)
{
    char time[32];

    json_object_set_new(j->progress, name, json_string(clock_rfc3339_ms(ms, time)));
}

/* Reports a loss if the cluster ran on without this log. If another storage has the newest state, and the
 * operator wants that one, the restore ends while the new cluster is still empty. */
enum err log_end_report(struct rewind *r, const struct walk *w, const char *path, struct why *why)
{
    struct log_end end;
    char time[32];
    enum err e = log_end_review(w, path, &end, why);

    r->log_cluster = end.reason ? NULL : w->base->cluster;
    r->log_end_ms = batch_id_time(w->at.batch_id);
    if (e != OK || !end.reason)
        return e;
    clock_rfc3339_ms(r->log_end_ms, time);
    if (end.has_moved && r->until_ms == NEWEST)
        return fail(
            why, ERR_CONFLICT,
            "%s: restore from that storage. Nothing was changed. To restore only the data from before the "
            "move, use `--time %s`",
            end.reason, time);
    if (job_has_row(r->job)) /* For `panterad --restore`, own_state_reach knows what is lost. */
        job_lose(r->job, "all changes and revocations after %s, when %s", time, end.reason);
    return OK;
}

void reached_note(struct rewind *r, int64_t time_ms)
{
    r->known_ms = time_ms;
    note_time(r->job, "reached", time_ms);
}

/* A fault ends the restore, unless the operator has asked for exactly the time up to which the log is
 * whole. */
static enum err wanted_replay(struct rewind *r, const char *path, bool *ret_is_newest, struct why *why)
{
    const struct backup_entry *next = base_after_line(r, r->backup->line);
    struct why cause = { "" };
    struct walk w;
    char time[32];
    enum err e = log_replay(r, r->backup, r->until_ms, path, &w, &cause);
    int64_t reached_ms = batch_id_time(w.at.batch_id);

    if (e && !is_fault_of_log(e))
        return fail(why, e, "%s", why_text(&cause, e));
    if (e && reached_ms != r->until_ms)
        return fail(why, e, "%s. Nothing was changed; `--time %s` restores up to the last readable change",
                    cause.text, clock_rfc3339_ms(reached_ms, time));
    r->reached = w.at;
    reached_note(r, reached_ms);
    job_note(r->job, "entry", (int64_t)w.at.index);
    job_note(r->job, "entries", (int64_t)w.entries);
    if (next && !w.has_later)
        note_time(r->job, "gap_until", batch_id_time(next->history.batch_id));
    *ret_is_newest = e == OK && !w.has_later && !next;
    return *ret_is_newest ? log_end_report(r, &w, path, why) : OK;
}

/* --- building --- */

const struct line *successor_line(const struct rewind *r)
{
    bool has_begun = r->backup->line != 0; /* A plain backup belongs to no line. */

    for (const struct line *l = r->lines.all; l < r->lines.all + r->lines.count; l++) {
        if (strcmp(l->cluster, r->backup->cluster) == 0)
            has_begun = true;
        else if (has_begun && l->number > r->backup->line)
            return l;
    }
    return NULL;
}

/* The missing part may still arrive, so only a named backup is restored without it. */
static enum err later_log_report(const struct rewind *r, struct why *why)
{
    struct why cause = { "" };
    enum err e = later_log_check(r->job, r->store, &r->catalog, r->backup, &cause);

    if (e != ERR_NOT_FOUND) {
        *why = cause;
        return e;
    }
    if (!json_string_at(r->job->args, "backup"))
        return fail(why, e, "%s. Nothing was changed; to restore without the log, specify the backup %s",
                    cause.text, r->backup->name);
    job_lose(r->job, "the latest revocations and blocks (%s)", cause.text);
    return OK;
}

/* A named plain backup goes back in time too, if its cluster or a successor has shipped later entries. */
static enum err plain_is_newest(struct rewind *r, struct backup_entry *base, bool *ret, struct why *why)
{
    struct backup_entry *plain = r->backup;
    enum err e = OK;

    reached_note(r, backup_time_ms(plain));
    if (base && r->keys && (strcmp(base->cluster, plain->cluster) == 0 || successor_line(r)))
        e = log_ends_before(r, base, plain, ret, why);
    if (e == OK && *ret && r->keys)
        e = later_log_report(r, why);
    return e;
}

enum err rewind_build(struct rewind *r, const char *path, struct why *why)
{
    struct backup_entry *newest = base_until(r, NEWEST);
    bool is_newest = true;
    enum err e = backup_metadata(r->job, r->store, r->backup, path, why);

    r->key_id = json_get_text(r->backup->manifest, "key");
    if (err_is_loss(e) && r->backup->line && r->backup != base_after_line(r, 0)) {
        struct why cause = *why;
        return fail(why, e, "%s; specify an older base backup to replay the log from", cause.text);
    }
    if (e)
        return e;
    if (!r->backup->line) {
        e = plain_is_newest(r, newest, &is_newest, why);
    } else if (r->keys) {
        e = wanted_replay(r, path, &is_newest, why);
    } else {
        reached_note(r, batch_id_time(r->backup->history.batch_id));
        job_lose(r->job, "the changes after %s, because the log cannot be decrypted without cluster.key",
                 r->backup->name);
    }
    if (e == OK && !job_has_row(r->job))
        e = own_state_reach(r, path, why);
    if (e == OK) /* The leader migrates further, unless the upgrade is on hold. */
        e = meta_copy_migrate(path, SCHEMA_FLOOR, why);
    return e ? e : later_states_compare(r, path, newest && !is_newest, why);
}

void rewind_release(struct rewind *r)
{
    catalog_release(&r->catalog);
    free(r->lines.all);
}
