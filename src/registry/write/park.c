/* SPDX-License-Identifier: Apache-2.0 */
/* Writes an index that a full bucket has rejected to the replica, one piece per operation (ADR 0031). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/parked.h"
#include "src/registry/write/staging.h"

struct parking {
    struct stage *stage;
    struct proposal proposal;
    struct sha256_state sha256; /* Its size tells how many bytes have been proposed. */
    void (*done)(struct stage *s, enum err e, const struct why *why);
    size_t size;
    char data[];
};

/* A folder needs no parking, because it keeps a reserve for indexes. */
struct parking *parking_new(struct stage *s, const void *data, size_t size)
{
    if (!s->store || !blob_is_bucket(s->store->blobs))
        return NULL;
    struct parking *p = malloc(sizeof *p + size);
    check(p != NULL);
    *p = (struct parking){ .stage = s, .size = size };
    memcpy(p->data, data, size);
    return p;
}

void parking_free(struct parking *p)
{
    free(p);
}

static void piece_propose(struct parking *p);

static void on_piece_parked(struct proposal *proposal)
{
    struct parking *p = container_of(proposal, struct parking, proposal);
    struct stage *s = p->stage;

    json_decref(proposal->result);
    if (proposal->err == OK && p->sha256.size < p->size) {
        piece_propose(p);
        return;
    }
    s->blob.size = (int64_t)p->size;
    s->blob.digests = (struct digest_values){ .kinds = DIGEST_SHA256 };
    sha256_end(&p->sha256, s->blob.digests.sha256);
    p->done(s, proposal->err, &proposal->why);
}

static void piece_propose(struct parking *p)
{
    struct worker *w = p->stage->worker;
    size_t position = p->sha256.size, left = p->size - position;
    size_t size = left < PARKED_PIECE_BYTES ? left : PARKED_PIECE_BYTES;
    struct arena a;

    sha256_more(&p->sha256, p->data + position, size);
    arena_init(&a);
    p->proposal = (struct proposal){
        .op = "object.park",
        .home = &w->loop,
        .on_done = on_piece_parked,
        .args = json_pack("{s:s, s:I, s:s}", "key", p->stage->wait.key, "position", (json_int_t)position,
                          "data", base64_encode(&a, p->data + position, size)),
    };
    arena_release(&a);
    cluster_propose(w->cluster, &p->proposal);
}

void parking_run(struct parking *p, void (*done)(struct stage *s, enum err e, const struct why *why))
{
    p->done = done;
    sha256_begin(&p->sha256);
    piece_propose(p);
}
