/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which parts of a package are deleted, such as the manifests and layers of a deleted image. The
 * retention job, its preview and the collector share this plan.
 *
 * These parts are candidates:
 *   - the released ones: an image whose tag or manifest this run or request has deleted, with its own parts
 *     and companions. Retention keeps the whole image while clients pull any of its manifests.
 *   - the rest of an interrupted deletion, which the mark of a missing manifest tells (RETENTION_MARKS).
 *   - after a day of rest, those that a rule matches, and all hidden ones, which nobody can pull by name.
 * A candidate is deleted unless a workload needs it, or a remaining part or version refers to it. A
 * companion, such as a signature, is kept or deleted together with its subject. A referrer whose subject is
 * stored elsewhere is kept.
 * Threads: a job's, because reading waits for the stores. */
#ifndef JOBS_RETENTION_PARTS_PLAN_H
#define JOBS_RETENTION_PARTS_PLAN_H

#include "src/jobs/retention/verdict.h"

struct node_list {
    struct part_node **list;
    unsigned count;
};

enum part_set {
    PART_RELEASED = 1 << 0, /* it belonged to something that was deleted */
    PART_NEEDED = 1 << 1,   /* it stays */
    PART_HELD = 1 << 2,     /* it stays for the sake of something that is not released */
    PART_ORDERED = 1 << 3,
};

struct part_node { /* a part or a version */
    struct retention_part part;
    struct node_list needs, users, companions;
    struct node_list own; /* the needs that go with it: not its subject, or parts that it only mentions */
    struct part_node *subject; /* of a companion; or NULL */
    bool lacks_subject;        /* it names a subject that the package does not have */
    const char *list;          /* a hidden file that goes with it; or NULL */
    bool is_gone;              /* it is deleted, and at most its mark is left */
    const char *deleted_with;  /* the path of the deleted manifest that it belonged to; or NULL */
    bool is_marked, is_claimed;
    int64_t marked_ms;
    bool is_own_mark; /* this run or request has written it, and nobody has pushed the part since */
    bool is_owned;    /* it is in the `own` list of a node that is not gone */
    bool is_candidate, is_spared;
    const char *need; /* judge_need, if the part would be deleted otherwise */
    unsigned sets;
};

struct parts_plan { /* everything is the arena's */
    struct judge *judge;
    struct arena *arena;
    const char *package;
    struct part_node *nodes; /* by path */
    unsigned count;
    unsigned listed_count;     /* also if the plan is empty */
    struct part_node **doomed; /* each one before the parts that it needs, and before its companions */
    unsigned doomed_count;
};

/* --- parts_plan.c --- */
/* `going`: verdicts that are not carried out yet, or NULL. The plan is empty if the format has no parts, and
 * after an error, which means that a part could not be read. */
enum err parts_plan_make(struct parts_plan *plan, struct judge *j, struct arena *a, const char *package,
                         const struct verdicts *going, struct why *why);
/* Decides again, because somebody has just changed or used this part. */
void parts_plan_spare(struct parts_plan *plan, struct part_node *node);
bool parts_plan_deletes(const struct parts_plan *plan, const char *path);
/* True if the node has a mark, and its deletion has ended. */
bool part_mark_is_spent(const struct parts_plan *plan, const struct part_node *node);
/* Calls `each` for the doomed parts that `path` leads to and that no earlier call has claimed. */
void parts_plan_claim(struct parts_plan *plan, const char *path,
                      void (*each)(const struct retention_part *part, void *arg), void *arg);

/* --- parts_graph.c --- */
/* Makes the nodes, from the rows. The versions in `going` (or NULL) count as just deleted. */
void parts_graph_list(struct parts_plan *plan, const struct verdicts *going);
enum err parts_graph_link(struct parts_plan *plan, struct why *why); /* reads the parts that name others */
struct part_node *parts_graph_find(const struct parts_plan *plan, const char *path); /* or NULL */
void node_list_add(struct arena *a, struct node_list *nodes, struct part_node *node);
bool node_list_has_present(const struct node_list *nodes); /* one that is not gone */

#endif
