/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the images whose pull fails halfway, because a platform or a layer is blocked. The metadata
 * does not say which layers an image has, so this reads the manifests, but only if some part is blocked. */
#include "pantera/base/json.h"
#include "pantera/meta/policy/block.h"
#include "pantera/registry/verdict.h"
#include "src/jobs/retention/parts_plan.h"
#include "src/jobs/retention/trial.h"

static struct node_list blocked_parts_find(struct parts_plan *graph, struct stored_policy *policy)
{
    struct node_list blocked = { 0 };

    for (struct part_node *node = graph->nodes; node < graph->nodes + graph->count; node++) {
        const struct package_file_row file = { .path = node->part.path, .version = "" };
        if (!node->part.version && !node->is_gone &&
            !stored_file_verdict(policy, graph->package, &file).allowed)
            node_list_add(graph->arena, &blocked, node);
    }
    return blocked;
}

enum err trial_find_blocked_parts(struct trial *t, struct stored_policy *policy)
{
    struct parts_plan graph = { .judge = t->judge, .arena = t->arena, .package = t->package };

    t->with_blocked_parts = json_in(t->arena, json_object());
    if (!judge_has_parts(t->judge))
        return OK;
    if (!blocks_exist(t->judge->job->worker.reader, BLOCK_DIGEST) &&
        stored_package_block_chance(policy, t->package) == BLOCKS_NONE)
        return OK;
    parts_graph_list(&graph, NULL);
    struct node_list queue = blocked_parts_find(&graph, policy);
    enum err e = queue.count ? parts_graph_link(&graph, &t->why) : OK;
    for (unsigned i = 0; i < queue.count; i++) {
        const struct part_node *node = queue.list[i];
        if (json_object_get(t->with_blocked_parts, node->part.path))
            continue;
        json_object_set_new(t->with_blocked_parts, node->part.path, json_true());
        for (unsigned k = 0; k < node->users.count; k++)
            node_list_add(t->arena, &queue, node->users.list[k]);
    }
    return e;
}
