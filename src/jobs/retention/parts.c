/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes the parts of a package that no version needs any more, such as manifests without a tag and their
 * layers, in the order of their plan (parts_plan.h).
 *
 * If a push has relied on a part meanwhile, its deletion fails. The plan then keeps that part with all that
 * it needs, none of which has had its turn yet, and the sweep goes on with the rest.
 *
 * parts_sweep takes these steps: parts_plan_make -> doomed_delete -> marks_delete. A *mark* is a hidden
 * copy of a manifest whose deletion has begun, from which a later run can still find its layers. A part is
 * *released* if it belonged to a deleted image, and has *rested* if it was neither changed nor downloaded
 * for a day. Each part is first prepared as a deletion (deletion_prepare), and noted in the plan once that
 * is committed (deletion_note). */
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "src/jobs/retention/freed.h"
#include "src/jobs/retention/parts_plan.h"
#include "src/jobs/retention/run.h"

enum { PREPARED_AT_ONCE = 1000, PLANS_MAX = 3 };

static const struct file_dates_seen any_dates = { ANY_DATE, ANY_DATE };

/* The manifest that gets a mark when this node is deleted: the node itself, or the manifest that a tag
 * names. NULL: the node is a layer or is not released, so it needs none. */
static struct part_node *part_to_mark(struct part_node *node)
{
    if (!(node->sets & PART_RELEASED) || node->part.hidden)
        return NULL;
    if (!node->part.version)
        return node;
    for (unsigned i = 0; i < node->own.count; i++)
        if (!node->own.list[i]->part.hidden)
            return node->own.list[i];
    return NULL;
}

/* Returns a new item of a commit, which fails it if the package has other visible files than the plan. */
static json_t *unchanged_item(const struct parts_plan *plan)
{
    json_int_t files = 0, stamp = 0;

    for (unsigned i = 0; i < plan->count; i++) {
        const struct part_node *node = &plan->nodes[i];
        if (node->is_gone || node->part.hidden)
            continue;
        files++;
        stamp += node->part.changed_ms;
    }
    return json_pack("{s:s, s:s, s:I, s:I}", "do", "unchanged", "path", plan->package, "files", files,
                     "stamp", stamp);
}

/* --- the record of a part's deletion (pantera/meta/artifacts/deletion.h) --- */

static void image_note(const struct retention_part *part, void *image_path)
{
    container_of(part, struct part_node, part)->deleted_with = image_path;
}

/* One collection can serve several deletions, and the daily job finishes those that were interrupted. */
static void images_note(struct parts_plan *plan)
{
    for (struct part_node *node = plan->nodes; node < plan->nodes + plan->count; node++)
        if (node->is_gone && node->is_marked) {
            node->deleted_with = node->part.path;
            parts_plan_claim(plan, node->part.path, image_note, (void *)node->part.path);
        }
}

/* A part belongs to the deletion of its image. Without one, it belongs to this run. */
static void cause_set(const struct run *r, json_t *item, const struct part_node *node)
{
    struct arena a;

    arena_init(&a);
    const char *request_id = r->judge.order ? NULL : run_request_id(r, &a);
    json_object_set_new(item, "cause",
                        json_pack("{s:s*, s:s*}", "with", node->deleted_with, "request_id", request_id));
    arena_release(&a);
}

/* --- deleting --- */

static void deletion_prepare(struct run *r, json_t *deletions, struct part_node *node, json_t *unchanged)
{
    json_t *deletion = deletion_append(r, deletions);
    const struct part_node *marked = part_to_mark(node);

    /* A commit does not note its use of a recent part unless something is released (file_use.h). */
    if (!node->part.rested && !(node->sets & PART_RELEASED))
        json_array_append(json_object_get(deletion, "items"), unchanged);
    if (marked && !marked->is_own_mark)
        deletion_mark(r, deletion, marked->part.path);
    json_t *item = deletion_add(deletion, node->part.path,
                                (struct file_dates_seen){ node->part.changed_ms, node->part.used_ms });
    json_object_set_new(item, "collected", json_true());
    cause_set(r, item, node);
    if (node->list)
        cause_set(r, deletion_add(deletion, node->list, any_dates), node);
}

static void deletion_note(struct run *r, struct part_node *node)
{
    struct part_node *marked = part_to_mark(node);

    if (marked && !marked->is_own_mark) {
        marked->is_marked = marked->is_own_mark = true;
        marked->marked_ms = ANY_DATE;
    }
    node->is_gone = true;
    job_add(r->job, "parts", 1);
    job_add(r->job, "bytes", node->part.size);
}

/* Deletes some parts from plan->doomed[*at] on, and moves *at behind them. */
static enum err some_delete(struct run *r, struct parts_plan *plan, unsigned *at, struct why *why)
{
    json_t *deletions = json_array(), *unchanged = unchanged_item(plan);
    size_t done = 0;
    enum err e = OK;

    for (unsigned i = *at; i < plan->doomed_count && json_array_size(deletions) < PREPARED_AT_ONCE; i++)
        deletion_prepare(r, deletions, plan->doomed[i], unchanged);
    while (e == OK && done < json_array_size(deletions))
        e = run_goes_on(r) ? deletions_step(r, deletions, &done, why) : ERR_CANCELED;
    for (size_t i = 0; i < done; i++)
        deletion_note(r, plan->doomed[(*at)++]);
    json_decref(deletions);
    json_decref(unchanged);
    return e;
}

static enum err doomed_delete(struct run *r, struct parts_plan *plan, struct why *why)
{
    unsigned at = 0, deleted = 0;
    enum err e = OK;

    images_note(plan);
    while (e == OK && at < plan->doomed_count) {
        e = some_delete(r, plan, &at, why);
        if (e != ERR_PRECONDITION)
            continue;
        parts_plan_spare(plan, plan->doomed[at]);
        deleted += at;
        at = 0;
        e = OK;
    }
    if (deleted + at > 0)
        log_info("jobs", "retention: cleaned up '%s': deleted %u unreferenced files", plan->package,
                 deleted + at);
    return e;
}

/* A part that a user has deleted leaves its list behind until its companions are gone too. */
static void mark_deletion_prepare(struct run *r, struct arena *a, json_t *deletions,
                                  const struct part_node *node)
{
    json_t *deletion = deletion_append(r, deletions);

    deletion_add(deletion, arena_printf(a, RETENTION_MARKS "%s", node->part.path),
                 (struct file_dates_seen){ node->marked_ms, ANY_DATE });
    if (!node->is_gone || !node->list || node_list_has_present(&node->users))
        return;
    json_array_append_new(
        json_object_get(deletion, "items"),
        json_pack("{s:s, s:s, s:b}", "do", "expect", "path", node->part.path, "exists", false));
    cause_set(r, deletion_add(deletion, node->list, any_dates), node);
}

static enum err marks_delete(struct run *r, const struct parts_plan *plan, struct why *why)
{
    json_t *deletions = json_in(plan->arena, json_array());
    enum err e = OK;

    for (unsigned i = 0; i < plan->count; i++)
        if (part_mark_is_spent(plan, &plan->nodes[i]))
            mark_deletion_prepare(r, plan->arena, deletions, &plan->nodes[i]);
    for (size_t done = 0; e == OK && done < json_array_size(deletions);) {
        e = run_goes_on(r) ? deletions_step(r, deletions, &done, why) : ERR_CANCELED;
        if (e == ERR_PRECONDITION) { /* the part was pushed or released again */
            done++;
            e = OK;
        }
    }
    return e;
}

static bool has_spared_any(const struct parts_plan *plan)
{
    for (unsigned i = 0; i < plan->count; i++)
        if (plan->nodes[i].is_spared)
            return true;
    return false;
}

/* A part is also spared if its download was recorded meanwhile, so a deletion's user gets another plan. */
unsigned parts_sweep(struct run *r, const char *package)
{
    unsigned seen = 0;
    bool is_done = false;

    for (unsigned plans = 1; !is_done; plans++) {
        struct parts_plan plan;
        struct why why = { "" };
        struct arena a;
        arena_init(&a);
        enum err e = parts_plan_make(&plan, &r->judge, &a, package, NULL, &why);
        struct freed freed = freed_begin(&r->judge, &a);
        freed_note_parts(&freed, &plan);
        if (e == OK)
            e = doomed_delete(r, &plan, &why);
        is_done = e != OK || !r->judge.order || !has_spared_any(&plan) || plans == PLANS_MAX;
        if (e == OK && is_done)
            e = marks_delete(r, &plan, &why);
        if (e != OK)
            run_fail(r, package, e, &why);
        freed_report(&freed);
        seen = plans == 1 ? plan.listed_count : seen;
        arena_release(&a);
    }
    json_object_clear(r->judge.own_marks);
    return seen;
}
