/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a storage location continue in a folder or bucket that has none of its data: on a new disk, or at a
 * new address (pantera/blob/identity.h). */
#include "api/repositories/storage_adoption.h"

#include <stdio.h>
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

/* The leader renews markers only in a place that has passed the test. */
static bool leader_has_data(const struct worker *w, const char *store)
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

/* --- buckets: test → write a marker of adoption → test again, which lets this node use the bucket --- */

struct bucket_adoption {
    struct http_request *req; /* NULL: the client has left */
    struct blob_store *store;
    struct blob_put put;
    char key[96];
    bool is_allowed, has_written;
};

static void bucket_adoption_end(struct bucket_adoption *a, enum err e, const struct why *why)
{
    if (a->req && e != OK)
        reply_fail_text(a->req, ERR_CONFLICT, "the bucket was not adopted: %s", why_text(why, e));
    else if (a->req)
        adoption_reply(a->req);
    blob_store_close(a->store);
    tether_free(a);
}

static void on_bucket_verified(void *adoption, enum err e, const struct why *why);

static void on_bucket_marked(struct blob_put *put, enum err e, const struct why *why, void *adoption)
{
    struct bucket_adoption *a = adoption;

    a->has_written = true;
    if (e == OK)
        bucket_verify(a->store, true, on_bucket_verified, a);
    else
        bucket_adoption_end(a, e, why);
}

static void on_bucket_verified(void *adoption, enum err e, const struct why *why)
{
    struct bucket_adoption *a = adoption;
    struct why problem = { "" };

    if (e != ERR_STORE_DOWN || a->has_written) {
        bucket_adoption_end(a, e, why);
        return;
    }
    if (a->is_allowed)
        e = blob_put_begin(a->store, &a->put, a->key, 0, 0, &problem);
    else
        e = fail(&problem, ERR_CONFLICT,
                 "another node has just written to the real one. Make the address lead to the same bucket on "
                 "this node. If it was lost moments ago, try again");
    if (e == OK)
        blob_put_finish(&a->put, on_bucket_marked, a);
    else
        bucket_adoption_end(a, e, &problem);
}

static void bucket_adopt(struct http_request *req, const char *store, bool is_allowed)
{
    struct worker *w = worker_of(req);
    struct bucket_adoption *a = tether_new(sizeof *a);
    struct blob_identity identity;
    struct why why = { "" };

    tether_tie(a, req, &a->req);
    a->is_allowed = is_allowed;
    bucket_identity_get(w->reader, cluster_name(w->cluster), store, &identity);
    snprintf(a->key, sizeof a->key, ADOPTION_KEY_PREFIX "%s", identity.claims[CLAIM_ARTIFACTS]);
    enum err e = registry_store_open(w, store, &a->store, &why);
    if (e == OK)
        bucket_verify(a->store, true, on_bucket_verified, a);
    else
        bucket_adoption_end(a, e, &why);
}

/* --- the route --- */

void storage_adoption_post(struct http_request *req)
{
    struct worker *w = worker_of(req);
    const char *store = req->params[0], *path = storage_folder(w->reader, &req->arena, store);
    struct storage_claim claim;

    if (!storage_claim_get(w->reader, store, CLAIM_ARTIFACTS, &claim) || claim.is_deleted) {
        reply_fail_text(req, ERR_NOT_FOUND, "there is no storage location '%.100s'", store);
        return;
    }
    /* Two places would split the files. */
    bool is_allowed = cluster_alone(w->cluster) || !leader_has_data(w, store);
    if (!path) {
        bucket_adopt(req, store, is_allowed);
        return;
    }
    struct adoption *a = adoption_new(req, store, path, adoption_reply);
    if (!is_allowed) {
        a->store = strdup(store);
        check(a->store != NULL);
    }
    work_submit(&a->work, &w->loop, adoption_run, on_adopted);
}
