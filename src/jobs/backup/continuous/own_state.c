/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --restore` has the node's data folder beside the backup. The folder tells whether the backup has
 * the node's last state, and its Raft log has the changes that were not shipped. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/cluster/stored_log.h"
#include "pantera/meta/backup.h"
#include "src/jobs/backup/continuous/rewind.h"

/* A restore or a rollback gives the folder a new cluster, which may have no backup yet. */
static bool node_is_of_another_cluster(const struct rewind *r)
{
    struct arena *a = &r->job->arena;
    const char *path = arena_printf(a, "%s/node.json", r->job->worker.config->home);
    const char *own = json_string_at(json_in(a, json_load_file(path, 0, NULL)), "cluster_id");

    return own && strncmp(own, r->backup->cluster, BACKUP_CLUSTER) != 0;
}

static enum err entry_apply(const struct log_entry *entry, void *replay, struct why *why)
{
    return replay_entry(replay, entry, why);
}

/* The entries that fit stay applied, also if a later one does not. */
static void raft_log_replay(struct rewind *r, const char *path)
{
    struct replay *replay = replay_open(path);
    struct why cause = { "" };
    char time[32];
    enum err e = stored_log_follow(r->job->worker.config->home, &r->reached, entry_apply, replay, &cause);

    replay_close(replay);
    if (batch_id_time(r->reached.batch_id) > r->known_ms)
        reached_note(r, batch_id_time(r->reached.batch_id));
    r->has_last_change = e == OK;
    if (e != OK)
        job_lose(r->job, "any changes and revocations after %s, because %s",
                 clock_rfc3339_ms(r->known_ms, time), why_text(&cause, e));
}

enum err own_state_reach(struct rewind *r, const char *path, struct why *why)
{
    bool is_replaced = node_is_of_another_cluster(r);
    char time[32];
    enum err e = OK;

    if (!r->backup->line) {
        struct meta_reader *state = meta_frozen_open(path);
        meta_reader_history(state, &r->reached);
        meta_reader_close(state);
    }
    if (!is_replaced)
        e = later_owner_find(r->job, r->store, r->backup->cluster, r->known_ms, &is_replaced, why);
    if (e == OK && is_replaced)
        job_lose(r->job,
                 "all changes and revocations after %s, because the backup is from before a later restore or "
                 "rollback",
                 clock_rfc3339_ms(r->known_ms, time));
    else if (e == OK)
        raft_log_replay(r, path);
    return e;
}
