/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the notes of damaged_download.h as claims of no node, like those of proxy/unverified.c. A note names
 * the content and not the object, because a client's part stays wrong after the object has been replaced. */
#include "src/registry/read/damaged_download.h"

#include <stdio.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/http/tether.h"
#include "pantera/meta/artifacts/upstream.h"

#define KEY_PREFIX "//damaged/"
enum {
    KEY_BYTES = sizeof KEY_PREFIX + 64,
    NO_REPOSITORY = 0, /* Repositories share objects. */
    /* Clients resume within minutes. A longer time would hinder readers of ranges after a repair. */
    RANGE_REFUSAL_MS = 3600 * 1000,
};

struct note_write { /* outlives the request */
    struct proposal proposal;
    struct http_request *req;
    void (*done)(void *arg);
    void *arg;
};

static void key_format(const unsigned char sha256[32], char ret[KEY_BYTES])
{
    char hex[65];

    hex_encode(sha256, 32, hex);
    snprintf(ret, KEY_BYTES, KEY_PREFIX "%s", hex);
}

static void on_written(struct proposal *p)
{
    struct note_write *note = container_of(p, struct note_write, proposal);

    if (p->err != OK)
        log_warn("registry", "a client may complete a damaged download: %s", why_text(&p->why, p->err));
    json_decref(p->result);
    if (note->req)
        note->done(note->arg);
    tether_free(note);
}

void damaged_download_note(struct http_request *req, const unsigned char sha256[32], void (*done)(void *arg),
                           void *arg)
{
    struct worker *w = worker_of(req);
    struct note_write *note = tether_new(sizeof *note);
    char key[KEY_BYTES];

    key_format(sha256, key);
    json_t *args = claim_args(w, NO_REPOSITORY, key, "damaged", RANGE_REFUSAL_MS);
    json_object_set_new(args, "node", json_integer(CLAIM_OF_NO_NODE));
    note->done = done;
    note->arg = arg;
    note->proposal =
        (struct proposal){ .op = "fetch.claim", .args = args, .home = &w->loop, .on_done = on_written };
    tether_tie(note, req, &note->req);
    cluster_propose(w->cluster, &note->proposal);
}

bool damaged_download_is_recent(struct worker *w, const unsigned char sha256[32])
{
    char key[KEY_BYTES];

    key_format(sha256, key);
    return fetch_claim_node(w->reader, NO_REPOSITORY, key, clock_wall_ms()) == CLAIM_OF_NO_NODE;
}
