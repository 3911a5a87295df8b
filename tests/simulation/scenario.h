/* SPDX-License-Identifier: Apache-2.0 */
/* scenario.h: what happens to the nodes of one seed. */
#ifndef SCENARIO_H
#define SCENARIO_H

#include "tests/simulation/sim.h"

struct scenario {
    bool groups;          /* also two data groups (groups.c) */
    bool remote;          /* The last one or two nodes are remote members. */
    bool bad_disks;       /* the seed damages files, instead of changing members, disks and versions */
    bool timeouts_differ; /* each start of a node chooses election_ms and lease_ms anew */
    bool keeps_replicas;  /* no voter has a reason to give up its replica now (recovery.c) */
    /* Planted defects, to see that the simulation finds them. */
    unsigned disabled_rules; /* of cluster/guard/guard.h */
    bool without_fence;      /* data groups take writes in any state */
};
extern struct scenario scenario;

/* Simulates the seed in the empty folder `dir`. Returns true if no promise was broken; else prints what
 * was. Once in a process. */
bool scenario_run(uint64_t seed, const char *dir);

/* A node has become the leader. */
void scenario_elected(struct machine *m);

struct machine *scenario_any(void); /* one that is wanted as a member */

/* Runs until all members serve and have the whole log. False: the seed has failed. */
bool scenario_awaits_health(const char *occasion);

/* operator.c */
struct machine *operator_leader(void); /* or NULL */
void operator_begins(void);
void operator_leaves(void);    /* Nobody starts stopped nodes any more. */
bool operator_satisfied(void); /* the members are those that are wanted */
bool operator_all_have_all(void);
bool operator_copies_are_confirmed(void);
bool operator_sees_dispute(void);
bool operator_ends_dispute(void); /* false: there is none that needs the operator */
void operator_sends(struct machine *m, const char *op, int id); /* one command, through `m` */
void operator_hands_over(void);
void operator_resizes(void);
void operator_removes_by_mistake(void);
void operator_replaces_a_disk(void);
void operator_upgrades(struct machine *m); /* when it starts next */
void operator_holds(bool hold);
void operator_goes_back(struct machine *m); /* if a hold allows it */
bool operator_finishes_upgrade(void);
void check_hold(const struct machine *m);
int meta_schema_newest(void); /* of this build; nodes may have older versions */

/* bad_disk.c */
void bad_disk_strikes(void);
void bad_disk_changes_rows(struct machine *m); /* while it does not run */
void bad_disk_fails_reads(uint64_t most_us);   /* on any set of machines */

/* disasters.c */
void disasters_strike(void);

/* The checks of the next three files need a healthy cluster without other clients. */

/* handovers.c */
void handovers_overlap(void); /* a fault */
void handovers_check(void);

/* timeouts.c */
void timeouts_check(void);
void timeouts_reset(void); /* restarts one node after the other with the default values */

/* recovery.c */
void recovery_check(void);
void recovery_check_turn(const struct machine *m);

/* groups.c */
struct txn;
enum err groups_check_conditions(struct txn *t, const json_t *args, struct why *why);
void groups_keep_moving(void *arg);
struct machine *groups_route(int *ret_epoch); /* a node that has the repository; NULL: 503 */
uint64_t groups_delay(void);                  /* of a request from one group to another */
void groups_fence(json_t *args, int epoch);   /* setting.put then ends with CONFLICT after a move */
bool groups_may_read(struct machine *m, int epoch);

#endif
