/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes an artifact or a folder. gc.c deletes objects that have no name
 * any more. */
#include <stdlib.h>

#include "pantera/registry/reach.h"
#include "pantera/registry/task.h"
#include "src/registry/internal.h"

struct remove {
    struct request_task task;
    json_t *args; /* sent again while there is more to delete */
    bool some;    /* a step has deleted something */
    registry_done_cb *done;
    struct proposal proposal;
};

static void remove_step(struct remove *d);

static void on_removed(struct proposal *proposal)
{
    struct remove *d = container_of(proposal, struct remove, proposal);
    bool more = !proposal->err && json_is_true(json_object_get(proposal->result, "more"));

    json_decref(proposal->result);
    if (more) {
        d->some = true;
        remove_step(d);
        return;
    }
    /* If a step ended on the last row, the next one finds nothing. That is no error. */
    if (proposal->err == ERR_NOT_FOUND && d->some)
        proposal->err = OK;
    if (d->task.req)
        d->done(d->task.req, proposal->err, &proposal->why);
    json_decref(d->args);
    task_free(&d->task);
}

static void remove_step(struct remove *d)
{
    const char *op = d->proposal.op;

    d->proposal = (struct proposal){
        .op = op, .args = json_deep_copy(d->args), .home = &d->task.worker->loop, .on_done = on_removed
    };
    cluster_propose(d->task.worker->cluster, &d->proposal);
}

static struct remove *remove_new(struct http_request *req, const struct repo *repo, const char *path,
                                 const char *op, registry_done_cb *done)
{
    struct remove *d = task_new(sizeof *d, req, NULL);

    d->args = json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo->id, "path", path);
    check(d->args != NULL); /* paths are valid UTF-8 (path_normalise) */
    json_object_set_new(d->args, "_audit", audit_envelope(req));
    d->done = done;
    d->proposal.op = op;
    return d;
}

void registry_delete(struct http_request *req, const struct repo *repo, const char *path,
                     registry_done_cb *done)
{
    if (reach_admits_deletion(req, repo, path, false, done))
        remove_step(remove_new(req, repo, path, "artifact.delete", done));
}

void registry_purge(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                    registry_done_cb *done)
{
    if (!reach_admits_deletion(req, repo, path, tree, done))
        return;
    struct remove *d = remove_new(req, repo, path, "upstream.purge", done);
    json_object_set_new(d->args, "tree", json_boolean(tree));
    remove_step(d);
}

void registry_delete_tree(struct http_request *req, const struct repo *repo, const char *path,
                          registry_done_cb *done)
{
    if (reach_admits_deletion(req, repo, path, true, done))
        remove_step(remove_new(req, repo, path, "artifact.delete_tree", done));
}
