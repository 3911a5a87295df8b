/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes an operation to the cluster for a request, and hands its result to the caller. */
#include <string.h>

#include "pantera/auth/account.h"
#include "pantera/http/record.h"
#include "pantera/http/tether.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

struct call {
    struct proposal proposal;
    struct http_request *req; /* NULL: the client has gone; the operation still happens */
    struct worker *worker;
    json_t *note; /* for commands to the cluster: the entry for the audit log */
    auth_proposed_cb *done;
    void *arg;
};

/* Records membership changes in the audit log. Other operations do that themselves, but members
 * change through raft's own log entries. */
static void note_membership(struct call *c)
{
    const char *op = c->proposal.op;
    if (c->note && strcmp(op, "cluster.status") != 0) {
        json_object_set_new(c->note, "action", json_string(op));
        json_object_set_new(c->note, "type", json_string("cluster"));
        audit_note(c->worker->cluster, &c->worker->loop, c->note);
        c->note = NULL;
    }
}

static void call_done(struct proposal *p)
{
    struct call *c = container_of(p, struct call, proposal);
    if (!p->err && strncmp(p->op, "cluster.", 8) == 0)
        note_membership(c);
    record_wait(c->req, WAIT_NONE);
    if (c->req)
        c->done(c->req, p->err, &p->why, p->result, c->arg);
    json_decref(p->result);
    json_decref(c->note);
    tether_free(c);
}

void propose_proven(struct http_request *req, const char *op, json_t *args, auth_proposed_cb *done, void *arg)
{
    struct call *c = tether_new(sizeof *c);
    check(args != NULL);
    json_object_set_new(args, "_audit", audit_envelope(req));
    c->proposal = (struct proposal){
        .op = op,
        .args = args,
        .home = &worker_of(req)->loop,
        .on_done = call_done,
    };
    c->worker = worker_of(req);
    if (strncmp(op, "cluster.", 8) == 0) {
        c->note = audit_envelope(req);
        json_object_set_new(c->note, "detail", json_copy(args));
        json_object_del(json_object_get(c->note, "detail"), "_audit");
    }
    c->done = done;
    c->arg = arg;
    tether_tie(c, req, &c->req);
    record_wait(req, WAIT_COMMIT);
    cluster_propose(worker_of(req)->cluster, &c->proposal);
}

void auth_propose(struct http_request *req, const char *op, json_t *args, auth_proposed_cb *done, void *arg)
{
    struct why why = { "" };
    enum err e = account_change_check(req, op, args, &why);
    if (e) {
        json_decref(args);
        done(req, e, &why, NULL, arg);
    } else {
        propose_proven(req, op, args, done, arg);
    }
}
