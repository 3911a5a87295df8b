/* SPDX-License-Identifier: Apache-2.0 */
/* Writes bytes to a repository's store under a reserved key, before they have
 * a name.
 *
 *   KEY ──→ RECV ──→ SEAL ──→ (PARK) ──→ CHECK ──→ READY          any → BROKEN, see stage_finish
 *
 *   KEY     waits on a reserved key (keys.c), mostly not at all; accepts bytes already
 *   RECV    fills one buffer while the store writes the other
 *   SEAL    waits until the store has made the bytes durable
 *   PARK    only if a full bucket has rejected an index: writes its bytes to the replica (park.c)
 *   CHECK   if an older object has the same bytes, asks the store whether it still exists. If not,
 *           artifact.put replaces it by ours, or blob.replace if our object gets no name. A bucket is
 *           already asked during SEAL, as soon as the digest is known
 *   READY   until a commit names it (commit.c) or it is dropped
 *
 * Memory: two buffers, each of at most 256 KiB and a chunk. Among many uploads, each has only a chunk. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/memory.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/ledger.h"
#include "src/registry/internal.h"
#include "src/registry/write/staging.h"

#define STAGE_FULL KIB(256)
#define STAGE_SMALL KIB(32)
/* A larger object enters the node's cache only when somebody reads it, because it displaces many others. */
#define KEEP_BYTES_MAX MIB(32)

static void stage_free(struct stage *s)
{
    if (s->store)
        store_unref(s->worker->registry, s->store);
    free(s->buffers[0].data);
    free(s->buffers[1].data);
    if (s->has_large_buffers)
        memory_release(MEMORY_BUFFERS, 2 * STAGE_FULL);
    parking_free(s->parking);
    free(s->store_name);
    free(s);
}

/* --- blob.replace: repairs a missing object if the upload gets no name (the version exists) --- */

struct repair {
    struct proposal proposal;
    char key[KEY_SIZE];
    commit_cb *done;
    void *arg;
};

static void on_repaired(struct proposal *p)
{
    struct repair *r = container_of(p, struct repair, proposal);

    if (p->err)
        keys_abandon(r->key, p->home);
    if (r->done)
        r->done(p->err, &p->why, r->arg);
    json_decref(p->result);
    free(r);
}

bool stage_can_repair(const struct stage *s)
{
    return s && s->state == STAGE_READY && s->missing[0] && s->wait.key[0] && !s->adopted;
}

void stage_repair(struct stage *s, commit_cb *done, void *arg)
{
    struct repair *r = calloc(1, sizeof *r);
    char hex[65];

    check(r && stage_can_repair(s));
    hex_encode(s->blob.digests.sha256, 32, hex);
    memcpy(r->key, s->wait.key, KEY_SIZE);
    s->wait.key[0] = 0;
    r->done = done;
    r->arg = arg;
    r->proposal = (struct proposal){
        .op = "blob.replace",
        .home = &s->worker->loop,
        .on_done = on_repaired,
        .args = json_pack("{s:s, s:s, s:s, s:s}", "store", s->store_name, "sha256", hex, "key", r->key,
                          "replaces", s->missing),
    };
    cluster_propose(s->worker->cluster, &r->proposal);
}

/* Gives up the key and its object, unless a commit has named the object. */
static void stage_end(struct stage *s)
{
    if (s->blob_open)
        blob_put_abort(&s->blob);
    if (s->adopted)
        s->wait.key[0] = 0;
    if (stage_can_repair(s))
        stage_repair(s, NULL, NULL);
    else if (s->wait.key[0] && s->touched)
        keys_abandon(s->wait.key, &s->worker->loop);
    else if (s->wait.key[0])
        keys_give_back(s->store_name, s->wait.key);
    stage_free(s);
}

/* Frees a dropped stage when no callback is pending. */
static void stage_let_go(struct stage *s)
{
    if (!s->told && !s->waiting && !s->checking && s->state != STAGE_PARK)
        stage_end(s);
}

/* --- callbacks, never inside the caller's call --- */

static void stage_tell(struct stage *s)
{
    void (*on_room)(struct stage *, void *) = s->on_room;
    stage_cb *done = s->done;

    if (on_room) {
        s->on_room = NULL;
        on_room(s, s->room_arg);
        return; /* `s` may be gone */
    }
    if (done && (s->state == STAGE_READY || s->state == STAGE_BROKEN)) {
        s->done = NULL;
        done(s, s->err, &s->why, s->done_arg);
    }
}

static void on_told(struct task *task)
{
    struct stage *s = container_of(task, struct stage, task);

    s->told = false;
    if (s->dropped)
        stage_let_go(s);
    else
        stage_tell(s);
}

static void stage_tell_later(struct stage *s)
{
    if (s->told)
        return;
    s->told = true;
    s->task.run = on_told;
    loop_post(&s->worker->loop, &s->task);
}

void stage_break(struct stage *s, enum err e, const struct why *why)
{
    if (s->state == STAGE_BROKEN)
        return;
    s->state = STAGE_BROKEN;
    s->err = e;
    if (why)
        s->why = *why;
    if (s->blob_open) {
        s->blob_open = false;
        blob_put_abort(&s->blob);
    }
    s->busy = false;
    stage_tell_later(s);
}

/* --- CHECK --- */

static void stage_ready(struct stage *s)
{
    s->state = STAGE_READY;
    s->etag[0] = '"';
    hex_encode(s->blob.digests.sha256, 32, s->etag + 1);
    s->etag[65] = '"';
}

static void on_twin(struct blob_check *twin, enum err e, const struct why *why)
{
    struct stage *s = twin->arg;
    struct why text;

    s->checking = false;
    if (e || object_is_bad(s->worker, twin->key)) {
        if (e == ERR_NOT_FOUND)
            object_lost(NULL, s->store_name, twin->key, why, &text);
        memcpy(s->missing, twin->key, KEY_SIZE);
    }
    if (s->state == STAGE_CHECK)
        stage_ready(s);
    if (s->dropped)
        stage_let_go(s);
    else if (s->state == STAGE_READY)
        stage_tell(s);
}

/* The older object with the same bytes may be missing or damaged. */
static void twin_check(struct stage *s)
{
    const char *key;
    struct arena a;
    int64_t size;

    arena_init(&a);
    if (blob_find(s->worker->reader, &a, s->store_name, s->blob.digests.sha256, &key, &size) == OK &&
        strlen(key) < KEY_SIZE &&
        (s->store || store_ref(s->worker->registry, s->store_name, &s->store, NULL) == OK)) {
        s->checking = s->has_twin = true;
        blob_check_content(s->store->blobs, &s->twin, key, size, s->blob.digests.sha256, on_twin, s);
    }
    arena_release(&a);
}

static void stage_check(struct stage *s)
{
    s->state = STAGE_CHECK;
    if (!s->has_twin)
        twin_check(s);
    if (s->checking)
        return;
    stage_ready(s);
    stage_tell_later(s);
}

/* --- PARK --- */

static void on_parked(struct stage *s, enum err e, const struct why *why)
{
    if (e)
        stage_break(s, e, why);
    else
        stage_check(s);
}

/* An upload of unknown size counts as half done. So other files give way only if they free more room than
 * the upload has had, and an endless one costs nothing on a nearly empty volume. */
static int64_t size_guess(const struct stage *s)
{
    return s->expected >= 0 ? s->expected : 2 * s->taken;
}

static void store_failed(struct stage *s, enum err e, const struct why *why)
{
    struct why advice = why ? *why : (struct why){ "" };

    if (e == ERR_CONFLICT) /* The key is taken, but a client would conclude that its file exists. */
        e = ERR_STORE_DOWN;
    if (e == ERR_NO_SPACE) {
        int64_t rest = size_guess(s) - s->taken;
        rejection_note(s->worker, s->store_name, s->writer, REJECTED_BY_STORE, rest > 0 ? rest : s->taken);
        snprintf(advice.text, sizeof advice.text, "%.180s; " DISK_ADVICE, why_text(why, e));
        why = &advice;
    }
    if (e != ERR_NO_SPACE || !s->parking) {
        stage_break(s, e, why);
        return;
    }
    if (s->blob_open)
        blob_put_abort(&s->blob);
    s->blob_open = false;
    s->state = STAGE_PARK;
    parking_run(s->parking, on_parked);
}

/* --- SEAL --- */

static void on_finished(struct blob_put *blob, enum err e, const struct why *why, void *arg)
{
    struct stage *s = arg;

    (void)blob;
    s->blob_open = false;
    if (e) {
        store_failed(s, e, why);
        return;
    }
    stage_check(s);
}

static void on_digested(struct blob_put *blob, void *arg)
{
    struct stage *s = arg;

    (void)blob;
    if (blob_is_bucket(s->store->blobs))
        twin_check(s);
    if (s->on_digested)
        s->on_digested(s, s->done_arg);
}

static void stage_seal(struct stage *s)
{
    s->state = STAGE_SEAL;
    for (unsigned i = 0; i < 2; i++) { /* the store has all bytes */
        free(s->buffers[i].data);
        s->buffers[i] = (struct stage_buffer){ 0 };
    }
    s->blob.on_digested = on_digested;
    blob_put_finish(&s->blob, on_finished, s);
}

/* --- RECV --- */

static void on_written(struct blob_put *blob, enum err e, const struct why *why, void *arg);

static void stage_pump(struct stage *s)
{
    struct stage_buffer *fill = &s->buffers[!s->writing];

    if (s->busy || s->state != STAGE_RECV)
        return;
    if (fill->size) {
        s->writing = !s->writing;
        s->busy = true;
        s->blob.keep_bytes_max = s->keep_bytes_max;
        blob_put_write(&s->blob, fill->data, fill->size, on_written, s);
    } else if (s->ended) {
        stage_seal(s);
    }
}

static void on_written(struct blob_put *blob, enum err e, const struct why *why, void *arg)
{
    struct stage *s = arg;

    (void)blob;
    s->busy = false;
    s->buffers[s->writing].size = 0;
    if (e) {
        store_failed(s, e, why);
        return;
    }
    stage_pump(s);
    if (s->on_room)
        stage_tell(s);
}

static void stage_recv(struct stage *s)
{
    struct why why = { "" };
    enum err e = blob_put_begin(s->store->blobs, &s->blob, s->wait.key, s->expected, s->kinds, &why);

    if (e) {
        stage_break(s, e, &why);
        return;
    }
    s->blob_open = s->touched = true;
    s->state = STAGE_RECV;
    stage_pump(s);
}

/* --- KEY --- */

static void on_key(struct key_wait *w)
{
    struct stage *s = container_of(w, struct stage, wait);

    s->waiting = false;
    if (w->err)
        w->key[0] = 0;
    if (s->dropped)
        stage_let_go(s);
    else if (w->err)
        stage_break(s, w->err, &w->why);
    else if (s->state == STAGE_KEY)
        stage_recv(s);
}

/* Refuses uploads before the disk is full: sign-in, deletion and documents of ours need the
 * rest. */
static enum err stage_room(struct stage *s, int64_t size, struct why *why)
{
    if (cluster_disk(s->worker->cluster) != DISK_OK)
        return fail(why, ERR_NO_SPACE,
                    "uploads are rejected because a server's disk is nearly full; " DISK_ADVICE);
    enum err e = blob_room(s->store->blobs, size, why);
    if (e == ERR_NO_SPACE && size > 0)
        rejection_note(s->worker, s->store_name, s->writer, REJECTED_BY_MEASURE, size);
    return e;
}

static void stage_open(struct stage *s, const struct repo *repo)
{
    const char *store = repo_entry_of(repo)->store;
    struct why why = { "" };
    enum err e;

    if (!store) {
        e = fail(&why, ERR_STORE_DOWN, "the repository's storage '%s' does not exist",
                 repo->storage ? repo->storage : "");
    } else if (repo->settings->build_cache && s->expected > repo->settings->quota) {
        e = build_cache_entry_refuses(s->expected, repo->settings->quota, &why);
    } else if (s->limit >= 0 && s->expected > s->limit) {
        e = fail(&why, ERR_TOO_BIG, "the upload exceeds the limit of %lld bytes", (long long)s->limit);
    } else {
        /* The store before the key: if its alias has changed, store_ref drops the reserved keys. */
        e = store_ref(s->worker->registry, store, &s->store, &why);
        if (!e && s->large)
            e = stage_room(s, s->expected, &why);
    }
    if (e) {
        stage_break(s, e, &why);
    } else if (keys_take(s->store_name, &s->wait)) {
        stage_recv(s);
    } else {
        s->waiting = true;
    }
}

static struct stage *stage_make(struct worker *w, const struct repo *repo, int64_t expected, int64_t limit,
                                unsigned kinds, bool large)
{
    struct stage *s = calloc(1, sizeof *s);
    const char *store = repo_entry_of(repo)->store;
    int64_t max = repo->settings->content_length_max;

    check(s != NULL);
    s->worker = w;
    s->expected = expected;
    s->limit = max > 0 && (limit < 0 || max < limit) ? max : limit;
    s->kinds = kinds | DIGEST_SHA256;
    s->large = large;
    bool is_cache = repository_kind(repo) == REPO_PROXY || repo->settings->build_cache;
    s->writer = (struct rejected_writer){ repo->id, is_cache };
    s->wait.home = &w->loop;
    s->wait.done = on_key;
    s->keep_bytes_max = KEEP_BYTES_MAX;
    s->store_name = strdup(store ? store : "");
    check(s->store_name != NULL);
    return s;
}

struct stage *stage_new(struct worker *w, const struct repo *repo, int64_t expected, int64_t limit,
                        unsigned kinds)
{
    struct stage *s = stage_make(w, repo, expected, limit, kinds, true);

    stage_open(s, repo);
    return s;
}

struct stage *stage_without_store(struct worker *w, const struct repo *repo, int64_t limit, unsigned kinds)
{
    struct stage *s = stage_make(w, repo, -1, limit, kinds, true);

    stage_break(s, ERR_STORE_DOWN, NULL);
    return s;
}

struct stage *stage_adopt(struct worker *w, const char *store, const char *key, int64_t size,
                          const struct digest_values *digests, stage_cb *done, void *arg)
{
    struct stage *s = calloc(1, sizeof *s);

    check(s && strlen(key) < KEY_SIZE);
    s->worker = w;
    s->adopted = s->ended = true;
    s->store_name = strdup(store);
    check(s->store_name != NULL);
    memcpy(s->wait.key, key, strlen(key) + 1);
    s->blob.size = size;
    s->blob.digests = *digests;
    s->done = done;
    s->done_arg = arg;
    stage_check(s);
    return s;
}

/* --- the producer's side --- */

static void buffer_append(struct stage_buffer *b, const void *data, size_t size)
{
    if (b->size + size > b->capacity) {
        size_t capacity = b->capacity ? b->capacity : KIB(4);
        while (capacity < b->size + size)
            capacity *= 2;
        b->data = realloc(b->data, capacity);
        check(b->data != NULL);
        b->capacity = capacity;
    }
    memcpy(b->data + b->size, data, size);
    b->size += size;
}

static bool buffer_has_room(struct stage *s)
{
    size_t size = s->buffers[!s->writing].size;

    if (size >= STAGE_SMALL && !s->has_large_buffers)
        s->has_large_buffers = memory_reserve(MEMORY_BUFFERS, 2 * STAGE_FULL);
    return size < (s->has_large_buffers ? STAGE_FULL : STAGE_SMALL);
}

bool stage_write(struct stage *s, const void *data, size_t size, void (*on_room)(struct stage *s, void *arg),
                 void *arg)
{
    struct why why = { "" };
    struct stage_buffer *fill = &s->buffers[!s->writing];
    enum err e;

    check(!s->ended);
    if (s->state == STAGE_BROKEN)
        return true; /* stage_finish reports the error */
    s->taken += (int64_t)size;
    if (s->limit >= 0 && s->taken > s->limit) {
        stage_break(
            s, fail(&why, ERR_TOO_BIG, "the upload exceeds the limit of %lld bytes", (long long)s->limit),
            &why);
        return true;
    }
    if (s->large && s->store && (e = blob_room(s->store->blobs, (int64_t)size, &why))) {
        rejection_note(s->worker, s->store_name, s->writer, REJECTED_BY_MEASURE, size_guess(s));
        stage_break(s, e, &why);
        return true;
    }
    if (size)
        buffer_append(fill, data, size);
    stage_pump(s);
    if (s->state == STAGE_BROKEN || buffer_has_room(s))
        return true;
    s->on_room = on_room;
    s->room_arg = arg;
    return false;
}

enum err stage_err(const struct stage *s)
{
    return s->err;
}

void stage_finish(struct stage *s, stage_cb *done, void *arg)
{
    check(!s->ended);
    s->ended = true;
    s->on_room = NULL;
    s->done = done;
    s->done_arg = arg;
    if (s->state == STAGE_BROKEN)
        stage_tell_later(s);
    else
        stage_pump(s);
}

void stage_drop(struct stage *s)
{
    if (!s)
        return;
    s->dropped = true;
    s->on_room = NULL;
    s->done = NULL;
    if (s->blob_open) {
        s->blob_open = false;
        blob_put_abort(&s->blob);
    }
    stage_let_go(s);
}

void stage_named(struct stage *s)
{
    s->wait.key[0] = 0;
    stage_drop(s);
}

void stage_worthless(struct stage *s)
{
    keys_forget(s->store_name);
}

int64_t stage_size(const struct stage *s)
{
    return s->blob.size;
}

const struct digest_values *stage_digests(const struct stage *s)
{
    return &s->blob.digests;
}

const char *stage_etag(const struct stage *s)
{
    return s->etag;
}

struct stage *stage_bytes(struct worker *w, const struct repo *repo, const void *data, size_t size,
                          unsigned kinds, stage_cb *done, void *arg)
{
    struct stage *s = stage_make(w, repo, (int64_t)size, -1, kinds, false);

    stage_open(s, repo);
    if (!stage_write(s, data, size, NULL, NULL))
        s->on_room = NULL; /* there is nothing more to write */
    stage_finish(s, done, arg);
    return s;
}

struct stage *stage_index(struct worker *w, const struct repo *repo, const void *data, size_t size,
                          stage_cb *done, void *arg)
{
    struct stage *s = stage_bytes(w, repo, data, size, 0, done, arg);

    s->parking = parking_new(s, data, size);
    return s;
}

static void set_digest(json_t *args, const char *name, const void *data, size_t size)
{
    char hex[129];

    hex_encode(data, size, hex);
    json_object_set_new(args, name, json_string(hex));
}

json_t *stage_args(const struct stage *s, const char *path, const char *content_type)
{
    const struct digest_values *d = &s->blob.digests;
    json_t *args = json_pack("{s:s, s:s, s:s, s:I, s:s?}", "path", path, "store", s->store_name, "key",
                             s->wait.key, "size", (json_int_t)s->blob.size, "content_type", content_type);

    if (!args)
        return NULL;
    if (s->missing[0])
        json_object_set_new(args, "replaces", json_string(s->missing));
    set_digest(args, "sha256", d->sha256, 32);
    if (d->kinds & DIGEST_SHA1)
        set_digest(args, "sha1", d->sha1, 20);
    if (d->kinds & DIGEST_MD5)
        set_digest(args, "md5", d->md5, 16);
    if (d->kinds & DIGEST_SHA512)
        set_digest(args, "sha512", d->sha512, 64);
    return args;
}
