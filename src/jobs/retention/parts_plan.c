/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which parts of a package, such as manifests and layers, are deleted, and in which order
 * (parts_plan.h).
 *
 * parts_plan_make takes these steps:
 *
 *   1. parts_graph_list makes a node for each part and tag, and candidates_find_by_rows picks the
 *      *candidates* for deletion. If there are none, or the same rows gave an empty plan before, it ends
 *      here.
 *   2. parts_graph_link reads the manifests. candidates_find_by_graph then corrects the candidates, above
 *      all for the *released* parts, which belonged to a deleted image.
 *   3. decide finds the parts that must stay, with all that they need. The others are *doomed*, and
 *      order_find sorts them.
 *   4. needed_parts_keep and whole_images_keep keep some more parts, and decide again if they did.
 *
 * A *hidden* part, such as a layer, cannot be pulled by name. A part has *rested* if it was neither
 * changed nor downloaded for a day. A *mark* is a hidden copy of a manifest whose deletion has begun; it
 * is *spent* once that deletion has ended. judge->order is set if a request asked for the plan, and NULL
 * in the job. */
#include "src/jobs/retention/parts_plan.h"

#include <string.h>

#include "pantera/base/digest.h"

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
    sha256_more(&state, &(bool){ plan->judge->order != NULL }, sizeof(bool));
    for (unsigned i = 0; i < plan->count; i++) {
        const struct part_node *node = &plan->nodes[i];
        const int64_t facts[] = { node->part.rested,       node->part.rule != NULL,
                                  node->is_marked,         node->is_gone,
                                  node->is_own_mark,       node->is_candidate,
                                  node->part.is_uncounted, node->part.is_matched_by_tag,
                                  node->part.is_in_use,    node->part.is_kept_build };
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

/* Only a release passes through a part that is gone. It stops at a kept build. */
static void set_add(struct arena *a, struct node_list *pending, struct part_node *node, enum part_set set)
{
    bool is_excluded = set == PART_RELEASED ? node->part.is_kept_build : node->is_gone;

    if (is_excluded || is_in(node, set))
        return;
    node->sets |= set;
    node_list_add(a, pending, node);
}

/* A deletion does not release what was pushed after it. An earlier deletion also leaves a platform that
 * clients have pulled since the day before, because it may have kept that on purpose. */
static bool deletion_reaches(const struct part_node *gone, const struct part_node *node)
{
    if (node->part.changed_ms > gone->marked_ms)
        return false;
    if (gone->is_own_mark || node->part.hidden || node->subject == gone)
        return true;
    int64_t pulled_until_ms = node->part.downloaded_ms + DAY_MS; /* Only the day is known. */
    return pulled_until_ms < gone->marked_ms - DAY_MS;
}

static void set_add_parts(struct arena *a, struct node_list *pending, const struct part_node *node,
                          const struct node_list *parts, enum part_set set)
{
    for (unsigned i = 0; i < parts->count; i++)
        if (!node->is_gone || deletion_reaches(node, parts->list[i]))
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
        set_add_parts(&a, &pending, node, set == PART_RELEASED ? &node->own : &node->needs, set);
        set_add_parts(&a, &pending, node, &node->companions, set);
    }
    arena_release(&a);
}

static bool is_released_by_request(const struct part_node *node)
{
    return node->is_own_mark;
}

static bool is_released_by_job(const struct part_node *node)
{
    return node->is_own_mark || node->is_gone || node->part.is_matched_by_tag;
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
        plan->nodes[i].sets &= PART_RELEASED;
    set_fill(plan, PART_NEEDED, must_stay);
    set_fill(plan, PART_HELD, holds_parts);
    order_find(plan);
}

/* --- marks --- */

static bool has_layer_left(const struct part_node *node)
{
    for (unsigned i = 0; i < node->own.count; i++) {
        const struct part_node *own = node->own.list[i];
        bool is_released = is_in(own, PART_RELEASED) || deletion_reaches(node, own);
        if (own->part.hidden && !own->is_gone && is_released && !node_list_has_present(&own->users))
            return true;
    }
    return false;
}

static bool has_manifest_left(const struct part_node *node)
{
    for (unsigned i = 0; i < node->own.count; i++)
        if (!node->own.list[i]->part.hidden && !node->own.list[i]->is_gone)
            return true;
    return node_list_has_present(&node->companions);
}

bool part_mark_is_spent(const struct parts_plan *plan, const struct part_node *node)
{
    bool is_job = plan->judge->order == NULL;

    if (!node->is_marked)
        return false;
    if (!node->is_gone)
        return is_job || node->is_own_mark;
    /* Another deletion may still be at work on its manifests, so the job gives it a day. */
    bool has_ended = node->is_own_mark || (is_job && node->part.rested) || !has_manifest_left(node);
    return has_ended && !has_layer_left(node);
}

/* --- the plan --- */

/* A hidden part needs no rule. The plan finds out later whether anything names it. */
static bool is_unused_hidden(const struct judge *j, const struct retention_part *part)
{
    bool is_ordered = j->order && part->changed_ms < j->order->unnamed_before_ms;
    bool fills_quota = j->order && j->order->is_quota_full && part->changed_ms >= j->now_ms - DAY_MS;

    if (!part->hidden)
        return false;
    return is_ordered || (j->deletes_orphans && (part->rested || fills_quota));
}

/* Sets what the rows alone tell. Returns false if nothing in the package can be deleted. */
static bool candidates_find_by_rows(struct parts_plan *plan)
{
    bool has_any = false;

    for (unsigned i = 0; i < plan->count; i++) {
        struct part_node *node = &plan->nodes[i];
        node->is_candidate = node->part.rule || is_unused_hidden(plan->judge, &node->part);
        has_any = has_any || node->is_candidate || node->is_marked || node->is_gone;
    }
    return has_any;
}

/* Once a deletion has begun, pushes note their use of the package's parts (file_use.h). Only then is it safe
 * to delete a part that has not rested. */
static bool sees_running_pushes(const struct parts_plan *plan)
{
    for (unsigned i = 0; i < plan->count; i++)
        if (plan->nodes[i].is_own_mark || plan->nodes[i].is_gone)
            return true;
    return false;
}

/* keep_versions cannot count an image that has no known tag, so it keeps it. */
static bool is_uncounted_image(const struct part_node *node)
{
    return node->part.is_uncounted && !node->part.hidden && !node->is_owned && !node->subject;
}

static void candidates_find_by_graph(struct parts_plan *plan)
{
    bool is_request = plan->judge->order != NULL, sees_pushes = sees_running_pushes(plan);

    set_fill(plan, PART_RELEASED, is_request ? is_released_by_request : is_released_by_job);
    for (struct part_node *node = plan->nodes; node < plan->nodes + plan->count; node++) {
        const struct retention_part *part = &node->part;
        if (is_in(node, PART_RELEASED))
            node->is_candidate = sees_pushes ? is_request || part->hidden || !part->is_in_use : part->rested;
        else if (part->version && node->subject)
            node->is_candidate = part->rested;
        else if (is_uncounted_image(node))
            node->is_candidate = false;
    }
}

static bool has_platform_in_use(const struct part_node *node)
{
    for (unsigned i = 0; i < node->own.count; i++) {
        const struct part_node *own = node->own.list[i];
        if (!own->part.hidden && is_in(own, PART_NEEDED) && !is_in(own, PART_HELD))
            return true;
    }
    return false;
}

/* Without its index, no tag would lead a later run to a platform that has to stay for now. */
static void whole_images_keep(struct parts_plan *plan)
{
    for (bool has_changed = true; has_changed;) {
        has_changed = false;
        for (unsigned i = 0; i < plan->doomed_count; i++)
            if (!plan->doomed[i]->part.version && has_platform_in_use(plan->doomed[i])) {
                plan->doomed[i]->is_candidate = false;
                has_changed = true;
            }
        if (has_changed)
            decide(plan);
    }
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
        if (part_mark_is_spent(plan, &plan->nodes[i]))
            return true;
    return plan->doomed_count > 0;
}

enum err parts_plan_make(struct parts_plan *plan, struct judge *j, struct arena *a, const char *package,
                         const struct verdicts *going, struct why *why)
{
    *plan = (struct parts_plan){ .judge = j, .arena = a, .package = package };
    if (!judge_has_parts(j))
        return OK;
    parts_graph_list(plan, going);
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
    bool has_needs = needed_parts_keep(plan);
    whole_images_keep(plan);
    /* A need can end without a change of the rows, so such a package is not idle. */
    if (!has_needs && !has_work(plan))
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
