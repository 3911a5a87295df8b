/* SPDX-License-Identifier: Apache-2.0 */
/* Recovers a node that has a replica but no matching raft log. That happens if the node was about to fetch
 * a copy when the other members were lost, or if the operator has removed a damaged log. The node starts a
 * new log from that replica, as after a restore. recover.c then does the rest.
 *
 * This runs at the start, before the replica is opened, so the node's state is what its data folder contains:
 *
 *   recover         a marker: the operator has ordered a recovery (recover.c)
 *   node.json       the node's identity (identity.c)
 *   raft/           the log
 *   resync          a marker: the node must fetch a copy of the replica before it runs raft (resync.c)
 *   META_DIVERGED   a marker: the replica does not match the cluster's log (history.c)
 *   LEFT_FILE and ASIDE_FILE
 *                   the former node.json and replica of a node that has *left*, to join again with an empty
 *                   folder, and has no copy yet (history.c). The recovery moves both back. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"

bool new_log_is_needed(const struct cluster_options *o)
{
    if (history_has_left(o))
        return true;
    if (!folder_has(o, "node.json") || folder_replica_is_blank(o, META_FILE))
        return false; /* There is nothing to start a log from. */
    return !folder_has(o, "raft") || folder_has(o, "resync") || folder_has(o, META_DIVERGED);
}

static void old_log_remove(struct cluster *c)
{
    char path[4096];

    history_drop_log(c);
    folder_path(c->options, "raft", path);
    if (rmdir(path) != 0 && errno != ENOENT && errno != ENOTEMPTY && errno != EBUSY)
        log_fatal("cluster", "cannot remove '%s': %s", path, strerror(errno));
    folder_sync(c->options);
}

/* Removes the log's folder first, so that the next start repeats all steps after a crash. */
void new_log_if_asked(struct cluster *c)
{
    const struct cluster_options *o = c->options;

    if (c->alone || !folder_has(o, "recover") || !new_log_is_needed(o))
        return;
    old_log_remove(c);
    if (history_has_left(o)) {
        folder_move_replica(o, ASIDE_FILE, META_FILE);
        folder_rename(o, LEFT_FILE, "node.json");
    }
    meta_begin_history(o->data_dir);
    folder_drop(o, "resync");
    folder_drop(o, META_DIVERGED);
    c->diverged = c->log_is_damaged = false;
    identity_load(c);
    c->recoveries++;   /* once more than recover.c, because this node may have missed a recovery */
    identity_found(c); /* lets raft bootstrap the new log */
    log_warn("cluster",
             "starting a new log from this node's replica; any changes missing from the replica are lost");
}
