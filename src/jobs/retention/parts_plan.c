/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which parts of a package, such as manifests and layers, are deleted, and in which order
 * (parts_plan.h). */
#include "src/jobs/retention/parts_plan.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"

enum { JUST_MARKED_MS = 10 * 60 * 1000 };

/* Before 0.6.0, pushes did not claim their parts, so only a day of rest showed that no push needs a part. */
static bool parts_have_claims(const struct judge *j)
{
    return meta_reader_schema(j->job->worker.reader) >= V0_6;
}

/* --- packages in which nothing goes --- */

/* Reading all manifests each day would cost a request to the store for each. The plan depends only on the
 * rows, so the process remembers a hash of the rows that gave an empty plan. Two packages that share a slot
 * are just read again. */
enum { IDLE_SLOTS = 1 << 18 };
static _Atomic uint64_t idle_packages[IDLE_SLOTS];

static uint64_t rows_hash(const struct parts_plan *plan)
{
    struct sha256_state state;
    unsigned char digest[32];
    uint64_t hash;

    sha256_begin(&state);
    sha256_more(&state, &(bool){ parts_have_claims(plan->judge) }, sizeof(bool));
    for (unsigned i = 0; i < plan->count; i++) {
        const struct part_node *node = &plan->nodes[i];
        const int64_t facts[] = { node->part.rested,    node->part.rule != NULL,  node->is_marked,
                                  node->is_gone,        node->is_newer_than_mark, node->is_candidate,
                                  node->is_just_marked, node->part.is_in_use,     node->part.is_kept_build };
        sha256_more(&state, node->part.path, strlen(node->part.path) + 1);
        sha256_more(&state, node->part.sha256, sizeof node->part.sha256);
        sha256_more(&state, facts, sizeof facts);
    }
    sha256_end(&state, digest);
    memcpy(&hash, digest, sizeof hash);
    return hash;
}

/* --- sets --- */

static bool is_in(const struct part_node *node, enum part_set set)
{
    return (node->sets & set) != 0;
}

static bool is_release(enum part_set set)
{
    return set == PART_RELEASED || set == PART_JUST_RELEASED;
}

/* Only a release passes through a part that is gone. It stops at a kept build, whose mark therefore stays
 * until newer builds have displaced it. */
static void set_add(struct arena *a, struct node_list *pending, struct part_node *node, enum part_set set)
{
    bool is_excluded = is_release(set) ? node->part.is_kept_build : node->is_gone;

    if (is_excluded || is_in(node, set))
        return;
    node->sets |= set;
    node_list_add(a, pending, node);
}

/* A deletion does not release what was pushed after it. */
static void set_add_parts(struct arena *a, struct node_list *pending, const struct part_node *node,
                          const struct node_list *parts, enum part_set set)
{
    for (unsigned i = 0; i < parts->count; i++)
        if (!node->is_gone || parts->list[i]->part.changed_ms <= node->marked_ms)
            set_add(a, pending, parts->list[i], set);
}

/* Fills the set with its roots, all that they need, and their companions. A release takes only own parts. */
static void set_fill(struct parts_plan *plan, enum part_set set,
                     bool (*is_root)(const struct part_node *node))
{
    struct node_list pending = { 0 };
    struct arena a;

    arena_init(&a);
    for (unsigned i = 0; i < plan->count; i++)
        if (is_root(&plan->nodes[i]))
            set_add(&a, &pending, &plan->nodes[i], set);
    for (unsigned i = 0; i < pending.count; i++) {
        const struct part_node *node = pending.list[i];
        set_add_parts(&a, &pending, node, is_release(set) ? &node->own : &node->needs, set);
        set_add_parts(&a, &pending, node, &node->companions, set);
    }
    arena_release(&a);
}

static bool is_released(const struct part_node *node)
{
    return node->is_marked || node->part.is_matched_by_tag;
}

static bool is_just_marked(const struct part_node *node)
{
    return node->is_just_marked;
}

static bool must_stay(const struct part_node *node)
{
    bool may_sign_an_image_elsewhere =
        node->lacks_subject && !node->part.version && !is_in(node, PART_RELEASED);

    return !node->is_candidate || node->is_spared || node->need || may_sign_an_image_elsewhere;
}

static bool holds_parts(const struct part_node *node)
{
    return must_stay(node) && !is_in(node, PART_RELEASED);
}

static bool is_doomed(const struct part_node *node)
{
    return !node->is_gone && !is_in(node, PART_NEEDED);
}

/* --- the order --- */

struct order_frame {
    struct part_node *node;
    unsigned next_user;
};

static bool waits_for_order(const struct part_node *node)
{
    return node && is_doomed(node) && !is_in(node, PART_ORDERED);
}

/* The next part that must go before the frame's: its subject, or a user that is not its own companion. A
 * restored image gets only the companions back that were deleted after it. */
static struct part_node *predecessor_next(struct order_frame *frame)
{
    const struct part_node *node = frame->node;

    if (waits_for_order(node->subject))
        return node->subject;
    while (frame->next_user < node->users.count) {
        struct part_node *user = node->users.list[frame->next_user++];
        if (user->subject != node && waits_for_order(user))
            return user;
    }
    return NULL;
}

/* Appends the node after all its predecessors. A chain of parts can be too long for recursion. */
static void order_append(struct parts_plan *plan, struct order_frame *stack, struct part_node *node)
{
    unsigned depth = 0;

    for (node = waits_for_order(node) ? node : NULL; node || depth > 0;) {
        if (node) {
            node->sets |= PART_ORDERED;
            stack[depth++] = (struct order_frame){ .node = node };
        } else {
            plan->doomed[plan->doomed_count++] = stack[--depth].node;
        }
        node = depth > 0 ? predecessor_next(&stack[depth - 1]) : NULL;
    }
}

/* Companions follow their subject closely, because nothing leads to them once it is gone. */
static void order_find(struct parts_plan *plan)
{
    struct arena a;

    arena_init(&a);
    struct order_frame *stack = arena_alloc(&a, (plan->count + 1) * sizeof *stack);
    plan->doomed_count = 0;
    for (unsigned i = 0, followed = 0; i < plan->count; i++) {
        order_append(plan, stack, &plan->nodes[i]);
        for (; followed < plan->doomed_count; followed++)
            for (unsigned k = 0; k < plan->doomed[followed]->companions.count; k++)
                order_append(plan, stack, plan->doomed[followed]->companions.list[k]);
    }
    arena_release(&a);
}

static void decide(struct parts_plan *plan)
{
    for (unsigned i = 0; i < plan->count; i++)
        plan->nodes[i].sets &= PART_RELEASED | PART_JUST_RELEASED;
    set_fill(plan, PART_NEEDED, must_stay);
    set_fill(plan, PART_HELD, holds_parts);
    order_find(plan);
}

/* --- marks --- */

static bool is_named(const struct part_node *node)
{
    for (unsigned i = 0; i < node->users.count; i++) {
        const struct part_node *user = node->users.list[i];
        if (user->part.version && !user->is_gone && user->subject != node)
            return true;
    }
    return false;
}

/* A manifest that only an index holds stays released, so that it goes when a client deletes that index. */
static bool depends_on_mark(const struct part_node *node)
{
    if (node->is_gone)
        return false;
    return node->part.hidden ? !is_in(node, PART_HELD) : !is_named(node);
}

static bool any_depends_on_mark(const struct node_list *nodes)
{
    for (unsigned i = 0; i < nodes->count; i++)
        if (depends_on_mark(nodes->list[i]))
            return true;
    return false;
}

bool part_mark_is_spent(const struct part_node *node)
{
    if (!node->is_marked)
        return node->is_newer_than_mark;
    if (!node->is_gone)
        return !depends_on_mark(node);
    return !any_depends_on_mark(&node->own) && !node_list_has_present(&node->companions);
}

/* --- the plan --- */

/* The versions count as deleted and marked, as they will be when the job comes to their parts. */
static void going_apply(struct parts_plan *plan, const struct verdicts *going)
{
    for (unsigned i = 0; going && i < going->count; i++) {
        struct part_node *node =
            going->list[i].goes ? parts_graph_find(plan, going->list[i].facts.path) : NULL;
        if (node) {
            node->is_gone = node->is_marked = true;
            node->marked_ms = INT64_MAX;
        }
    }
}

/* A hidden part needs no rule. The plan finds out later whether anything names it. */
static bool is_unused_hidden(const struct judge *j, const struct retention_part *part)
{
    if (!part->hidden)
        return false;
    if (parts_have_claims(j))
        return (part->rested && j->deletes_orphans) || part->changed_ms < j->unnamed_before_ms;
    return part->rested && part->changed_ms < j->unnamed_before_ms;
}

/* Sets what the rows alone tell. Returns false if nothing in the package can be deleted. */
static bool candidates_find_by_rows(struct parts_plan *plan)
{
    const struct judge *j = plan->judge;
    int64_t just_marked_ms = j->follows_deletion ? clock_wall_ms() - JUST_MARKED_MS : INT64_MAX;
    bool has_any = false;

    for (unsigned i = 0; i < plan->count; i++) {
        struct part_node *node = &plan->nodes[i];
        node->is_candidate = node->part.rule || is_unused_hidden(j, &node->part);
        node->is_just_marked = node->is_marked && node->marked_ms >= just_marked_ms;
        has_any = has_any || node->is_candidate || node->is_marked || node->is_newer_than_mark;
    }
    return has_any;
}

static bool is_candidate_by_graph(const struct part_node *node, bool has_claims)
{
    const struct retention_part *part = &node->part;

    if (!is_in(node, PART_RELEASED))
        return part->rested && part->version && node->subject;
    if (!has_claims)
        return part->rested;
    return part->hidden || !part->is_in_use || is_in(node, PART_JUST_RELEASED);
}

static void candidates_find_by_graph(struct parts_plan *plan)
{
    bool has_claims = parts_have_claims(plan->judge);

    set_fill(plan, PART_RELEASED, is_released);
    set_fill(plan, PART_JUST_RELEASED, is_just_marked);
    for (unsigned i = 0; i < plan->count; i++)
        if (is_candidate_by_graph(&plan->nodes[i], has_claims))
            plan->nodes[i].is_candidate = true;
}

/* Through a group, a signature here also serves the copies of its subject in other repositories. */
static const char *need_of(struct parts_plan *plan, const struct part_node *node)
{
    const char *need = node->part.hidden ? NULL : judge_need(plan->judge, plan->arena, node->part.path);

    if (!need && node->subject && !node->subject->is_gone)
        return judge_need_anywhere(plan->judge, plan->arena, node->subject->part.path);
    return need;
}

/* Returns true if workloads keep a part that the plan would have deleted. */
static bool needed_parts_keep(struct parts_plan *plan)
{
    bool has_any = false;

    for (unsigned i = 0; i < plan->doomed_count; i++) {
        struct part_node *node = plan->doomed[i];
        node->need = need_of(plan, node);
        has_any = has_any || node->need;
    }
    if (has_any)
        decide(plan);
    return has_any;
}

static bool has_work(const struct parts_plan *plan)
{
    for (unsigned i = 0; i < plan->count; i++)
        if (part_mark_is_spent(&plan->nodes[i]))
            return true;
    return plan->doomed_count > 0;
}

bool parts_wait_for_upgrade(const struct judge *j)
{
    return judge_has_parts(j) && meta_reader_schema(j->job->worker.reader) < V0_5;
}

enum err parts_plan_make(struct parts_plan *plan, struct judge *j, struct arena *a, const char *package,
                         const struct verdicts *going, struct why *why)
{
    *plan = (struct parts_plan){ .judge = j, .arena = a, .package = package };
    if (!judge_has_parts(j) || parts_wait_for_upgrade(j))
        return OK;
    parts_graph_list(plan);
    going_apply(plan, going);
    bool has_candidates = candidates_find_by_rows(plan);
    uint64_t hash = rows_hash(plan);
    bool is_idle = !has_candidates || atomic_load(&idle_packages[hash % IDLE_SLOTS]) == hash;
    enum err e = is_idle ? OK : parts_graph_link(plan, why);
    if (is_idle || e != OK) {
        plan->count = 0;
        return e;
    }
    plan->doomed = arena_alloc(a, plan->count * sizeof(struct part_node *));
    candidates_find_by_graph(plan);
    decide(plan);
    /* A need can end without a change of the rows, so such a package is not idle. */
    if (!needed_parts_keep(plan) && !has_work(plan))
        atomic_store(&idle_packages[hash % IDLE_SLOTS], hash);
    return OK;
}

void parts_plan_spare(struct parts_plan *plan, struct part_node *node)
{
    node->is_spared = true;
    decide(plan);
}

bool parts_plan_deletes(const struct parts_plan *plan, const char *path)
{
    const struct part_node *node = parts_graph_find(plan, path);

    return node && is_doomed(node);
}

static void claim_all(struct arena *a, struct node_list *claimed, const struct node_list *nodes)
{
    for (unsigned i = 0; i < nodes->count; i++) {
        struct part_node *node = nodes->list[i];
        if (node->is_claimed || !is_doomed(node))
            continue;
        node->is_claimed = true;
        node_list_add(a, claimed, node);
    }
}

void parts_plan_claim(struct parts_plan *plan, const char *path,
                      void (*each)(const struct retention_part *part, void *arg), void *arg)
{
    struct part_node *first = parts_graph_find(plan, path);
    struct node_list claimed = { 0 };

    if (!first)
        return;
    first->is_claimed = true;
    node_list_add(plan->arena, &claimed, first);
    for (unsigned i = 0; i < claimed.count; i++) {
        struct part_node *node = claimed.list[i];
        if (node != first)
            each(&node->part, arg);
        claim_all(plan->arena, &claimed, &node->own);
        claim_all(plan->arena, &claimed, &node->companions);
    }
}
