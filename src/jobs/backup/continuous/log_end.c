/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a cluster ran on after the last entry of its shipped log. The end of such a log is not
 * the newest state, and a restore must say so.
 *
 * log_end_review first looks at the backup setting in the replayed state. If that shows nothing, it looks
 * for three signs: ownership markers long after the log's end (markers_review), markers that say that the
 * cluster shipped no log (shipping_review), and a missing sync flag (sync_flag_review). A running cluster
 * writes such markers to its storages regularly (pantera/registry/owner.h). */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/owners.h"

/* An idle cluster ships nothing but its daily base, which gets an hour to complete. */
enum { IDLE_MS_MAX = BASE_EVERY_MS_MAX + 3600 * 1000 };
enum { CLOCK_SKEW_MS = 60000 };
/* A marker can still say "no log" while the shipper stores the piece with which it catches up. */
enum { CATCHING_UP_MS = 5000 };

/* Bases of release 0.4.0 do not name their storage. Two names can mean the same place, so the name that the
 * operator has given counts too. */
static bool is_another_storage(const struct walk *w, const char *storage)
{
    const char *of_base = json_string_at(w->base->manifest, "storage");

    if (storage && strcmp(storage, DEFAULT_STORAGE) == 0 &&
        json_flag_at(w->base->manifest, "replaces_default"))
        return false;
    return storage && of_base && strcmp(storage, of_base) != 0 &&
           strcmp(storage, json_get_text(w->job->args, "storage")) != 0;
}

/* A failing shipper and a new configuration file leave no trace in the log, but the ownership markers say
 * whether their writer's log reaches the storage. A place with two names gets markers of both kinds. */
static enum err shipping_review(const struct walk *w, struct log_end *end, struct why *why)
{
    int64_t end_ms = batch_id_time(w->at.batch_id), silence_ms = marker_silence_ms(MARKER_INTERVAL_MAX_S);
    int64_t with_log_ms = 0, without_log_ms = 0;
    struct marker m = { .time_ms = end_ms - silence_ms };
    struct blob_list names;
    char after[MARKER_NAME_SIZE], time[32];

    marker_name_new(&m, after);
    enum err e = store_list_after(w->job, w->store, MARKER_FOLDER, after, &names, why);
    for (size_t i = 0; e == OK && i < names.count; i++) {
        if (!marker_read(names.entries[i].name, &m) || m.is_of_copy ||
            marker_subject(&m) != CLAIM_ARTIFACTS || strcmp(m.cluster, w->base->cluster) != 0)
            continue;
        if (!m.ships_no_log)
            with_log_ms = m.time_ms;
        else if (m.time_ms < clock_wall_ms() + CLOCK_SKEW_MS)
            without_log_ms = m.time_ms;
    }
    blob_list_free(&names);
    if (without_log_ms > end_ms + CATCHING_UP_MS && without_log_ms > with_log_ms + silence_ms)
        end->reason =
            arena_printf(&w->job->arena,
                         "the continuous backup failed, or was turned off or moved; the cluster ran until %s",
                         clock_rfc3339(without_log_ms, time));
    return e;
}

/* A storage that rejects writes gets no markers either. */
static enum err sync_flag_review(const struct walk *w, struct log_end *end, struct why *why)
{
    bool is_synced = true;
    enum err e = OK;

    if (json_flag_at(w->base->manifest, "sync_flag"))
        e = sync_flag_get(w->job, w->store, w->base->cluster, &is_synced, why);
    if (e == OK && !is_synced)
        end->reason = "the continuous backup failed while the cluster kept running";
    return e;
}

/* A dispute or a successor without a log shows only in markers that go on for longer than
 * an idle log rests. A marker from the future only shows that a clock was wrong. */
static enum err markers_review(const struct walk *w, struct meta_reader *state, struct log_end *end,
                               struct why *why)
{
    const json_t *claims = claim_ids(w->job, state, w->base->cluster, CLAIM_ARTIFACTS);
    struct marker newest, limit = { .time_ms = batch_id_time(w->at.batch_id) + IDLE_MS_MAX };
    char after[MARKER_NAME_SIZE], name[MARKER_NAME_SIZE] = "", time[32];

    marker_name_new(&limit, after);
    enum err e = marker_newest(w->job, w->store, claims, after, name, why);
    if (e != OK || !marker_read(name, &newest))
        return e;
    if (newest.time_ms >= limit.time_ms && newest.time_ms < clock_wall_ms() + CLOCK_SKEW_MS)
        end->reason = arena_printf(&w->job->arena, "the backup log ends early: the cluster ran until %s",
                                   clock_rfc3339(newest.time_ms, time));
    return OK;
}

enum err log_end_review(const struct walk *w, const char *path, struct log_end *ret, struct why *why)
{
    struct meta_reader *state = meta_frozen_open(path);
    const json_t *setting = json_in(&w->job->arena, setting_get(state, "backup"));
    const json_t *period = json_object_get(setting, "period");
    const char *storage = backup_setting_log(setting);
    bool needs_period = !json_flag_at(w->base->manifest, "automatic");
    enum err e = OK;

    *ret = (struct log_end){ .reason = NULL };
    if (needs_period && json_is_integer(period) && json_integer_value(period) == 0) {
        ret->reason = "the continuous backup was turned off";
    } else if (is_another_storage(w, storage)) {
        ret->reason = arena_printf(&w->job->arena, "the continuous backup moved to storage '%.60s'", storage);
        ret->has_moved = true;
    } else {
        e = markers_review(w, state, ret, why);
        if (e == OK)
            e = shipping_review(w, ret, why);
        if (e == OK && !ret->reason)
            e = sync_flag_review(w, ret, why);
    }
    meta_reader_close(state);
    return e;
}

enum err last_marker_time(struct job *j, struct blob_store *s, const char *cluster, int64_t since_ms,
                          int64_t *ret, struct why *why)
{
    struct marker m = { .time_ms = since_ms - marker_silence_ms(MARKER_INTERVAL_MAX_S) };
    struct blob_list names;
    char after[MARKER_NAME_SIZE];

    marker_name_new(&m, after);
    enum err e = store_list_after(j, s, MARKER_FOLDER, after, &names, why);
    *ret = 0;
    for (size_t i = 0; e == OK && i < names.count; i++) {
        if (!marker_read(names.entries[i].name, &m) || m.is_of_copy || strcmp(m.cluster, cluster) != 0)
            continue;
        if (m.time_ms < clock_wall_ms() + CLOCK_SKEW_MS)
            *ret = m.time_ms;
    }
    blob_list_free(&names);
    return e;
}

enum err later_owner_find(struct job *j, struct blob_store *s, const char *cluster, int64_t since_ms,
                          bool *ret, struct why *why)
{
    struct marker m = { .time_ms = since_ms };
    struct blob_list names;
    char after[MARKER_NAME_SIZE];

    marker_name_new(&m, after);
    enum err e = store_list_after(j, s, MARKER_FOLDER, after, &names, why);
    *ret = false;
    for (size_t i = 0; e == OK && i < names.count; i++)
        if (marker_read(names.entries[i].name, &m) && !m.is_of_copy &&
            marker_subject(&m) == CLAIM_ARTIFACTS && m.time_ms < clock_wall_ms() + CLOCK_SKEW_MS)
            *ret |= strcmp(m.cluster, cluster) != 0;
    blob_list_free(&names);
    return e;
}
