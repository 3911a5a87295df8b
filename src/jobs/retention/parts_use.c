/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the download of a visible part as a download of the versions that own the part. A deployment can pin
 * the digest of one platform, and then never asks for the tag or its index. Layers are hidden and do not
 * count, because unrelated images share them. */
#include "src/jobs/retention/parts_plan.h"

enum { NESTING_MAX = 16 }; /* of indexes in indexes; bounds the passes over the graph */

static int64_t last_download_ms(const struct parts_plan *graph)
{
    int64_t last_ms = 0;

    for (unsigned i = 0; i < graph->count; i++) {
        const struct retention_part *part = &graph->nodes[i].part;
        if (!part->hidden && part->downloaded_ms > last_ms)
            last_ms = part->downloaded_ms;
    }
    return last_ms;
}

static bool download_would_keep_any(const struct judge *j, const struct verdicts *all, int64_t downloaded_ms)
{
    for (unsigned i = 0; i < all->count; i++) {
        struct retention_facts facts = all->list[i].facts;
        facts.downloaded_ms = downloaded_ms;
        if (all->list[i].goes && !all->list[i].belongs_to && !retention_rule_for(j->rules, &facts, j->now_ms))
            return true;
    }
    return false;
}

/* Returns true if a date has changed. */
static bool downloads_pass_to_owners(struct parts_plan *graph)
{
    bool has_changed = false;

    for (unsigned i = 0; i < graph->count; i++) {
        struct part_node *owner = &graph->nodes[i];
        for (unsigned k = 0; k < owner->own.count; k++) {
            const struct retention_part *part = &owner->own.list[k]->part;
            if (part->hidden || part->downloaded_ms <= owner->part.downloaded_ms)
                continue;
            owner->part.downloaded_ms = part->downloaded_ms;
            has_changed = true;
        }
    }
    return has_changed;
}

static void downloads_pass_to_versions(struct parts_plan *graph, struct verdicts *all)
{
    for (unsigned pass = 0; pass < NESTING_MAX; pass++)
        if (!downloads_pass_to_owners(graph))
            break;
    for (unsigned i = 0; i < all->count; i++) {
        struct retention_facts *facts = &all->list[i].facts;
        const struct part_node *node = parts_graph_find(graph, facts->path);
        if (node && node->part.downloaded_ms > facts->downloaded_ms)
            facts->downloaded_ms = node->part.downloaded_ms;
    }
}

enum err parts_downloads_add(struct judge *j, const char *package, struct verdicts *all, struct why *why)
{
    struct arena a;
    enum err e = OK;

    if (!judge_has_parts(j) || !download_would_keep_any(j, all, j->now_ms))
        return OK;
    arena_init(&a);
    struct parts_plan graph = { .judge = j, .arena = &a, .package = package };
    parts_graph_list(&graph, NULL);
    if (download_would_keep_any(j, all, last_download_ms(&graph))) {
        e = parts_graph_link(&graph, why);
        downloads_pass_to_versions(&graph, all);
    }
    arena_release(&a);
    return e;
}
