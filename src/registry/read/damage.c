/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers downloads that damage has broken off. The notes are claims of no node, like those of
 * proxy/unverified.c, because those rows are replicated, outlast restarts and expire. */
#include "src/registry/read/damage.h"

#include "pantera/base/log.h"
#include "pantera/http/tether.h"
#include "pantera/registry/ledger.h"

#define NOTE_TOKEN "damaged"
#define DOWNLOAD_NOTE "//damaged/%s" /* No file can have this path. */
/* Clients resume within minutes. A longer time would hinder readers of ranges after a repair. */
enum { DOWNLOAD_NOTE_MS = 3600 * 1000 };

struct note_write { /* outlives the request */
    struct proposal proposal;
    struct worker *worker;
    struct http_request *req;
    void (*done)(void *arg);
    void *arg;
};

static void on_object_noted(void *arg)
{
    struct note_write *note = arg;

    if (note->req)
        note->done(note->arg);
    tether_free(note);
}

/* Without the cluster's notes, at least this node refuses ranges, because its ledger has the object. */
static void on_download_noted(struct proposal *p)
{
    struct note_write *note = container_of(p, struct note_write, proposal);

    json_decref(p->result);
    if (p->err == OK) {
        ledger_flush(note->worker, on_object_noted, note);
        return;
    }
    log_warn(
        "registry",
        "cannot record that a file is damaged, so other nodes may let clients resume a corrupt download: %s",
        why_text(&p->why, p->err));
    on_object_noted(note);
}

void damaged_download_note(struct http_request *req, int64_t repo_id, const char *path,
                           void (*done)(void *arg), void *arg)
{
    struct note_write *note = tether_new(sizeof *note);
    const char *name = arena_printf(&req->arena, DOWNLOAD_NOTE, path);

    note->worker = worker_of(req);
    note->done = done;
    note->arg = arg;
    tether_tie(note, req, &note->req);
    note->proposal = (struct proposal){ .op = "fetch.claim",
                                        .args = note_args(repo_id, name, NOTE_TOKEN, DOWNLOAD_NOTE_MS),
                                        .home = &note->worker->loop,
                                        .on_done = on_download_noted };
    cluster_propose(note->worker->cluster, &note->proposal);
}

bool damaged_download_is_resumed(struct http_request *req, int64_t repo_id, const char *path)
{
    return request_may_resume(req) &&
           note_exists(worker_of(req), repo_id, arena_printf(&req->arena, DOWNLOAD_NOTE, path));
}
