/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the graph of references between the parts of a package, such as manifests and layers (parts_plan.h).
 * A deleted manifest is represented by its hidden copy (RETENTION_MARKS), so the run after an interruption
 * still finds its layers. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "src/jobs/retention/parts_plan.h"
#include "src/jobs/retention/reads.h"

#define PART_SIZE_MAX MIB(4)

void node_list_add(struct arena *a, struct node_list *nodes, struct part_node *node)
{
    nodes->list = arena_grow(a, (void *)nodes->list, nodes->count, sizeof(struct part_node *));
    nodes->list[nodes->count++] = node;
}

bool node_list_has_present(const struct node_list *nodes)
{
    for (unsigned i = 0; i < nodes->count; i++)
        if (!nodes->list[i]->is_gone)
            return true;
    return false;
}

/* --- nodes --- */

static int path_compare(const void *path, const void *node)
{
    return strcmp(path, ((const struct part_node *)node)->part.path);
}

static int by_path(const void *left, const void *right)
{
    return path_compare(((const struct part_node *)left)->part.path, right);
}

struct part_node *parts_graph_find(const struct parts_plan *plan, const char *path)
{
    if (!path || plan->count == 0)
        return NULL;
    return bsearch(path, plan->nodes, plan->count, sizeof *plan->nodes, path_compare);
}

static void expiring_note(struct arena *a, struct retention_part *parts, unsigned count,
                          const struct verdicts *going)
{
    json_t *paths = json_in(a, json_object());

    for (unsigned i = 0; going && i < going->count; i++)
        if (going->list[i].goes)
            json_object_set_new(paths, going->list[i].facts.path, json_true());
    for (unsigned i = 0; i < count; i++)
        parts[i].is_expiring = json_object_get(paths, parts[i].path) != NULL;
}

static struct part_node node_of(const struct retention_part *part)
{
    if (part->is_expiring)
        return (
            struct part_node){ .part = *part, .is_gone = true, .is_own_mark = true, .marked_ms = INT64_MAX };
    return (struct part_node){ .part = *part };
}

void parts_graph_list(struct parts_plan *plan, const struct verdicts *going)
{
    const struct judge *j = plan->judge;
    struct meta_reader *reader = j->job->worker.reader;
    const char *marks_folder = arena_printf(plan->arena, RETENTION_MARKS "%s", plan->package);
    struct retention_part *parts, *marks;
    /* The marks come first, because commits note their use of recent parts only while there are marks. */
    unsigned mark_count = retention_parts(reader, plan->arena, j->rules, marks_folder, j->now_ms, &marks);
    unsigned count = retention_parts(reader, plan->arena, j->rules, plan->package, j->now_ms, &parts);

    expiring_note(plan->arena, parts, count, going);
    retention_builds_evaluate(reader, plan->arena, j->rules, plan->package, j->now_ms, parts, count);
    plan->nodes = arena_alloc(plan->arena, (count + mark_count + 1) * sizeof *plan->nodes);
    for (plan->count = 0; plan->count < count; plan->count++)
        plan->nodes[plan->count] = node_of(&parts[plan->count]);
    for (unsigned i = 0; i < mark_count; i++) {
        marks[i].path += strlen(RETENTION_MARKS);
        struct part_node *node = parts_graph_find(plan, marks[i].path);
        if (!node) {
            node = &plan->nodes[count++];
            *node = (struct part_node){ .part = marks[i], .is_gone = true };
            node->part.hidden = false;
        }
        node->is_marked = true;
        node->marked_ms = marks[i].changed_ms;
        node->is_own_mark =
            json_object_get(j->own_marks, node->part.path) && node->part.changed_ms <= node->marked_ms;
    }
    plan->count = plan->listed_count = count;
    qsort(plan->nodes, plan->count, sizeof *plan->nodes, by_path);
}

/* --- links --- */

static void need_add(struct parts_plan *plan, struct part_node *user, struct part_node *needed)
{
    if (!needed || needed == user)
        return;
    node_list_add(plan->arena, &user->needs, needed);
    node_list_add(plan->arena, &needed->users, user);
}

static void own_add(struct parts_plan *plan, struct part_node *owner, struct part_node *part)
{
    if (!part || part == owner)
        return;
    node_list_add(plan->arena, &owner->own, part);
    part->is_owned = part->is_owned || !owner->is_gone;
}

static void subject_set(struct parts_plan *plan, struct part_node *companion, const char *subject_path)
{
    companion->subject = parts_graph_find(plan, subject_path);
    companion->lacks_subject = subject_path && !companion->subject;
    if (!companion->subject)
        return;
    node_list_add(plan->arena, &companion->subject->companions, companion);
    need_add(plan, companion, companion->subject);
}

static int by_digest(const void *left, const void *right)
{
    const struct part_node *a = *(struct part_node *const *)left, *b = *(struct part_node *const *)right;

    return memcmp(a->part.sha256, b->part.sha256, sizeof a->part.sha256);
}

/* A version is a name of the part with the same bytes. */
static void names_link(struct parts_plan *plan)
{
    struct part_node **nodes = arena_alloc(plan->arena, (plan->count + 1) * sizeof(struct part_node *));

    for (unsigned i = 0; i < plan->count; i++)
        nodes[i] = &plan->nodes[i];
    qsort((void *)nodes, plan->count, sizeof(struct part_node *), by_digest);
    for (unsigned first = 0, end = 0; first < plan->count; first = end) {
        while (end < plan->count && by_digest((void *)&nodes[end], (void *)&nodes[first]) == 0)
            end++;
        for (unsigned part = first; part < end; part++)
            for (unsigned name = first; !nodes[part]->part.version && name < end; name++)
                if (nodes[name]->part.version) {
                    need_add(plan, nodes[name], nodes[part]);
                    own_add(plan, nodes[name], nodes[part]);
                }
    }
}

static void needs_link(struct parts_plan *plan, struct part_node *node, const struct format_needs *needs)
{
    for (unsigned i = 0; i < needs->count; i++)
        need_add(plan, node, parts_graph_find(plan, needs->paths[i]));
    for (unsigned i = 0; i < needs->own_count; i++)
        own_add(plan, node, parts_graph_find(plan, needs->own_paths[i]));
}

static enum err content_link(struct parts_plan *plan, struct part_node *node, const struct buf *content,
                             struct why *why)
{
    struct format_needs needs = { 0 };
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    if (!(plan->judge->format->needs)(&a, node->part.path, content->data, content->length, &needs))
        e = fail(why, ERR_BAD_REQUEST, "it is damaged");
    needs_link(plan, node, &needs);
    subject_set(plan, node, needs.belongs_to);
    node->list = arena_strdup_or_null(plan->arena, needs.list);
    arena_release(&a);
    return e;
}

/* --- reading, several parts at a time --- */

/* A mark protects nothing, so one that cannot be read must not keep the other parts. */
static enum err on_read(void *plan, const struct stored_read *file, enum err e, const struct buf *content,
                        struct why *why)
{
    struct part_node *node = file->arg;

    if (e == OK)
        e = content_link(plan, node, content, why);
    if (e == OK || (node->is_gone && (err_is_loss(e) || e == ERR_BAD_REQUEST)))
        return OK;
    return read_fail(file->path, e, why);
}

static enum err read_start(struct parts_plan *plan, struct reads *all, struct part_node *node,
                           struct why *why)
{
    const struct retention_part *part = &node->part;

    if (part->size > (int64_t)PART_SIZE_MAX)
        return read_fail(part->path, ERR_TOO_BIG, why);
    struct stored_read *file = arena_alloc(plan->arena, sizeof *file);
    *file = (struct stored_read){ part->path, part->store, part->key, part->size, node };
    return reads_add(all, file, why);
}

enum err parts_graph_link(struct parts_plan *plan, struct why *why)
{
    enum err e = OK;

    names_link(plan);
    for (unsigned i = 0; i < plan->count; i++) {
        struct part_node *node = &plan->nodes[i];
        if (node->part.version)
            subject_set(plan, node, judge_belongs_to(plan->judge, plan->arena, node->part.path));
    }
    struct reads *all = reads_begin(plan->judge, plan->arena, on_read, plan);
    for (unsigned i = 0; i < plan->count && e == OK; i++) {
        struct part_node *node = &plan->nodes[i];
        if (!node->part.version && !node->part.hidden)
            e = read_start(plan, all, node, why);
        else
            e = judge_step(plan->judge, why);
    }
    enum err last = reads_end(all, why);
    return last == OK ? e : last;
}
