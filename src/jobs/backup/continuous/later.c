/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a restored state with the later states of the same registry, from the oldest to the newest:
 *
 *   the end of the log → each cluster's newest plain backup → in a dry run, the running cluster
 *
 * Every comparison finds the revocations and blocks that the restore would undo, and applies them again
 * unless `reapply` is false. It also leaves out the files that were purged, unless `include_purged` is true.
 * The newest state also shows which uploads are lost, and what returns. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/artifacts/purge.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/migrations.h"
#include "pantera/meta/setting.h"
#include "src/jobs/backup/continuous/rewind.h"

enum { UNDONE_NAMED = 1000 };

struct comparison {
    struct rewind *rewind;
    struct job *job;
    const char *path, *later_path; /* of the restored metadata, and of the state that it is compared with */
    json_t *undone, *seen;         /* a text for each later revocation or block, as a list and as a set */
    json_t *left_out;              /* the purged versions; NULL: they are restored too */
    bool applies;                  /* they are applied again, and not only reported */
    bool has_forked;               /* the later state comes from a restore to an earlier time than this one */
};

/* --- one later state --- */

static bool is_from_newer_release(const char *path)
{
    struct meta_reader *state = meta_frozen_open(path);
    bool is_newer = meta_reader_schema(state) > meta_schema_known();

    meta_reader_close(state);
    return is_newer;
}

/* The rules name the later tables as newest.TABLE, so stand-ins would not do. */
static enum err state_prepare(const struct comparison *c, const char *name, struct why *why)
{
    if (!is_from_newer_release(c->later_path))
        return meta_copy_migrate(c->later_path, meta_schema_known(), why);
    job_warn(c->job, "%s is from a newer release, so the comparison with it may be incomplete", name);
    return OK;
}

/* With an `obstacle`, they are only listed. Two states can show the same change. */
static enum err restrictions_compare(struct comparison *c, const char *obstacle, struct why *why)
{
    json_t *found = json_in(&c->job->arena, json_array()), *text;
    size_t i;

    c->has_forked = meta_copies_have_forked(c->path, c->later_path);
    enum err e =
        meta_restrictions_carry(c->path, c->later_path, c->applies && !obstacle, clock_wall_ms(), found, why);
    json_array_foreach (found, i, text) {
        const char *change = json_string_value(text);
        if (json_object_get(c->seen, change))
            continue;
        json_object_set(c->seen, change, json_true());
        log_info("jobs", "restore: found a change made after the restore point: %s", change);
        if (json_array_size(c->undone) < UNDONE_NAMED)
            json_array_append_new(c->undone,
                                  obstacle ? json_sprintf("%s; %s", change, obstacle) : json_incref(text));
    }
    return e;
}

/* The records need their tables, so a backup from before the upgrade is migrated first. */
static enum err purges_apply(const struct comparison *c, struct why *why)
{
    if (!c->left_out || !meta_copy_has_purges(c->later_path))
        return OK;
    if (!purges_are_recorded(c->job->worker.reader))
        return fail(
            why, ERR_CONFLICT,
            "files were purged after the restore point, and a cluster whose upgrade is on hold cannot "
            "leave them out. Finalize its upgrade, or add --include-purged");
    enum err e = meta_copy_migrate(c->path, meta_schema_known(), why);
    return e ? e : meta_purges_carry(c->path, c->later_path, clock_wall_ms(), c->left_out, why);
}

static enum err files_compare(const struct comparison *c, const char *name, struct why *why)
{
    json_t *differences = json_in(&c->job->arena, json_object());
    enum err e = meta_files_compare(c->path, c->later_path, differences, why);

    if (e == OK) {
        json_object_set(c->job->progress, "differences", differences);
        json_object_set_new(c->job->progress, "compared_with", json_string(name));
    }
    if (e != ERR_NOT_IMPLEMENTED)
        return e;
    job_warn(c->job, "lost uploads and returning versions are unknown, because %s is from a newer release",
             name);
    return OK;
}

/* The file `later_path` has the registry as it was at `time_ms`. */
static enum err state_compare(struct comparison *c, const char *name, int64_t time_ms, struct why *why)
{
    enum err e = state_prepare(c, name, why);

    e = e ? e : restrictions_compare(c, NULL, why);
    e = e ? e : purges_apply(c, why);
    if (e != OK || time_ms < c->rewind->known_ms)
        return e;
    c->rewind->known_ms = time_ms;
    return files_compare(c, name, why);
}

/* --- the log --- */

/* Going back is the way around a damaged log, so such damage is a loss here, and no reason to stop. It is
 * also the way back from an upgrade, whose migration ends the readable part of the log. */
static enum err log_compare_until(struct comparison *c, int64_t until_ms, struct why *why)
{
    struct rewind *r = c->rewind;
    const struct backup_entry *base = base_until(r, until_ms);

    /* An operator names an older base if a newer one is damaged. */
    if (!base || (json_string_at(r->job->args, "backup") && r->backup->line == base->line))
        base = r->backup;
    struct walk w = { .at = base->history };
    enum err e = backup_metadata(r->job, r->store, base, c->later_path, why);
    bool has_base = e == OK;
    if (has_base && !is_from_newer_release(c->later_path)) {
        e = log_replay(r, base, until_ms, c->later_path, &w, why);
        if (e == OK && until_ms == NEWEST && r->backup->line)
            e = log_end_report(r, &w, c->later_path, why);
    }
    if (e == ERR_NOT_IMPLEMENTED)
        job_warn(r->job, "the rest of the log is from a newer release, so it was left out of the comparison");
    else if (is_fault_of_log(e))
        job_lose(r->job, "the latest revocations and blocks (%s)", why->text);
    else if (e != OK)
        return e;
    int64_t time_ms = base->line ? batch_id_time(w.at.batch_id) : backup_time_ms(base);
    return has_base ? state_compare(c, "the end of the log", time_ms, why) : OK;
}

/* If the successor went back even further, only the first cluster's last state has all its revocations. */
static enum err log_compare(struct comparison *c, struct why *why)
{
    const struct line *successor = successor_line(c->rewind);
    enum err e = log_compare_until(c, NEWEST, why);
    const char *newest_key_id = c->rewind->key_id;

    if (e == OK && c->has_forked && successor)
        e = log_compare_until(c, successor->begun_ms - 1, why);
    c->rewind->key_id = newest_key_id;
    return e;
}

/* The operator may have lost that location, so this only warns if it cannot be read. */
static enum err other_log_compare(struct comparison *c, struct why *why)
{
    struct rewind *r = c->rewind, other;
    const char *storage = json_string_at(r->backup->manifest, "log_storage");
    bool is_older = true;

    if (!storage || !r->keys || lines_have_cluster(&r->lines, r->backup->cluster))
        return OK;
    enum err e = other_log_open(r, storage, c->path, &other, why);
    if (e != OK && e != ERR_CANCELED)
        job_warn(c->job, "cannot read the continuous backup in '%s', which has any later revocations: %s",
                 storage, why_text(why, e));
    if (e != OK)
        return e == ERR_CANCELED ? e : OK;
    const struct backup_entry *base = base_until(&other, NEWEST);
    if (base)
        e = log_ends_before(&other, base, r->backup, &is_older, why);
    if (e == OK && !is_older) {
        c->rewind = &other;
        e = log_compare(c, why);
        c->rewind = r;
        r->known_ms = other.known_ms;
        r->key_id = arena_strdup(&c->job->arena, other.key_id);
        if (!json_string_at(c->job->args, "backup") && !r->of_this_cluster)
            job_warn(c->job,
                     "the continuous backup in '%s' is newer than this backup. To keep the latest uploads "
                     "too, restore from there",
                     storage);
    }
    other_log_release(&other);
    return e;
}

/* --- plain backups --- */

/* Registries may share a storage and even a key file, so only their descent relates two clusters. */
static bool is_same_registry(const struct comparison *c, const char *cluster, struct meta_reader *state)
{
    const struct rewind *r = c->rewind;
    const char *own = r->backup->cluster;

    return strcmp(cluster, own) == 0 ||
           (lines_have_cluster(&r->lines, cluster) && lines_have_cluster(&r->lines, own)) ||
           json_has_text(json_in(&c->job->arena, setting_get(state, PREDECESSORS_SETTING)), own);
}

static bool shares_folder(const struct rewind *r, const struct backup_entry *b)
{
    return strcmp(b->folder, r->backup->folder) == 0;
}

static bool backup_may_be_later(const struct rewind *r, const struct backup_entry *b)
{
    if (b->is_base || b->is_of_copy || backup_time_ms(b) <= r->known_ms)
        return false;
    return strcmp(b->cluster, r->backup->cluster) == 0 || shares_folder(r, b) || backup_is_usable(r, b);
}

/* Carried secrets would be unreadable without the backup's key. */
static enum err keyless_compare(struct comparison *c, const struct backup_entry *b, const char *name,
                                struct why *why)
{
    size_t known = json_object_size(c->seen);
    enum err e = state_prepare(c, name, why);

    e = e ? e : restrictions_compare(c, "this cannot be reapplied without a newer cluster key", why);
    e = e ? e : purges_apply(c, why);
    if (e == OK && c->applies && json_object_size(c->seen) > known)
        job_lose(c->job, "the latest revocations and blocks (%s needs key %.8s; use the latest cluster.key)",
                 name, json_get_text(b->manifest, "key"));
    c->rewind->known_ms = backup_time_ms(b);
    return e ? e : files_compare(c, name, why);
}

/* The file `later_path` has the backup's metadata. */
static enum err backup_compare(struct comparison *c, const struct backup_entry *b, struct why *why)
{
    struct rewind *r = c->rewind;
    const char *name = arena_printf(&c->job->arena, "backup %s", b->name);
    struct meta_reader *state = meta_frozen_open(c->later_path);
    bool is_related = shares_folder(r, b) || is_same_registry(c, b->cluster, state);

    meta_reader_close(state);
    if (!is_related)
        return OK;
    if (r->keys && !backup_key_is_in(b, r->keys))
        return keyless_compare(c, b, name, why);
    r->key_id = json_get_text(b->manifest, "key");
    return state_compare(c, name, backup_time_ms(b), why);
}

/* Takes the newest readable backup of the cluster that has made `last`. */
static enum err cluster_compare(struct comparison *c, size_t last, struct why *why)
{
    const struct rewind *r = c->rewind;

    for (size_t i = last + 1; i--;) {
        const struct backup_entry *b = &r->catalog.entries[i];
        if (strcmp(b->cluster, r->catalog.entries[last].cluster) != 0 || !backup_may_be_later(r, b))
            continue;
        enum err e = backup_metadata(c->job, r->store, b, c->later_path, why);
        if (e == OK)
            return backup_compare(c, b, why);
        if (!err_is_loss(e) && !err_is_archived(e, why) && e != ERR_NOT_IMPLEMENTED)
            return e;
        job_warn(c->job, "cannot compare with the newer backup %s: %s", b->name, why->text);
    }
    return OK;
}

static enum err backups_compare(struct comparison *c, struct why *why)
{
    const struct rewind *r = c->rewind;
    enum err e = OK;

    for (size_t i = 0; e == OK && i < r->catalog.count; i++) {
        const struct backup_entry *b = &r->catalog.entries[i];
        if (!b->is_base && !b->is_of_copy && !has_later_backup(r, b))
            e = cluster_compare(c, i, why);
    }
    return e;
}

/* --- the running cluster --- */

/* A real restore would not have this state, so it neither reapplies anything nor counts as known. */
static enum err running_compare(struct comparison *c, struct why *why)
{
    static const char name[] = "the running cluster";
    struct job *j = c->job;
    struct meta_copy copy;

    if (!is_same_registry(c, arena_strndup(&j->arena, cluster_name(j->worker.cluster), BACKUP_CLUSTER),
                          j->worker.reader))
        return OK;
    enum err e = meta_copy_open(cluster_data_dir(j->worker.cluster), &copy, why);
    if (e != OK)
        return e;
    int fd = replica_duplicate(j, &copy, c->later_path);
    meta_copy_close(&copy);
    if (fd < 0) {
        job_warn(j, "cannot compare with %s, because meta.home has no room for a copy of the database", name);
        return OK;
    }
    close(fd);
    e = state_prepare(c, name, why);
    e = e ? e : restrictions_compare(c, "no backup has this change yet, so it cannot be reapplied", why);
    return e ? e : files_compare(c, name, why);
}

enum err later_states_compare(struct rewind *r, const char *path, bool has_later_log, struct why *why)
{
    struct job *j = r->job;
    struct comparison c = { .rewind = r,
                            .job = j,
                            .path = path,
                            .later_path = arena_printf(&j->arena, "%s.newest", path),
                            .undone = json_in(&j->arena, json_array()),
                            .seen = json_in(&j->arena, json_object()),
                            .applies = !json_is_false(json_object_get(j->args, "reapply")) };

    if (!json_flag_at(j->args, "include_purged"))
        c.left_out = json_in(&j->arena, meta_difference_new());
    enum err e = has_later_log ? log_compare(&c, why) : other_log_compare(&c, why);
    e = e ? e : backups_compare(&c, why);
    if (e == OK && r->of_this_cluster)
        e = running_compare(&c, why);
    unlink(c.later_path);
    note_time(j, "known_until", r->known_ms);
    job_note(j, "undone_count", (int64_t)json_object_size(c.seen));
    json_object_set(j->progress, "undone", c.undone);
    if (json_integer_value(json_object_get(c.left_out, "count")) > 0)
        json_object_set(json_object_get(j->progress, "differences"), "left_out", c.left_out);
    json_object_set_new(j->progress, "reapplied", json_boolean(c.applies));
    return e;
}
