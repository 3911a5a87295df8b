/* SPDX-License-Identifier: Apache-2.0 */
/* The rows that steer an upgrade (ADR 0020).
 * What: the operator's decision, and the changes of many rows that migrations have ordered.
 * Not:  when a migration runs (cluster/upgrade.c).
 * Ops:  rewrite.step: changes the next rows of the oldest rewrite, if there is one. */
#ifndef PANTERA_META_UPGRADE_H
#define PANTERA_META_UPGRADE_H

#include "pantera/meta.h"

#define REWRITE_OP "rewrite.step"

/* The value of this setting is {"hold": true} or {"finalized": SCHEMA}. */
#define UPGRADE_SETTING "upgrade"

struct upgrade_decision {
    bool hold;
    int finalized; /* up to this schema, the holds of single nodes do not count */
    bool in_use;   /* false: the cluster is new, so there is no older version to go back to */
};
struct upgrade_decision meta_upgrade_decision(struct meta_reader *r);

struct rewrite {
    const char *name, *subject;
    int64_t visited; /* rows of the table `subject` */
};
/* The oldest unfinished rewrite. NOT_FOUND. */
enum err rewrite_oldest(struct meta_reader *r, struct arena *a, struct rewrite *ret);
/* Counts the rows that it visits in all. This reads a whole index: not on a loop. */
int64_t rewrite_total(struct meta_reader *r, const struct rewrite *rewrite);

/* When the registry was upgraded from 0.8.0 or earlier, or 0 if it began later. */
int64_t meta_upgraded_ms(struct meta_reader *r);
/* True if this registry was first used with 0.8.0 or earlier, which listened on all addresses by default. */
bool meta_predates_loopback_default(struct meta_reader *r);

#endif
