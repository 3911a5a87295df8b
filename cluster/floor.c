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
                    "Upgrade to that release first, or unset PANTERA_NODE_UPGRADE_HOLD to upgrade without "
                    "a rollback",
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

void floor_step(struct cluster *c)
{
    struct floor *f = &c->floor;

    if (!c->replica.is_below_floor || c->replica.schema < SCHEMA_FLOOR || c->stopping)
        return;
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
