/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the graph of references between the parts of a package, such as manifests and layers (parts_plan.h).
 * A deleted manifest is represented by its hidden copy (RETENTION_MARKS), so the run after an interruption
 * still finds its layers. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "src/jobs/retention/parts_plan.h"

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

static enum err content_link(struct parts_plan *plan, struct part_node *node, int fd, struct why *why)
{
    struct format_needs needs = { 0 };
    struct buf content;
    struct arena a;

    arena_init(&a);
    buf_init(&content, PART_SIZE_MAX);
    enum err e = look_read(fd, &content, why);
    if (e == OK && !(plan->judge->format->needs)(&a, node->part.path, content.data, content.length, &needs))
        e = fail(why, ERR_BAD_REQUEST, "it is damaged");
    needs_link(plan, node, &needs);
    subject_set(plan, node, needs.belongs_to);
    node->list = arena_strdup_or_null(plan->arena, needs.list);
    buf_free(&content);
    arena_release(&a);
    return e;
}

/* --- reading, several parts at a time --- */

static enum err unreadable(const struct part_node *node, enum err e, struct why *why)
{
    struct why cause = *why;

    return fail(why, e, "cannot read '%.200s': %.200s", node->part.path, why_text(&cause, e));
}

/* A mark protects nothing, so one that cannot be read must not keep the other parts. */
static enum err on_read(struct transfers *all, const struct transfer *t, enum err e, struct why *why)
{
    struct part_node *node = t->arg;

    if (e == OK)
        e = content_link(all->arg, node, t->to_fd, why);
    close(t->to_fd);
    if (e == OK || (node->is_gone && (err_is_loss(e) || e == ERR_BAD_REQUEST)))
        return OK;
    return unreadable(node, e, why);
}

static enum err read_start(struct transfers *all, struct part_node *node, struct why *why)
{
    struct judge *j = ((struct parts_plan *)all->arg)->judge;
    bool changes_store = !j->store || strcmp(j->store_name, node->part.store) != 0;
    enum err e = changes_store ? transfers_end(all, why) : OK;

    if (e != OK)
        return e;
    e = node->part.size > (int64_t)PART_SIZE_MAX ? ERR_TOO_BIG : judge_open(j, node->part.store, why);
    if (e != OK)
        return unreadable(node, e, why);
    struct transfer t = TRANSFER_INIT;
    t.from = j->store;
    t.size = node->part.size;
    t.arg = node;
    snprintf(t.from_key, sizeof t.from_key, "%s", node->part.key);
    t.to_fd = memory_file(why);
    if (t.to_fd < 0)
        return unreadable(node, ERR_IO, why);
    e = transfers_add(all, &t, why);
    if (e != OK)
        close(t.to_fd);
    return e;
}

enum err parts_graph_link(struct parts_plan *plan, struct why *why)
{
    struct transfers *all = arena_alloc(plan->arena, sizeof *all);
    enum err e = OK;

    all->job = plan->judge->job;
    all->ended = on_read;
    all->arg = plan;
    names_link(plan);
    for (unsigned i = 0; i < plan->count;
         i++) { /* before the transfers, because it can change the open store */
        struct part_node *node = &plan->nodes[i];
        if (node->part.version)
            subject_set(plan, node, judge_belongs_to(plan->judge, plan->arena, node->part.path));
    }
    for (unsigned i = 0; i < plan->count && e == OK; i++) {
        struct part_node *node = &plan->nodes[i];
        if (!node->part.version && !node->part.hidden)
            e = read_start(all, node, why);
        if (e == OK)
            e = judge_step(plan->judge, why);
    }
    enum err last = transfers_end(all, why);
    return last == OK ? e : last;
}
