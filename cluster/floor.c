/* SPDX-License-Identifier: Apache-2.0 */
/* What a node does about releases before the previous one (ADR 0020).
 *
 * A replica is *below the floor* until it has the previous release's schema, and all rewrites up to that
 * schema are finished. The rest of the program assumes both. So meanwhile a node takes no lease, and the
 * leader writes nothing but migrations (upgrade.c) and the steps of rewrites. */
#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/meta/upgrade.h"

enum { RETRY_US = 1000000, REPORT_EVERY_US = 10000000 };

/* A hold promises that the older program can still open the data, which the first migration would end. */
enum err floor_start_check(struct cluster *c, struct why *why)
{
    const char *previous = release_for_schema(SCHEMA_FLOOR), *own = release_for_schema(c->replica.schema);

    if (c->replica.schema >= SCHEMA_FLOOR)
        return OK;
    struct upgrade_decision decision = meta_upgrade_decision(c->reader);
    if (decision.hold)
        return fail(why, ERR_CONFLICT,
                    "this data is on hold at version %s, but " PANTERA_VERSION
                    " can only hold an upgrade from "
                    "%s. Start the program that ran before, and run `pantera cluster upgrade finalize`",
                    own, previous);
    if (c->options->upgrade_hold && decision.in_use)
        return fail(why, ERR_CONFLICT,
                    "this data has version %s, but " PANTERA_VERSION " can only hold an upgrade from %s. "
                    "Run that release on all nodes first, and then `pantera cluster upgrade finalize`. "
                    "Or stop all nodes, and unset PANTERA_NODE_UPGRADE_HOLD to upgrade without a rollback",
                    own, previous);
    return OK;
}

bool floor_peer_check(struct cluster *c, struct peer *p, const struct hello *h)
{
    const char *previous = release_for_schema(SCHEMA_FLOOR);

    if (h->schema_known >= SCHEMA_FLOOR)
        return true;
    return refuse_peer(
        c, p, LOG_ERROR,
        "node %d runs %s, but a rolling upgrade to " PANTERA_VERSION " must start from %s. "
        "Either upgrade all nodes to %s first, or stop all nodes and start them with " PANTERA_VERSION,
        h->id, release_for_schema(h->schema_known), previous, previous);
}

/* --- beside nodes of the previous release, whose own upgrade is not finished --- */

static const struct peer *previous_release_voter(struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (peer_is_voter(c, p) && voter_answers(c, p->id) && p->hello.schema_known < meta_schema_known())
            return p;
    return NULL;
}

/* Such nodes can serve below the floor, but only if one of them leads. */
static void previous_release_yield_to(struct cluster *c, const struct peer *p)
{
    uint64_t now_us = clock_mono_us();

    if (now_us >= c->floor.report_at_us) {
        log_warn("cluster",
                 "this node cannot serve, because the cluster has not finished its upgrade to %s. Start the "
                 "node with that release again, and see `pantera cluster status` for what remains to be done",
                 release_for_schema(SCHEMA_FLOOR));
        c->floor.report_at_us = now_us + REPORT_EVERY_US;
    }
    if (c->leader && now_us >= c->floor.retry_at_us) {
        handover_begin(c, p->id);
        c->floor.retry_at_us = now_us + RETRY_US;
    }
}

/* --- finishing the rewrites --- */

static void on_rewritten(struct proposal *p)
{
    struct cluster *c = container_of(p, struct cluster, floor.step);

    json_decref(p->result);
    c->floor.is_proposing = false;
    if (p->err == OK || p->err == ERR_NOT_LEADER)
        return;
    c->floor.retry_at_us = clock_mono_us() + RETRY_US;
    complain(c, LOG_ERROR, why_text(&p->why, p->err));
}

static void progress_report(struct cluster *c)
{
    struct rewrite rewrite;
    struct arena a;

    arena_init(&a);
    if (rewrite_oldest(c->reader, &a, &rewrite) == OK)
        log_info("cluster", "upgrading the data before serving it: %s, %lld rows so far", rewrite.name,
                 (long long)rewrite.visited);
    arena_release(&a);
    c->floor.report_at_us = clock_mono_us() + REPORT_EVERY_US;
}

static void rewrites_step(struct cluster *c)
{
    struct floor *f = &c->floor;

    if (clock_mono_us() >= f->report_at_us)
        progress_report(c);
    if (!c->leader || f->is_proposing || clock_mono_us() < f->retry_at_us)
        return;
    f->is_proposing = true;
    f->step = (struct proposal){
        .op = REWRITE_OP, .args = json_object(), .home = &c->loop, .on_done = on_rewritten
    };
    cluster_propose(c, &f->step);
}

void floor_step(struct cluster *c)
{
    if (!c->replica.is_below_floor || c->replica.schema == 0 || c->stopping)
        return;
    const struct peer *older = previous_release_voter(c);
    if (older)
        previous_release_yield_to(c, older);
    else if (c->replica.schema == SCHEMA_FLOOR)
        rewrites_step(c);
}
