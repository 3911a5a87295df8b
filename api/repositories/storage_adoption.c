/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a storage location continue in a folder that has none of its data: on a new disk, or at a new address
 * (pantera/blob/identity.h). */
#include "api/repositories/storage_adoption.h"

#include <string.h>

#include "api/handlers.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/http/tether.h"
#include "pantera/registry/identity.h"
#include "pantera/registry/owner.h"

struct adoption {
    struct http_request *req; /* NULL: the client has left */
    void (*then)(struct http_request *req);
    struct work work;
    char *path;
    struct blob_identity identity;
    char *store; /* set if the folder must only be tested */
    enum err err;
    struct why why;
};

static void adoption_run(struct work *work)
{
    struct adoption *a = container_of(work, struct adoption, work);

    if (!a->store)
        a->err = folder_adopt(a->path, &a->identity, &a->why);
    else if (folder_verify(a->store, a->path, &a->identity, NULL) != OK)
        a->err = fail(&a->why, ERR_CONFLICT,
                      "the folder was not adopted, because another node has just written to the real one. "
                      "Mount the same volume at '%.70s' on this node. If it was lost moments ago, try again",
                      a->path);
}

static void on_adopted(struct work *work)
{
    struct adoption *a = container_of(work, struct adoption, work);

    if (a->req && a->err != OK)
        reply_fail(a->req, a->err, &a->why);
    else if (a->req)
        a->then(a->req);
    free(a->path);
    free(a->store);
    tether_free(a);
}

static struct adoption *adoption_new(struct http_request *req, const char *store, const char *path,
                                     void (*then)(struct http_request *req))
{
    const struct worker *w = worker_of(req);
    struct adoption *a = tether_new(sizeof *a);

    tether_tie(a, req, &a->req);
    a->then = then;
    a->path = strdup(path);
    check(a->path != NULL);
    storage_identity_get(w->reader, cluster_name(w->cluster), store, &a->identity);
    return a;
}

void storage_folder_adopt(struct http_request *req, const char *store, const char *path,
                          void (*then)(struct http_request *req))
{
    work_submit(&adoption_new(req, store, path, then)->work, &worker_of(req)->loop, adoption_run, on_adopted);
}

/* The leader renews markers only in a folder that has passed the test. */
static bool leader_has_folder(const struct worker *w, const char *store)
{
    for (enum claim_subject subject = CLAIM_ARTIFACTS; subject <= CLAIM_BACKUPS; subject++) {
        struct storage_claim claim;
        struct marker m;
        if (storage_claim_get(w->reader, store, subject, &claim) && marker_read(claim.marker, &m) &&
            clock_wall_ms() < m.time_ms + marker_silence_ms(m.interval_s))
            return true;
    }
    return false;
}

static void adoption_reply(struct http_request *req)
{
    api_done_204(req, NULL);
}

void storage_adoption_post(struct http_request *req)
{
    struct worker *w = worker_of(req);
    const char *store = req->params[0], *path = storage_folder(w->reader, &req->arena, store);

    if (!path) {
        reply_fail_text(req, ERR_NOT_FOUND, "there is no storage location '%.100s' of type fs", store);
        return;
    }
    struct adoption *a = adoption_new(req, store, path, adoption_reply);
    if (!cluster_alone(w->cluster) && leader_has_folder(w, store)) { /* Two folders would split the files. */
        a->store = strdup(store);
        check(a->store != NULL);
    }
    work_submit(&a->work, &w->loop, adoption_run, on_adopted);
}
