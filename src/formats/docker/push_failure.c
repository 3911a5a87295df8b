/* SPDX-License-Identifier: Apache-2.0 */
/* Ends a push that has failed. The first layers of an image that is too large would keep the quota full for
 * everyone, so a collection deletes them. If it takes a layer of another running push, that push's manifest
 * restores it (references.c). */
#include "pantera/registry/parts.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"
#include "src/formats/docker/docker.h"

struct rejection {
    struct request_task task;
    enum err err;
    struct why why;
};

static void on_collected(enum err e, const struct why *why, const struct parts_collected *sum, void *arg)
{
    struct rejection *r = arg;

    if (r->task.req)
        reply_fail(r->task.req, r->err, &r->why);
    task_free(&r->task);
}

void oci_push_fail(struct oci_call *c, enum err e, const struct why *why, const char *missing)
{
    if (why_cause(why) != CAUSE_QUOTA) {
        oci_fail_as(c->req, e, why, missing);
        return;
    }
    struct rejection *r = task_new(sizeof *r, c->req, NULL);
    const struct parts_order order = {
        .repo = c->repo, .package = c->image, .is_quota_full = true, .done = on_collected, .arg = r
    };
    r->err = e;
    r->why = *why;
    parts_collect_for_request(r->task.worker, &order);
}
