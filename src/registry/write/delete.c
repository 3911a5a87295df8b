/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes an artifact or a folder. garbage.c deletes objects that have no name
 * any more. */
#include <stdlib.h>

#include "pantera/http/record.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/indexed_tree.h"
#include "pantera/registry/parts.h"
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
        json_object_set_new(d->args, "continued", json_true());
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
    record_wait(d->task.req, WAIT_COMMIT);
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

/* The argument `key` makes the leader check that the file is still the one that this node has compared. */
static void remove_begin(struct remove *d, const struct repo *repo, const char *path, bool tree)
{
    struct http_request *req = d->task.req;
    const char *tags = if_match_of(req);
    struct proposal *p = &d->proposal;
    struct artifact_row row;

    registry_warn_if_needed(req, repo, path, tree);
    if (!tags || tree)
        p->err = if_match_check(tags, NULL, &p->why);
    else if (artifact_get(d->task.worker->reader, &req->arena, repo->id, path, &row) != OK)
        p->err = fail(&p->why, ERR_NOT_FOUND, "'%.200s' not found", path);
    else if ((p->err = if_match_check(tags, row.digests.sha256, &p->why)) == OK)
        json_object_set_new(d->args, "key", json_string(row.key));
    if (p->err == OK)
        remove_step(d);
    else
        on_removed(p);
}

void registry_delete(struct http_request *req, const struct repo *repo, const char *path,
                     registry_done_cb *done)
{
    if (reach_admits_deletion(req, repo, path, false, done))
        remove_begin(remove_new(req, repo, path, "artifact.delete", done), repo, path, false);
}

void registry_purge(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                    registry_done_cb *done)
{
    if (!reach_admits_deletion(req, repo, path, tree, done))
        return;
    struct remove *d = remove_new(req, repo, path, "upstream.purge", done);
    json_object_set_new(d->args, "tree", json_boolean(tree));
    remove_begin(d, repo, path, tree);
}

/* Takes `options`, which are further arguments of the operation. */
static void tree_remove(struct http_request *req, const struct repo *repo, const char *path, json_t *options,
                        registry_done_cb *done)
{
    if (!reach_admits_deletion(req, repo, path, true, done)) {
        json_decref(options);
        return;
    }
    struct remove *d = remove_new(req, repo, path, "artifact.delete_tree", done);
    json_object_update_new(d->args, options);
    remove_begin(d, repo, path, true);
}

void registry_delete_tree(struct http_request *req, const struct repo *repo, const char *path,
                          registry_done_cb *done)
{
    tree_remove(req, repo, path, json_object(), done);
}

void registry_delete_documents(struct http_request *req, const struct repo *repo, const char *path,
                               const char *prefix, const char *suffix, registry_done_cb *done)
{
    tree_remove(req, repo, path, json_pack("{s:s, s:s}", "queue_prefix", prefix, "queue_suffix", suffix),
                done);
}

void registry_delete_indexed_files(struct http_request *req, const struct repo *repo, const char *path,
                                   registry_done_cb *done)
{
    tree_remove(req, repo, path, json_pack("{s:b}", "keeps_indexes", 1), done);
}
