/* SPDX-License-Identifier: Apache-2.0 */
/* Claims, rows that expire: which node does the work for a path. */
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/write/staging.h"

struct claim {
    struct proposal proposal;
    registry_claim_cb *done; /* NULL: a release */
    void *arg;
};

static void on_answered(struct proposal *p)
{
    struct claim *c = container_of(p, struct claim, proposal);
    bool granted = json_is_true(json_object_get(p->result, "granted"));

    json_decref(p->result);
    if (c->done)
        c->done(granted, p->err, &p->why, c->arg);
    free(c);
}

static void propose(struct worker *w, const char *op, json_t *args, registry_claim_cb *done, void *arg)
{
    struct claim *c = calloc(1, sizeof *c);

    check(c && args);
    c->done = done;
    c->arg = arg;
    c->proposal = (struct proposal){ .op = op, .args = args, .home = &w->loop, .on_done = on_answered };
    cluster_propose(w->cluster, &c->proposal);
}

json_t *claim_args(const struct worker *w, int64_t repo_id, const char *path, const char *token,
                   unsigned ttl_ms)
{
    char incarnation[33];

    registry_incarnation(incarnation);
    return json_pack("{s:I, s:s, s:i, s:s, s:s, s:i}", "repo_id", (json_int_t)repo_id, "path", path, "node",
                     cluster_node_id(w->cluster), "incarnation", incarnation, "token", token, "ttl_ms",
                     (int)ttl_ms);
}

void registry_claim(struct worker *w, int64_t repo_id, const char *path, const char *token, unsigned ttl_ms,
                    registry_claim_cb *done, void *arg)
{
    propose(w, "fetch.claim", claim_args(w, repo_id, path, token, ttl_ms), done, arg);
}

json_t *note_args(int64_t repo_id, const char *name, const char *token, int life_ms)
{
    return json_pack("{s:I, s:s, s:i, s:s, s:s, s:i}", "repo_id", (json_int_t)repo_id, "path", name, "node",
                     CLAIM_OF_NO_NODE, "incarnation", "", "token", token, "ttl_ms", life_ms);
}

void note_submit(struct worker *w, int64_t repo_id, const char *name, int life_ms)
{
    propose(w, "fetch.claim", note_args(repo_id, name, "note", life_ms), NULL, NULL);
}

bool note_exists(struct worker *w, int64_t repo_id, const char *name)
{
    return fetch_claim_node(w->reader, repo_id, name, clock_wall_ms()) == CLAIM_OF_NO_NODE;
}

enum fetcher registry_fetcher(struct worker *w, const struct repo *proxy, const char *path)
{
    if (flight_is_running(proxy->id, path))
        return FETCHER_THIS_NODE;
    return fetch_claim_node(w->reader, proxy->id, path, clock_wall_ms()) > 0 ? FETCHER_OTHER_NODE
                                                                             : FETCHER_NONE;
}

void registry_release(struct worker *w, int64_t repo_id, const char *path, const char *token)
{
    json_t *args = json_pack("{s:I, s:s, s:s}", "repo_id", (json_int_t)repo_id, "path", path, "token", token);

    propose(w, "fetch.release", args, NULL, NULL);
}
