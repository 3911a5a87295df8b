/* SPDX-License-Identifier: Apache-2.0 */
/* Measures this node's lag: the age of its oldest unapplied work. That work may be a write to the log, an
 * entry in the writer's backlog, or the writer's current job. Time spent waiting for other members does not
 * count, so the lag always points to the node that is sick.
 *
 *   lag of 1 s  behind:  campaigns late, is not chosen as a successor, and limits the entries that it takes
 *   lag of 8 s  stalled: while a majority can write, hands over the leadership and gets no lease
 *
 * A disk can also be slow without ever falling that far behind. So each node remembers how long its recent
 * entries took, and a leader that is slow for entry after entry hands over if a majority was much faster
 * for all of them. One lucky write proves nothing: if all disks are slow, an election only makes it worse. */
#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"

enum {
    BEHIND_US = 1000000,
    /* Shorter than the ten seconds after which a write times out, so that most writes that are queued behind
     * a stalled one still reach the next leader. */
    STALLED_US = 8000000,
    SLOW_ENTRY_US = 200000,
    SLOW_ENTRIES_MIN = 3,
    SLOW_FOR_US = 2000000,
    TIMES_AS_FAST = 3,
    CAMPAIGN_DELAY_ELECTIONS = 3, /* a healthy member campaigns within one more election timeout */
};
#define WAITING_BYTES_MAX MIB(32)

static uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* --- the lag --- */

uint64_t progress_lag_us(const struct cluster *c)
{
    return max_u64(guard_append_age_us(&c->guard), writer_work_age_us(c));
}

bool lag_is_behind(uint64_t lag_us)
{
    return lag_us >= BEHIND_US;
}

bool lag_is_stalled(uint64_t lag_us)
{
    return lag_us >= STALLED_US;
}

bool progress_is_stalled(const struct cluster *c)
{
    return lag_is_stalled(progress_lag_us(c));
}

/* --- slow entries --- */

/* Every member stores and applies each entry, so their times are comparable. The leader's time for running
 * the operations is left out, because the next leader would need just as long. */
void progress_entry_applied(struct cluster *c, uint64_t waited_us)
{
    struct progress *p = &c->progress;
    uint64_t entry_us = c->guard.last_append_us + waited_us;

    p->entry_us[p->entry_count++ % PROGRESS_RECENT_ENTRIES] = entry_us;
    if (entry_us < SLOW_ENTRY_US)
        p->slow_entries = 0;
    else if (p->slow_entries++ == 0)
        p->slow_since_us = clock_mono_us();
    p->is_slow = p->slow_entries >= SLOW_ENTRIES_MIN && clock_mono_us() - p->slow_since_us >= SLOW_FOR_US;
}

static uint64_t slowest_entry_us(const struct progress *p)
{
    uint64_t slowest_us = 0;

    for (unsigned i = 0; i < PROGRESS_RECENT_ENTRIES; i++)
        slowest_us = max_u64(slowest_us, p->entry_us[i]);
    return slowest_us;
}

/* The mean of the recent entries that belong to the present series of slow ones. */
static uint64_t mean_slow_entry_us(const struct progress *p)
{
    unsigned count = p->slow_entries < PROGRESS_RECENT_ENTRIES ? p->slow_entries : PROGRESS_RECENT_ENTRIES;
    uint64_t sum_us = 0;

    for (unsigned i = 1; i <= count; i++)
        sum_us += p->entry_us[(p->entry_count - i) % PROGRESS_RECENT_ENTRIES];
    return count ? sum_us / count : 0;
}

/* --- decisions --- */

/* A member that is slow itself does not count, because it might not even win its election in time. */
static bool is_much_faster(const struct progress_report *other, uint64_t own_us)
{
    uint64_t other_us = max_u64(other->lag_us, other->slowest_entry_us);

    return other_us < SLOW_ENTRY_US && TIMES_AS_FAST * other_us < own_us;
}

/* No node serves until a new leader has applied its first entry, so a new leader gets less time. */
bool progress_leader_is_stuck(const struct cluster *c, const struct progress_report *other)
{
    uint64_t lag_us = progress_lag_us(c);

    if (lag_is_stalled(lag_us))
        return true;
    return !guard_own_applied(&c->guard) && lag_is_behind(lag_us) && is_much_faster(other, lag_us);
}

bool progress_is_outpaced(const struct cluster *c, const struct progress_report *other)
{
    return c->progress.is_slow && is_much_faster(other, mean_slow_entry_us(&c->progress));
}

/* A member that is behind must still campaign in the end, because it may have the only complete log. If it
 * wins, it replicates that log and hands over. */
uint64_t progress_campaign_delay_us(const struct cluster *c)
{
    if (!c->progress.is_slow && !lag_is_behind(progress_lag_us(c)))
        return 0;
    return (uint64_t)CAMPAIGN_DELAY_ELECTIONS * c->options->election_ms * 1000;
}

/* libraft stores a new term synchronously. On a disk that does not answer, that would block the cluster
 * thread, and this node could neither time out its requests nor report its condition. */
bool progress_log_is_blocked(const struct cluster *c)
{
    return lag_is_behind(guard_append_age_us(&c->guard));
}

bool progress_is_superseded(const struct cluster *c)
{
    return c->progress.ignored_term > c->raft.current_term && progress_log_is_blocked(c);
}

bool progress_takes_entries(const struct cluster *c)
{
    size_t waiting_bytes = c->guard.appending_bytes + c->writer.backlog_bytes;

    return waiting_bytes < WAITING_BYTES_MAX || !lag_is_behind(progress_lag_us(c));
}

/* --- reports --- */

void progress_report_write(const struct cluster *c, struct buf *b)
{
    uint64_t lag_us = progress_lag_us(c);

    buf_u8(b, lag_is_stalled(lag_us)); /* unused, but 0.8.0 expects it */
    buf_u64(b, lag_us);
    buf_u64(b, slowest_entry_us(&c->progress));
}

struct progress_report progress_report_read(struct cursor *at)
{
    struct progress_report report = { 0 };

    cursor_u8(at);
    report.lag_us = cursor_u64(at);
    report.slowest_entry_us = cursor_u64(at);
    return report;
}

/* A stalled disk causes no lag while it has nothing to write. If the leader is stuck before it has proposed
 * an entry, members with the same fault would look like good successors. An empty entry exposes them. */
static void member_disks_test(struct cluster *c, uint64_t lag_us)
{
    uint64_t now_us = clock_mono_us();

    if (!c->leader || c->alone || lag_us < STALLED_US / 2 || now_us < c->progress.test_at_us)
        return;
    c->progress.test_at_us = now_us + BEHIND_US;
    guard_append_empty(&c->guard);
}

void progress_step(struct cluster *c)
{
    uint64_t lag_us = progress_lag_us(c);
    bool is_stalled = lag_is_stalled(lag_us);

    if (is_stalled && !c->health.is_stalled)
        log_warn("cluster",
                 "writes on this node have been stalled for %llu s. Check the disk that holds '%s'",
                 (unsigned long long)lag_us / 1000000, c->options->data_dir);
    else if (!is_stalled && c->health.is_stalled)
        log_info("cluster", "writes on this node are no longer stalled");
    c->health.is_stalled = is_stalled;
    atomic_store(&c->f_lag_us, lag_us);
    member_disks_test(c, lag_us);
}
