/* SPDX-License-Identifier: Apache-2.0 */
/* What a node does about damage in its own data folder.
 *
 *   a page cannot be read     → it starts over and suspects the replica (suspect.c); log and vote stay
 *   the log cannot be read    → it starts over without raft, and asks to join again. Its files stay until a
 *                               leader has taken its vote away, and without a leader it tries the log again
 *   an inspection finds flaws → it tells the leader, which knows whether a better replica exists
 *   the leader sends a verdict → it obeys */
#include <sys/stat.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/meta/scrub.h"

#define LOG_MARKER "damaged-log"

#define HOUR_US (3600ULL * 1000 * 1000)
/* Reading a larger replica right after the start would compete with clients for cold caches. */
enum { INSPECTED_AT_START_BYTES = 128 << 20 };
enum { RETRY_US = 15000000, FLAWED_PAUSE_IN_INSPECTIONS = 100 };

/* --- starting over --- */

static bool has_peers(const struct cluster *c)
{
    return !c->alone && c->options->peer_count > 1;
}

void damage_in_log(struct cluster *c, const char *reason)
{
    if (!has_peers(c) || folder_has(c->options, "founding"))
        log_fatal("cluster", "cannot read the log in '%s/raft': %s. %s", c->options->data_dir, reason,
                  meta_damage_advice());
    log_error("cluster", "cannot read the log in '%s/raft': %s", c->options->data_dir, reason);
    folder_must_mark(c->options, LOG_MARKER);
    node_restart("to fetch a copy of the database from another node");
}

void damage_retry_log(struct cluster *c)
{
    if (c->log_is_damaged && !c->stopping && !members_peer_leads(c) &&
        clock_mono_us() - c->started_us > RETRY_US)
        node_restart("to retry reading the log");
}

void damage_replica_is_lost(const struct cluster *c)
{
    log_fatal("cluster",
              "'%s/" META_FILE "' is missing, empty or outdated, and the log cannot rebuild it. %s",
              c->options->data_dir, meta_damage_advice());
}

/* libraft crashes on some damaged files, such as an open segment that ends within an entry. */
int damage_load_log(struct cluster *c)
{
    char marker[4096];

    folder_path(c->options, LOG_MARKER, marker);
    restart_on_crash(marker);
    int status = raft_start(&c->raft);
    restart_on_crash(NULL);
    return status;
}

static bool folder_stat(const struct cluster *c, const char *name, struct stat *ret)
{
    char path[4096];

    folder_path(c->options, name, path);
    return stat(path, ret) == 0;
}

void damage_begin(struct cluster *c)
{
    struct stat file;

    suspect_begin(c);
    witness_begin(c);
    c->log_is_damaged = folder_has(c->options, LOG_MARKER);
    folder_drop(c->options, LOG_MARKER);
    if (c->log_is_damaged && !has_peers(c))
        damage_in_log(c, "reading it has crashed the node");
    if (c->log_is_damaged)
        log_warn("cluster",
                 "this node's log is damaged; the node will rejoin once the other members have a leader");
    if (has_peers(c))
        meta_on_damage(suspect_on_failure);
    if (folder_stat(c, ASIDE_FILE, &file))
        c->set_aside_ms = (int64_t)file.st_ctime * 1000;
    atomic_store(&c->f_damaged, c->log_is_damaged || c->suspect.is_kept);
    if (!folder_stat(c, META_FILE, &file) || file.st_size > INSPECTED_AT_START_BYTES)
        c->inspection.due_us = clock_mono_us() + HOUR_US;
}

/* --- inspections --- */

static bool inspection_goes_on(void *arg)
{
    struct cluster *c = arg;

    return !atomic_load(&c->inspection.canceled) && disk_state(c->disk) == DISK_OK;
}

static void inspection_run(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, inspection.work);

    c->inspection.err = meta_inspect_replica(c->options->data_dir, inspection_goes_on, c, &c->inspection.why);
}

static void inspection_done(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, inspection.work);
    uint64_t now = clock_mono_us();
    bool was_flawed = c->health.inspection == INSPECTION_FLAWED;

    c->inspection.runs = false;
    if (c->inspection.err == OK) {
        c->health.inspection = INSPECTION_PASSED;
        c->inspection.due_us = now + 24 * HOUR_US;
    } else if (c->inspection.err == ERR_DIGEST_MISMATCH || was_flawed) {
        /* SQLite reports a read error as damage, and the error may pass. */
        c->health.inspection = INSPECTION_FLAWED;
        c->inspection.due_us = now + RETRY_US + FLAWED_PAUSE_IN_INSPECTIONS * (now - c->inspection.began_us);
        if (!was_flawed)
            log_error("cluster", "%s. %s", c->inspection.why.text, meta_damage_advice());
    } else {
        c->health.inspection = INSPECTION_UNFINISHED;
        c->inspection.due_us = clock_mono_us() + HOUR_US;
        log_info("cluster", "%s", c->inspection.why.text);
    }
}

void inspection_submit(struct cluster *c, void (*run)(struct work *), void (*done)(struct work *))
{
    c->inspection.runs = true;
    c->inspection.began_us = clock_mono_us();
    work_submit_to(WORK_UPKEEP, &c->inspection.work, &c->loop, run, done);
}

static void inspection_begin(struct cluster *c)
{
    if (c->stopping || c->inspection.runs)
        return;
    if (c->health.inspection != INSPECTION_FLAWED)
        c->health.inspection = INSPECTION_RUNS;
    inspection_submit(c, inspection_run, inspection_done);
}

void damage_step(struct cluster *c)
{
    if (clock_mono_us() >= c->inspection.due_us)
        inspection_begin(c);
}

/* --- verdicts --- */

/* Carries out the leader's verdict on this replica. The node may have been repaired since the leader sent
 * the verdict, so it checks that the verdict still applies. */
static void verdict_obey(struct cluster *c, unsigned verdict, uint64_t chain)
{
    struct meta_history own = c->replica.history;

    if (verdict == VERDICT_INSPECT) {
        inspection_begin(c);
    } else if (verdict == VERDICT_CONFIRMED) {
        witness_confirmed(c);
    } else if (verdict == VERDICT_OUTVOTED && !c->health.outvoted) {
        log_error("cluster", "this node's replica is corrupt; it will not serve requests until it has "
                             "fetched a new copy from another node");
        c->health.outvoted = true;
        atomic_store(&c->current_until_us, 0);
    } else if (verdict == VERDICT_FETCH_COPY && c->health.outvoted) {
        suspect_outvoted(c);
    } else if (verdict == VERDICT_FETCH_COPY) {
        link_greet_all(c); /* VERDICT_OUTVOTED was lost; a HELLO makes the leader judge again */
    } else if (verdict == VERDICT_REJOIN && !c->diverged && chain == own.chain) {
        history_diverged(c, "most members have applied different changes than this node");
    }
    health_tell(c);
}

void verdict_give(struct cluster *c, int id, enum verdict verdict)
{
    struct buf b;

    if (id == c->options->id) {
        verdict_obey(c, verdict, 0);
        return;
    }
    buf_init(&b, 64);
    buf_u64(&b, c->raft.current_term);
    buf_u8(&b, (uint8_t)verdict);
    buf_u64(&b, peer_find(c, id)->chain.chain);
    peer_send(c, id, FRAME_VERDICT, &b);
    buf_free(&b);
}

bool verdict_received(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t term = cursor_u64(&at);
    uint8_t verdict = cursor_u8(&at);
    uint64_t chain = cursor_u64(&at);

    if (at.bad)
        return false;
    if (node_follows(c, from, term))
        verdict_obey(c, verdict, chain);
    return true;
}
