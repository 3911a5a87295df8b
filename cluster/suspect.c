/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a replica that has failed until its replacement has arrived. The files wait in the folder "suspect",
 * and the node runs without raft on a blank replica. It leaves that state in one of two ways:
 *
 *   the suspect passes an inspection → the error has passed, and the node starts over on its own replica
 *   a copy arrives (resync.c)        → the suspect becomes ASIDE_FILE
 *
 * The node prefers its own replica, because that is one more witness (witness.c). Only an operator's recovery
 * brings an outvoted replica back. Files move only at a start, and a crash may interrupt each move.
 *
 * Each change of state is therefore a marker file and a restart. suspect_begin reads the markers:
 *
 *   FAILED_MARKER     move the replica into the folder
 *   OUTVOTED_MARKER   the reason was not an error, but rows that differ from the majority's (compare.c)
 *   "resync"          a copy is wanted. Once this marker is gone, the copy has arrived.
 *   PASSED_MARKER     move the suspect back */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/scrub.h"

#define SUSPECT_FOLDER "suspect"
#define SUSPECT_FILE SUSPECT_FOLDER "/" META_FILE
#define FAILED_MARKER "damaged-replica"
#define OUTVOTED_MARKER "outvoted-replica"
#define PASSED_MARKER "readable-replica"
#define RETURNS_FILE "replica-returns" /* how often the node has gone back to this replica */

#define FORGET_RETURNS_US (24ULL * 3600 * 1000 * 1000)
enum {
    /* The preferred way, inspection or copy, runs for this long before the other begins. */
    HEAD_START_US = 5000000,
    PAUSE_MIN_US = 1000000,
    PAUSE_IN_INSPECTIONS = 10,
    RETURNS_UNTIL_DISTRUST = 3, /* inspections miss some damage, such as a lost column */
};

/* --- giving up the replica --- */

void suspect_on_failure(const char *dir)
{
    const struct cluster_options o = { .data_dir = dir };

    if (folder_has(&o, SUSPECT_FILE))
        log_fatal("cluster",
                  "cannot read files in '%s', including newly created ones; repair the volume and restart "
                  "this node. The "
                  "replica has not been deleted, and will be checked again at startup",
                  dir);
    folder_must_mark(&o, FAILED_MARKER);
    node_restart("to check the replica, or to fetch a new one from another node");
}

void suspect_outvoted(struct cluster *c)
{
    folder_must_mark(c->options, OUTVOTED_MARKER);
    suspect_on_failure(c->options->data_dir);
}

/* --- at the start --- */

void suspect_note_snapshot(const struct cluster_options *o, uint64_t index)
{
    if (folder_number(o, SNAPSHOT_INDEX_FILE) != index)
        folder_write_number(o, SNAPSHOT_INDEX_FILE, index);
}

static uint64_t previous_copy_index(const struct cluster *c)
{
    return c->copied.index ? c->copied.index : 1;
}

/* Returns the lowest index that a new copy must have. This node's log can bring a copy up to date only if it
 * is as new as the node's previous copy and its last snapshot. An older one would replace the suspect, which
 * may be the last replica with the entries between them. */
static uint64_t oldest_useful_index(const struct cluster *c)
{
    uint64_t copied = previous_copy_index(c), snapshot = folder_number(c->options, SNAPSHOT_INDEX_FILE);

    return snapshot > copied ? snapshot : copied;
}

/* Release 0.4.0 renamed a replica to ASIDE_FILE before it had a copy. */
static bool was_set_aside_early(const struct cluster_options *o)
{
    return folder_has(o, "resync") && !folder_has(o, SUSPECT_FILE) && folder_replica_is_blank(o, META_FILE) &&
           folder_has(o, ASIDE_FILE);
}

static void suspect_move_in(struct cluster *c, const char *name)
{
    char path[4096];

    folder_path(c->options, SUSPECT_FOLDER, path);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        log_fatal("cluster", "cannot create '%s': %s", path, strerror(errno));
    if (!folder_has(c->options, SUSPECT_FILE))
        folder_move_replica(c->options, name, SUSPECT_FILE);
}

static void suspect_move_out(struct cluster *c, const char *name)
{
    char path[4096];

    folder_move_replica(c->options, SUSPECT_FILE, name);
    folder_path(c->options, SUSPECT_FOLDER, path);
    (void)rmdir(path); /* harmless if it fails: only the replica in it marks a suspect */
}

static void failed_replica_remove(struct cluster *c)
{
    if (identity_load(c) && !resync_marked(c)) {
        suspect_move_in(c, META_FILE);
        resync_mark(c, oldest_useful_index(c));
    } else if (folder_replica_is_blank(c->options, META_FILE)) {
        folder_drop_replica(c->options, META_FILE);
    } else { /* the node has no log that could bring this replica up to date */
        folder_move_replica(c->options, META_FILE, ASIDE_FILE);
    }
    folder_drop(c->options, FAILED_MARKER);
    folder_sync(c->options);
}

/* Begins to wait, on a blank replica, for an inspection or a copy. */
static void wait_begin(struct cluster *c)
{
    struct suspect *s = &c->suspect;

    folder_drop_replica(c->options, META_FILE);
    s->is_kept = true;
    s->is_outvoted = folder_has(c->options, OUTVOTED_MARKER);
    s->copy_is_allowed = s->is_outvoted || s->returns >= RETURNS_UNTIL_DISTRUST;
    if (s->copy_is_allowed)
        s->inspect_at_us = clock_mono_us() + HEAD_START_US;
    log_warn("cluster",
             "this node's replica may be damaged. It stays in '%s/" SUSPECT_FOLDER
             "' until it passes an integrity check or another node provides a replacement",
             c->options->data_dir);
}

void suspect_begin(struct cluster *c)
{
    const struct cluster_options *o = c->options;

    if (was_set_aside_early(o) && identity_load(c) && folder_number(o, "resync") == previous_copy_index(c)) {
        folder_write_number(o, RETURNS_FILE, RETURNS_UNTIL_DISTRUST); /* it may have been outvoted */
        suspect_move_in(c, ASIDE_FILE);
    }
    if (folder_has(o, FAILED_MARKER))
        failed_replica_remove(c);
    if (c->alone && folder_has(o, SUSPECT_FILE) && resync_marked(c)) /* no peer can send a copy */
        folder_must_mark(o, PASSED_MARKER);
    if (folder_has(o, PASSED_MARKER)) {
        suspect_move_out(c, META_FILE);
        folder_drop(o, "resync");
        folder_drop(o, PASSED_MARKER);
        folder_sync(o);
    } else if (folder_has(o, SUSPECT_FILE) && !resync_marked(c)) {
        folder_drop(o, RETURNS_FILE);
        suspect_move_out(c, ASIDE_FILE);
    }
    c->suspect.returns = folder_number(o, RETURNS_FILE);
    if (folder_has(o, SUSPECT_FILE))
        wait_begin(c);
    else
        folder_drop(o, OUTVOTED_MARKER);
}

/* --- trying it again --- */

static bool inspection_goes_on(void *canceled)
{
    return !atomic_load((atomic_bool *)canceled);
}

static enum err suspect_inspect(const struct cluster_options *o, atomic_bool *canceled, struct why *why)
{
    char dir[4096];

    folder_path(o, SUSPECT_FOLDER, dir);
    return meta_inspect_replica(dir, inspection_goes_on, canceled, why);
}

enum err suspect_check_for_recovery(const struct cluster_options *o, struct why *why)
{
    atomic_bool canceled = false;

    if (folder_has(o, SUSPECT_FILE))
        return suspect_inspect(o, &canceled, why);
    if (was_set_aside_early(o)) /* the next start inspects it */
        return OK;
    return fail(why, ERR_CONFLICT,
                "the replica in '%s' is incomplete, because this node was fetching a new copy", o->data_dir);
}

static void inspection_run(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, inspection.work);

    c->inspection.err = suspect_inspect(c->options, &c->inspection.canceled, &c->inspection.why);
}

static void inspection_done(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, inspection.work);
    struct suspect *s = &c->suspect;
    uint64_t now = clock_mono_us();

    c->inspection.runs = false;
    if (c->stopping)
        return;
    if (c->inspection.err == OK) {
        folder_write_number(c->options, RETURNS_FILE, s->returns + 1);
        folder_must_mark(c->options, PASSED_MARKER);
        node_restart("with this node's own replica, which passed the integrity check");
    }
    recover_cancel(c, c->inspection.why.text);
    s->inspect_at_us = now + PAUSE_MIN_US + PAUSE_IN_INSPECTIONS * (now - c->inspection.began_us);
    s->has_failed_again = true;
}

void suspect_step(struct cluster *c)
{
    struct suspect *s = &c->suspect;
    uint64_t now = clock_mono_us();

    if (c->running && s->returns && now - c->started_us > FORGET_RETURNS_US) {
        folder_drop(c->options, RETURNS_FILE);
        s->returns = 0;
    }
    if (s->has_failed_again && now - c->started_us > HEAD_START_US)
        s->copy_is_allowed = true;
    if (!s->is_kept || c->stopping || c->inspection.runs || resync_receives(c) || now < s->inspect_at_us)
        return;
    if (!s->is_outvoted || folder_has(c->options, "recover"))
        inspection_submit(c, inspection_run, inspection_done);
}
