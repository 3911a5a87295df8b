/* SPDX-License-Identifier: Apache-2.0 */
/* Endpoints for operators to see and change the cluster's members and leader. The leader executes
 * them. */
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/json.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/usage.h"
#include "pantera/meta/upgrade.h"
#include "pantera/registry/identity.h"
#include "pantera/registry/owner.h"

static void answered(struct http_request *req, json_t *result)
{
    reply_done(req, 200, result ? json_incref(result) : json_object());
}

/* Adds the progress of the rewrites that follow a migration. */
static void rewrite_describe(struct http_request *req, json_t *upgrade)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct rewrite rewrite;
    struct job_row job;
    struct job_outcome last;
    json_t *progress = NULL;

    if (rewrite_oldest(r, &req->arena, &rewrite) != OK)
        return;
    if (job_active(r, &req->arena, "rewrite", &job) == OK)
        progress = json_in(&req->arena, json_loads(job.progress, 0, NULL));
    job_outcome(r, "rewrite", &last);
    json_object_set_new(upgrade, "rewrite",
                        json_pack("{s:s, s:I, s:I, s:b}", "name", rewrite.name, "rows",
                                  (json_int_t)rewrite.visited, "percent",
                                  json_integer_value(json_object_get(progress, "percent")), "failed",
                                  last.failed && !progress));
    if (strcmp(json_get_text(upgrade, "state"), "done") == 0)
        json_object_set_new(upgrade, "state", json_string("rewriting"));
}

static void status_answered(struct http_request *req, json_t *result)
{
    json_t *status = json_deep_copy(result), *member;
    int64_t free_bytes, size_bytes;
    size_t i;

    json_array_foreach (json_object_get(status, "members"), i, member)
        if (usage_disk(worker_of(req)->reader, json_integer_value(json_object_get(member, "id")), &free_bytes,
                       &size_bytes))
            json_object_set_new(
                member, "disk",
                json_pack("{s:I, s:I}", "free", (json_int_t)free_bytes, "size", (json_int_t)size_bytes));
    rewrite_describe(req, json_object_get(status, "upgrade"));
    if (owner_standing(worker_of(req)) == STANDING_SUPERSEDED)
        json_object_set_new(status, "superseded", json_string(SUPERSEDED_TEXT));
    reply_done(req, 200, status);
}

void cluster_get(struct http_request *req)
{
    api_propose(req, "cluster.status", json_object(), status_answered);
}

void cluster_view_get(struct http_request *req)
{
    cluster_get(req);
}

static json_t *addition_of(const json_t *body)
{
    return json_pack("{s:O, s:O, s:o*}", "id", json_object_get(body, "id"), "address",
                     json_object_get(body, "address"), "is_remote",
                     json_flag_at(body, "remote") ? json_true() : NULL);
}

void cluster_members_post(struct http_request *req)
{
    struct endpoint endpoint;
    const char *unshared = storage_unshared(worker_of(req)->reader, &req->arena);

    if (!endpoint_parse(json_get_text(req->call->body, "address"), &endpoint))
        reply_fail_input(req, "address",
                         "'address' must be host:port; put an IPv6 address in brackets, like [fd00::1]:7070");
    else if (unshared && !cluster_alone(worker_of(req)->cluster))
        reply_fail_text(req, ERR_CONFLICT,
                        "storage '%.60s' keeps files in a folder that only this node has. Move them to a "
                        "bucket or a shared volume before you add a node (docs/operate/growing.md)",
                        unshared);
    else
        api_propose(req, "cluster.add", addition_of(req->call->body), answered);
}

void cluster_members_delete(struct http_request *req)
{
    json_int_t id = api_id(req->params[0]);
    if (id < 1 || id > 1000000)
        reply_fail_text(req, ERR_BAD_REQUEST, "the member id must be a number");
    else
        api_propose(req, "cluster.remove", json_pack("{s:I}", "id", id), answered);
}

void cluster_transfer_post(struct http_request *req)
{
    api_propose(req, "cluster.transfer", api_with_body(req, json_pack("{s:i}", "id", 0)), answered);
}

static void recovers(struct http_request *req, json_t *result)
{
    reply_done(req, 202, json_pack("{s:s}", "status", "restarting"));
}

void cluster_recover_post(struct http_request *req)
{
    api_propose(req, "cluster.recover", json_object(), recovers);
}

void cluster_rotate_key_post(struct http_request *req)
{
    api_propose(req, "cluster.rotate_key", json_object(), answered);
}
