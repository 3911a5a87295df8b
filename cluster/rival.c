/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what a node does when it meets a rival: a member that was recovered or restored without it, and so
 * has a higher number of recoveries (recover.c). Usually this node was lost, and gives way. But an operator
 * may have recovered the rival behind a broken link, and a working majority never discards its data.
 *
 *     MET ──is part of a working majority──→ REJECTED, until the rival returns without that number
 *      └───is not, and was not recently───→ gives way (history.c)
 *
 * The decision takes some seconds, so that an election or a restart cannot tip it. A node that has not seen
 * a majority recently does not vote meanwhile, or lost nodes that return together would form one. A
 * rejection is a file, because the majority's data must outlast its later outages too. The rival's
 * connections are closed in both states, and each of its new attempts moves the decision on. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/meta/backup.h"

enum {
    BACKLOG_US = 1000000,  /* After a pause, old PINGs may still be waiting to be read. */
    GONE_US = 3000000,     /* A rival dials again several times a second. */
    DECISION_US = 4000000, /* A leader needs less time to reach a member that has just started. */
    RECENT_US = 30000000,
};

static uint64_t with_elections(const struct cluster *c, uint64_t us)
{
    return us + 2 * at_most_us(c->options->election_ms);
}

static bool had_majority_recently(const struct cluster *c)
{
    return c->rivalry.majority_us && clock_mono_us() < c->rivalry.majority_us + with_elections(c, RECENT_US);
}

static bool is_deciding(const struct cluster *c)
{
    return c->rivalry.last_met_us && clock_mono_us() < c->rivalry.last_met_us + GONE_US;
}

bool rival_suspends_voting(const struct cluster *c)
{
    return is_deciding(c) && !had_majority_recently(c);
}

/* --- the file of a rejection --- */

static void rejection_name(int id, char ret[32])
{
    snprintf(ret, 32, "rejected-node-%d", id);
}

static bool is_rejected(const struct cluster *c, int id)
{
    char name[32];

    rejection_name(id, name);
    return folder_has(c->options, name);
}

/* A member with an empty folder can join the rival, and must not get what the rival was refused. */
static bool any_member_is_rejected(struct cluster *c)
{
    for (const struct peer *p = c->peers; c->running && p < c->peers + MOST_MEMBERS; p++)
        if (p->id && node_is_member(c, p->id, NULL) && is_rejected(c, p->id))
            return true;
    return false;
}

static void rejection_write(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, rivalry.work);
    struct rivalry *r = &c->rivalry;
    char name[32];

    rejection_name(r->writing_id, name);
    r->error = 0;
    if (!r->rejects)
        folder_drop(c->options, name);
    else if (!folder_mark(c->options, name))
        r->error = errno;
}

static void rejection_written(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, rivalry.work);
    char text[COMPLAINT_BYTES];

    if (c->rivalry.error) {
        snprintf(text, sizeof text, "cannot record in the data folder that node %d is rejected: %s",
                 c->rivalry.writing_id, strerror(c->rivalry.error));
        complain(c, LOG_WARN, text);
    }
    c->rivalry.writing_id = 0;
}

/* If this fails or must wait, the peer's next HELLO repeats it. */
static void rejection_store(struct cluster *c, int id, bool rejects)
{
    struct rivalry *r = &c->rivalry;

    if (r->writing_id || c->stopping)
        return;
    r->writing_id = id;
    r->rejects = rejects;
    work_submit(&r->work, &c->loop, rejection_write, rejection_written);
}

/* --- the decision --- */

/* Logs the reason, and returns false. rival_reject also records the rejection in a file. */
static bool rival_refuse(struct cluster *c, struct peer *p)
{
    return refuse_peer(c, p, LOG_ERROR,
                       "node %d was recovered, but a majority of the members is running without it, so there "
                       "are now two clusters with different data. Revocations and blocks on one side do not "
                       "apply on the other. Decide which side to keep: see \"Two clusters after a recovery\" "
                       "in docs/operate/recovery.md",
                       p->id);
}

static bool rival_reject(struct cluster *c, struct peer *p)
{
    rejection_store(c, p->id, true);
    return rival_refuse(c, p);
}

/* The other members may have elected a leader while the restoring one restarted. They have nothing to lose,
 * because only an unused cluster accepts a restore. */
static bool is_our_restore(struct cluster *c, const struct hello *h)
{
    struct why why;

    return h->is_restored && !c->replica.is_below_floor && meta_unused(c->reader, &why) == OK;
}

/* Returns true if the peer's HELLO may be accepted, and false if its connection must close. history_diverged
 * does not return. */
bool rival_check(struct cluster *c, struct peer *p, const struct hello *h)
{
    struct rivalry *r = &c->rivalry;
    uint64_t now = clock_mono_us();
    bool was_rejected = is_rejected(c, p->id);

    if (h->recoveries <= c->recoveries) { /* The peer is no rival. */
        if (was_rejected)
            rejection_store(c, p->id, false);
        return true;
    }
    if (was_rejected)
        return rival_refuse(c, p);
    if (any_member_is_rejected(c))
        return rival_reject(c, p);
    if (!c->running || c->diverged || !node_is_member(c, p->id, NULL))
        return true;
    if (!is_deciding(c))
        r->first_met_us = now;
    r->last_met_us = now;
    bool is_lost = !had_majority_recently(c) && now >= r->first_met_us + with_elections(c, DECISION_US);
    if (is_lost || is_our_restore(c, h))
        history_diverged(c, "this node was left out when the cluster was recovered");
    if (r->majority_us < r->first_met_us + BACKLOG_US)
        return false; /* still undecided: no sign of a majority since the rival appeared */
    return rival_reject(c, p);
}
