/* SPDX-License-Identifier: Apache-2.0 */
/* The first part of a check: each member inspects its replica, and all compare every row (cluster/compare.c).
 * Notes in the job's progress: compared_rows, skipped_replicas. */
#include "pantera/base/json.h"
#include "pantera/meta/scrub.h"
#include "src/jobs/check.h"

enum { LOOK_EVERY_MS = 25 };

static enum err findings_report(struct job *j, const json_t *result, struct why *why)
{
    const json_t *node;
    size_t i;

    if (json_array_size(json_object_get(result, "skipped")))
        json_object_set(j->progress, "skipped_replicas", json_object_get(result, "skipped"));
    /* Wrong rows must not decide which objects are surplus, so the check ends here. */
    if (*json_get_text(result, "dispute"))
        return fail(why, ERR_CONFLICT, "%s: see docs/operate/recovery.md", json_get_text(result, "dispute"));
    json_array_foreach (json_object_get(result, "wrong"), i, node) {
        int id = (int)json_integer_value(node);
        if (id == cluster_node_id(j->worker.cluster))
            return fail(why, ERR_CONFLICT, "the replica on node %d is damaged. %s", id, meta_damage_advice());
        job_lose(j, "the replica on node %d (the node will fetch a new copy automatically)", id);
    }
    return OK;
}

enum err replicas_check(struct job *j, struct why *why)
{
    json_t *result = NULL;
    enum err e = job_propose(j, "cluster.compare", json_pack("{s:b}", "begin", true), &result, why);

    json_object_del(j->progress, "skipped_replicas"); /* of an earlier attempt */
    while (e == OK && json_is_true(json_object_get(result, "runs"))) {
        json_decref(result);
        job_pause(j, LOOK_EVERY_MS);
        e = job_propose(j, "cluster.compare", json_object(), &result, why);
        job_note(j, "compared_rows", json_integer_value(json_object_get(result, "rows")));
        if (e == OK)
            e = job_step(j, why);
    }
    if (e == OK)
        e = findings_report(j, result, why);
    else if (e == ERR_NOT_LEADER && job_confirm(j, why) == ERR_CANCELED)
        e = ERR_CANCELED; /* the next leader runs the check again */
    json_decref(result);
    return e;
}
