/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers damaged objects, and downloads that they have broken off. The cluster's notes are claims of no
 * node, like those of proxy/unverified.c, because those rows are replicated, outlast restarts and expire. */
#include "src/registry/read/damage.h"

#include <stdio.h>

#include "pantera/base/log.h"
#include "pantera/http/tether.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/mend.h"
#include "src/registry/write/staging.h"

#define NOTE_TOKEN "damaged"
#define DOWNLOAD_NOTE "//damaged/%s" /* No file can have this path. */
enum {
    NO_REPOSITORY = 0, /* has the notes about objects, because repositories share them */
    OBJECT_NOTE_MS = 7 * 24 * 3600 * 1000,
    /* Clients resume within minutes. A longer time would hinder readers of ranges after a repair. */
    DOWNLOAD_NOTE_MS = 3600 * 1000,
};

/* --- objects --- */

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static json_t *damaged; /* its members are the keys; no key is used for another object later */

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
    damaged = json_object();
}

void object_note_damaged(const char *key)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    json_object_set_new(damaged, key, json_true());
    uv_mutex_unlock(&lock);
}

json_t *object_damage_claim(const char *key)
{
    return note_args(NO_REPOSITORY, key, NOTE_TOKEN, OBJECT_NOTE_MS);
}

bool object_is_damaged(struct worker *w, const char *key)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    bool found = json_object_get(damaged, key) != NULL;
    uv_mutex_unlock(&lock);
    return found || note_exists(w, NO_REPOSITORY, key);
}

void object_note_intact(struct worker *w, const char *key)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    json_object_del(damaged, key);
    uv_mutex_unlock(&lock);
    if (note_exists(w, NO_REPOSITORY, key))
        registry_release(w, NO_REPOSITORY, key, NOTE_TOKEN);
}

/* --- downloads --- */

struct note_write { /* outlives the request */
    struct proposal proposal;
    struct worker *worker;
    char key[KEY_SIZE];
    struct http_request *req;
    void (*done)(void *arg);
    void *arg;
};

static void note_propose(struct note_write *note, json_t *args, void (*on_done)(struct proposal *p))
{
    note->proposal = (struct proposal){
        .op = "fetch.claim", .args = args, .home = &note->worker->loop, .on_done = on_done
    };
    cluster_propose(note->worker->cluster, &note->proposal);
}

/* Without the cluster's note, at least this node refuses ranges. */
static void note_end(struct note_write *note)
{
    struct proposal *p = &note->proposal;

    if (p->err != OK) {
        log_warn("registry",
                 "cannot record that a file is damaged, so other nodes may let clients resume a corrupt "
                 "download: %s",
                 why_text(&p->why, p->err));
        object_note_damaged(note->key);
    }
    if (note->req)
        note->done(note->arg);
    tether_free(note);
}

static void on_object_noted(struct proposal *p)
{
    json_decref(p->result);
    note_end(container_of(p, struct note_write, proposal));
}

static void on_download_noted(struct proposal *p)
{
    struct note_write *note = container_of(p, struct note_write, proposal);

    json_decref(p->result);
    if (p->err == OK)
        note_propose(note, object_damage_claim(note->key), on_object_noted);
    else
        note_end(note);
}

void damaged_download_note(struct http_request *req, int64_t repo_id, const char *path, const char *key,
                           void (*done)(void *arg), void *arg)
{
    struct note_write *note = tether_new(sizeof *note);
    const char *name = arena_printf(&req->arena, DOWNLOAD_NOTE, path);

    note->worker = worker_of(req);
    snprintf(note->key, sizeof note->key, "%s", key);
    note->done = done;
    note->arg = arg;
    tether_tie(note, req, &note->req);
    note_propose(note, note_args(repo_id, name, NOTE_TOKEN, DOWNLOAD_NOTE_MS), on_download_noted);
}

bool damaged_download_is_resumed(struct http_request *req, int64_t repo_id, const char *path)
{
    return request_may_resume(req) &&
           note_exists(worker_of(req), repo_id, arena_printf(&req->arena, DOWNLOAD_NOTE, path));
}
