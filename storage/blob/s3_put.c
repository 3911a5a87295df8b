/* SPDX-License-Identifier: Apache-2.0 */
/* Writing to a bucket. Bytes are copied into part buffers on the loop and digested on the
 * pool. An object that fits one part is sent with one PUT, a larger one as a multipart upload with up
 * to three parts in memory: one is filled while two are sent.
 *
 * libs3 has no multipart uploads. Its parts are "sent" into a file, and completing is one PUT of that file.
 *
 * A part that outgrows WINDOW_BYTES reserves its memory. If the node has none, the part goes through that
 * window into a file. It returns into memory when it can be sent, so no upload waits for another's client.
 *
 * The signature of a request covers the SHA-256 of its body (Signature Version 4, x-amz-content-sha256).
 * The object's digest gives that of the first part. Each later part is hashed again, by another thread.
 *
 *   part:  FREE ─> FILLING ──full or finish──> CLOSED ──digested──> READY ──has its hash──> SENDING ─> FREE
 *   put:   PLAIN ──second part needed──> CREATING ──upload id──> PARTS ──all sent──> COMPLETING
 *            └──finish with one part──> SINGLE
 *   A put that fails or is aborted waits for its calls, then deletes the upload (ABORTING). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "answer.h"
#include "pantera/base/resources.h"
#include "pantera/base/spool.h"
#include "pantera/base/text.h"
#include "s3.h"
#include "staged_file.h"

enum { BUFFERS = 3, HASH_BYTES = 256 << 10, XML_BYTES = 4 << 20 };
enum { WINDOW_BYTES = 128 << 10, MEMORY_POLL_MS = 20 };

enum part_state { PART_FREE, PART_FILLING, PART_CLOSED, PART_READY, PART_SENDING };
enum put_state {
    PUT_PLAIN,
    PUT_CREATING,
    PUT_PARTS,
    PUT_SINGLE,
    PUT_COMPLETING,
    PUT_VERIFYING,
    PUT_DONE,
    PUT_ABORTING
};

struct s3_put;
struct part {
    struct s3_call call;
    struct work work;
    enum { HASH_MISSING, HASH_RUNNING, HASH_KNOWN } hash_state; /* tells whether `hash` is ready */
    struct s3_put *put;
    enum part_state state;
    unsigned number; /* from 1 */
    char *data;
    size_t capacity, size, hashed;
    enum memory_share share; /* has `capacity` reserved, unless it is MEMORY_NONE */
    char hash[65];
    char *query;
};

struct s3_put {
    struct work work;
    struct task later;
    struct s3_store *store;
    struct blob_put *put; /* NULL: aborted, or on_finished has been called */
    char key[96];
    int64_t expected, total;
    enum put_state state;
    struct part parts[BUFFERS];
    unsigned last_number; /* of the newest part */
    json_t *etags;        /* by part number - 1; null until the part has arrived */
    unsigned sent_count;
    char *upload_query;     /* "uploadId=...", or NULL */
    struct s3_call control; /* create, single, complete, verify, abort */
    struct buf xml;
    char xml_hash[65];
    struct staged_file *staged; /* has the parts if the protocol cannot send them; or NULL */
    bool staging;               /* a part is being written there */
    unsigned calls;             /* counts the running S3 calls and the running hashes of parts */
    struct part *spooled;       /* the newest part, while its beginning is in the file; or NULL */
    struct s3_delay memory_poll;
    bool spooling; /* spool_work or memory_poll runs, and counts as a call */
    /* used by the pool while `spooling` */
    struct work spool_work;
    struct spool spool;
    enum err spool_err;
    /* used by the pool while `hashing` */
    struct digester *whole;
    struct part *hash_part;
    const char *hash_at;
    size_t hash_size;
    bool hash_last;
    char whole_hash[65]; /* up to the end of the last digested part */
    /* used by the loop */
    const char *pending;
    size_t pending_size;
    enum err err;
    struct why why;
    bool hashing, later_posted, finishing, digested;
    void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg);
    void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg);
    void *arg;
};

static void put_step(struct s3_put *u);

static void put_fail(struct s3_put *u, enum err e, const struct why *why)
{
    if (u->err != OK)
        return;
    u->err = e;
    u->why = *why;
}

static void put_fail_text(struct s3_put *u, enum err e, const char *text)
{
    struct why why;
    put_fail(u, fail(&why, e, "%s upload: %s", u->store->protocol->name, text), &why);
}

/* --- part buffers --- */

static bool part_reserve(struct part *p, enum memory_share share)
{
    if (p->share == MEMORY_NONE && memory_reserve(share, p->capacity))
        p->share = share;
    return p->share != MEMORY_NONE;
}

static void part_unmap(struct part *p)
{
    if (p->data)
        munmap(p->data, p->capacity);
    if (p->share != MEMORY_NONE)
        memory_release(p->share, p->capacity);
    p->data = NULL;
    p->share = MEMORY_NONE;
}

/* mmap, not malloc: only filled pages use memory, and munmap returns them at once. */
static bool part_map(struct part *p, size_t capacity)
{
    if (p->data && p->capacity == capacity)
        return true;
    part_unmap(p);
    void *data = mmap(NULL, capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (data == MAP_FAILED)
        return false;
    p->data = data;
    p->capacity = capacity;
    return true;
}

static size_t round_up(size_t size, size_t unit)
{
    return (size + unit - 1) / unit * unit;
}

/* All parts but the last have the same size, because some servers demand it (Cloudflare R2). If the size of
 * the object is known, the parts are large enough for 10,000 to suffice. */
static size_t part_capacity(const struct s3_put *u, unsigned number)
{
    size_t size = u->store->part_bytes, most = S3_PART_MOST;
    if (u->expected >= 0 && u->expected <= (int64_t)size && number == 1)
        return u->expected ? (size_t)u->expected : 1;
    if (u->expected >= 0) {
        size_t least = round_up((size_t)(u->expected / 9000 + 1), 1 << 20);
        size = least > size ? least : size;
    }
    return size < most ? size : most;
}

static struct part *part_in(struct s3_put *u, enum part_state state)
{
    struct part *lowest = NULL;
    for (int i = 0; i < BUFFERS; i++) {
        struct part *p = &u->parts[i];
        if (p->state == state && (!lowest || p->number < lowest->number))
            lowest = p;
    }
    return lowest;
}

/* The part that is being filled, or a new one; NULL: wait until one has been sent. */
static struct part *part_to_fill(struct s3_put *u)
{
    struct part *p = part_in(u, PART_FILLING), *held = NULL;
    if (p)
        return p;
    if (u->spooled)
        return NULL;
    for (int i = 0; i < BUFFERS; i++) {
        if (u->parts[i].state != PART_FREE)
            held = &u->parts[i];
        else if (!p || u->parts[i].share != MEMORY_NONE)
            p = &u->parts[i];
    }
    size_t capacity = part_capacity(u, u->last_number + 1);
    /* Each upload may have one buffer: otherwise uploads could wait for each other. It gets more
     * only while the node's uploads use less than S3_BUFFERED_BYTES, and only in memory. */
    bool plenty = memory_reserved(MEMORY_PARTS_FILLING) + capacity <= S3_BUFFERED_BYTES;
    if (!p || (held && p->share == MEMORY_NONE && !plenty))
        return NULL;
    if (u->last_number == S3_PARTS_MOST) {
        put_fail_text(u, ERR_TOO_BIG,
                      "the upload needs more than 10,000 parts; send Content-Length, or raise the "
                      "storage's multipart.part-size");
        return NULL;
    }
    if (!part_map(p, capacity)) {
        put_fail_text(u, ERR_TOO_BIG, "out of memory");
        return NULL;
    }
    if (held && !part_reserve(p, MEMORY_PARTS_FILLING))
        return NULL;
    p->put = u;
    p->state = PART_FILLING;
    p->number = ++u->last_number;
    p->size = p->hashed = 0;
    p->hash_state = HASH_MISSING;
    return p;
}

/* The bytes that a part takes now. 0: its window must go to the file first. */
static size_t part_room(struct s3_put *u, struct part *p)
{
    size_t room = p->capacity - p->size, window = u->spool.size + WINDOW_BYTES;
    if (!u->spooled && p->size == WINDOW_BYTES && !part_reserve(p, MEMORY_PARTS_FILLING))
        u->spooled = p;
    if (p->share != MEMORY_NONE || p->capacity <= window)
        return room;
    return window - p->size;
}

static void take_pending(struct s3_put *u)
{
    while (u->pending_size && u->err == OK && !u->spooling) {
        struct part *p = part_to_fill(u);
        size_t room = p ? part_room(u, p) : 0;
        if (!room)
            return;
        size_t n = room < u->pending_size ? room : u->pending_size;
        memcpy(p->data + p->size, u->pending, n);
        p->size += n;
        u->total += (int64_t)n;
        u->pending += n;
        u->pending_size -= n;
        if (p->size == p->capacity)
            p->state = PART_CLOSED;
    }
}

/* --- a part without memory --- */

static void window_write(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, spool_work);
    struct part *p = u->spooled;
    if (u->spool.fd < 0) {
        u->spool.fd = spool_file_open(u->store->spool_dir);
        madvise(p->data, p->capacity, MADV_NOHUGEPAGE); /* a huge page is larger than the window */
    }
    u->spool_err = u->spool.fd < 0 ? ERR_IO : spool_write(&u->spool, p->data + u->spool.size, WINDOW_BYTES);
    madvise(p->data, p->capacity, MADV_DONTNEED);
}

static void part_load(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, spool_work);
    u->spool_err = spool_read(&u->spool, u->spooled->data);
    close(u->spool.fd);
    u->spool = (struct spool){ .fd = -1 };
}

static void spooling_end(struct s3_put *u)
{
    u->spooling = false;
    u->calls--;
    if (u->spool_err != OK)
        put_fail_text(u, ERR_UNAVAILABLE,
                      "cannot buffer the upload: this node has no free upload memory, and its cache folder "
                      "is full or failing; try again");
    put_step(u);
}

static void on_window_written(struct work *work)
{
    spooling_end(container_of(work, struct s3_put, spool_work));
}

static void on_part_loaded(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, spool_work);
    u->spooled = NULL;
    spooling_end(u);
}

static void on_memory_poll(struct s3_delay *delay)
{
    spooling_end(container_of(delay, struct s3_put, memory_poll));
}

/* True if there is a second part, or there will certainly be one. */
static bool needs_multipart(const struct s3_put *u)
{
    const struct part *first = &u->parts[0];
    return u->last_number > 1 || (u->last_number == 1 && first->state >= PART_CLOSED &&
                                  (u->pending_size || u->expected > (int64_t)first->capacity));
}

static void spool_step(struct s3_put *u)
{
    struct part *p = u->spooled;
    if (!p || u->spooling)
        return;
    bool window_full = p->state == PART_FILLING && p->size == u->spool.size + WINDOW_BYTES;
    bool sendable = p->state == PART_CLOSED && (u->finishing || needs_multipart(u));
    if (!window_full && !sendable)
        return;
    u->spooling = true;
    u->calls++;
    if (window_full)
        work_submit(&u->spool_work, u->store->base.loop, window_write, on_window_written);
    else if (part_reserve(p, MEMORY_PARTS_SENDING))
        work_submit(&u->spool_work, u->store->base.loop, part_load, on_part_loaded);
    else
        s3_delay_start(u->store, &u->memory_poll, MEMORY_POLL_MS, on_memory_poll);
}

/* --- digests, on the pool --- */

static void hash_run(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, work);
    unsigned char digest[32];
    digester_update(u->whole, u->hash_at, u->hash_size);
    if (!u->hash_last)
        return;
    digester_sha256_so_far(u->whole, digest);
    hex_encode(digest, sizeof digest, u->whole_hash);
    if (u->hash_part->number == 1)
        memcpy(u->hash_part->hash, u->whole_hash, sizeof u->whole_hash);
}

static void on_hashed(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, work);
    struct part *p = u->hash_part;
    u->hashing = false;
    p->hashed += u->hash_size;
    if (u->hash_last)
        p->state = PART_READY;
    if (u->hash_last && p->number == 1)
        p->hash_state = HASH_KNOWN;
    put_step(u);
}

static void part_hash_run(struct work *work)
{
    struct part *p = container_of(work, struct part, work);
    unsigned char digest[32];
    sha256(p->data, p->size, digest);
    hex_encode(digest, sizeof digest, p->hash);
}

static void on_part_hashed(struct work *work)
{
    struct part *p = container_of(work, struct part, work);
    p->hash_state = HASH_KNOWN;
    p->put->calls--;
    put_step(p->put);
}

static void part_hash_step(struct s3_put *u)
{
    for (struct part *p = u->parts; p < u->parts + BUFFERS; p++) {
        if (p->state != PART_CLOSED || p == u->spooled || p->number == 1 || p->hash_state != HASH_MISSING)
            continue;
        if (u->store->sign_parts) {
            p->hash_state = HASH_RUNNING;
            u->calls++;
            work_submit(&p->work, u->store->base.loop, part_hash_run, on_part_hashed);
        } else {
            p->hash_state = HASH_KNOWN;
            snprintf(p->hash, sizeof p->hash, "UNSIGNED-PAYLOAD");
        }
    }
}

/* Hashes parts in their order: CLOSED ones (lower numbers) first, then the one being filled. */
static void hash_step(struct s3_put *u)
{
    struct part *p = part_in(u, PART_CLOSED);
    if (!p)
        p = part_in(u, PART_FILLING);
    if (u->hashing || !p || p == u->spooled || (p->state == PART_FILLING && p->size - p->hashed < HASH_BYTES))
        return;
    u->hash_part = p;
    u->hash_at = p->data + p->hashed;
    u->hash_size = p->size - p->hashed;
    u->hash_last = p->state == PART_CLOSED;
    u->hashing = true;
    work_submit(&u->work, u->store->base.loop, hash_run, on_hashed);
}

/* --- calls --- */

static void control_start(struct s3_put *u, enum put_state state, const char *method, const char *query,
                          void (*on_done)(struct s3_call *c, enum err e, const struct why *why))
{
    u->state = state;
    u->control.method = method;
    u->control.query = query;
    u->control.on_done = on_done;
    u->calls++;
    s3_call_start(&u->control);
}

static void control_prepare(struct s3_put *u)
{
    s3_call_prepare(&u->control, u->store, NULL, u->key, NULL);
}

static void on_created(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_put *u = container_of(c, struct s3_put, control);
    struct arena a;
    arena_init(&a);
    u->calls--;
    char *id = e == OK ? answer_text(&a, &c->answer, "UploadId") : NULL;
    if (e != OK) {
        put_fail(u, e, why);
    } else if (!id || !*id) {
        put_fail_text(u, ERR_IO, "the server returned no upload id");
    } else {
        check(asprintf(&u->upload_query, "uploadId=%s", percent_encode(&a, id, false)) >= 0);
    }
    u->state = PUT_PARTS;
    arena_release(&a);
    put_step(u);
}

static void part_release(struct part *p)
{
    p->put->calls--;
    p->put->sent_count++;
    p->state = PART_FREE;
    if (p->share == MEMORY_PARTS_SENDING)
        part_unmap(p);
}

static void on_part_sent(struct s3_call *c, enum err e, const struct why *why)
{
    struct part *p = container_of(c, struct part, call);
    struct s3_put *u = p->put;
    free(p->query);
    part_release(p);
    if (e != OK)
        put_fail(u, e, why);
    else if (c->etag && *c->etag)
        json_array_set_new(u->etags, p->number - 1, json_string_nocheck(c->etag));
    else if (u->upload_query)
        put_fail_text(u, ERR_IO, "the server returned no ETag for a part");
    put_step(u);
}

static void part_send(struct s3_put *u, struct part *p)
{
    struct arena a;
    arena_init(&a);
    p->query = strdup(u->store->protocol->parts->part_query(&a, u->upload_query, p->number));
    check(p->query != NULL);
    arena_release(&a);
    json_array_append_new(u->etags, json_null());
    s3_call_prepare(&p->call, u->store, "PUT", u->key, on_part_sent);
    p->call.query = p->query;
    p->call.continues = true;
    p->call.body = p->data;
    p->call.body_size = p->size;
    p->call.body_hash = p->hash;
    s3_call_start(&p->call);
}

static void on_part_staged(void *arg, enum err e)
{
    struct part *p = arg;
    struct s3_put *u = p->put;
    u->staging = false;
    part_release(p);
    if (e != OK)
        put_fail_text(
            u, ERR_UNAVAILABLE,
            "libs3 must buffer the whole file, but this node's cache folder is full or cannot be written to");
    put_step(u);
}

static void part_pass_on(struct s3_put *u, struct part *p)
{
    p->state = PART_SENDING;
    u->calls++;
    if (u->store->protocol->parts) {
        part_send(u, p);
        return;
    }
    u->staging = true;
    if (!u->staged)
        u->staged = staged_file_new(u->store->base.loop, u->store->spool_dir);
    staged_file_append(u->staged, p->data, p->size, on_part_staged, p);
}

/* An attempt whose answer was lost may have stored the object: then the next one gets "exists
 * already" or "no such upload". Nobody else uses the key, so an object of our size is ours.
 * This can also be our first attempt, because libcurl repeats a request if a kept connection breaks. */
static void on_verified(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_put *u = container_of(c, struct s3_put, control);
    u->calls--;
    u->state = PUT_DONE;
    if (e != OK)
        put_fail(u, e == ERR_NOT_FOUND ? ERR_IO : e, why);
    else if (c->answer_length != u->total)
        put_fail_text(u, ERR_CONFLICT, "a different object already exists at this key");
    put_step(u);
}

static void on_stored(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_put *u = container_of(c, struct s3_put, control);
    bool lost = c->status == 412 || (c->status == 404 && u->state == PUT_COMPLETING);
    u->calls--;
    if (e != OK && lost && u->put) {
        control_prepare(u);
        control_start(u, PUT_VERIFYING, "HEAD", "", on_verified);
        return;
    }
    u->state = PUT_DONE;
    if (e != OK)
        put_fail(u, e, why);
    put_step(u);
}

/* The server may join or copy the bytes only at the end, so a large object needs more time. */
static unsigned patience_of(const struct s3_put *u)
{
    return 3 + (unsigned)(u->total >> 28);
}

/* `p` is the only part, or NULL for the staged file. */
static void store_single(struct s3_put *u, struct part *p)
{
    control_prepare(u);
    if (p)
        p->state = PART_SENDING;
    u->control.body = p ? p->data : NULL;
    u->control.body_fd = p ? -1 : staged_file_fd(u->staged);
    u->control.body_size = (size_t)u->total;
    u->control.body_hash = u->whole_hash;
    u->control.patience = p ? 1 : patience_of(u);
    u->control.continues = !p;
    u->control.conditional = true;
    u->control.creates = true;
    control_start(u, PUT_SINGLE, "PUT", "", on_stored);
}

static void store_complete(struct s3_put *u)
{
    const struct parts_protocol *parts = u->store->protocol->parts;
    unsigned char digest[32];
    parts->join_body(&u->xml, u->etags, u->last_number);
    if (buf_err(&u->xml) != OK) {
        put_fail_text(u, ERR_IO, "cannot complete the multipart upload: the part list is too large");
        put_step(u);
        return;
    }
    sha256(u->xml.data, u->xml.length, digest);
    hex_encode(digest, sizeof digest, u->xml_hash);
    control_prepare(u);
    u->control.body = u->xml.data;
    u->control.body_size = u->xml.length;
    u->control.body_hash = u->xml_hash;
    u->control.result = parts->join_result;
    u->control.continues = true;
    u->control.patience = patience_of(u);
    control_start(u, PUT_COMPLETING, parts->join_method,
                  u->upload_query ? u->upload_query : parts->join_query, on_stored);
}

/* --- the end --- */

static void put_free(struct s3_put *u)
{
    for (int i = 0; i < BUFFERS; i++)
        part_unmap(&u->parts[i]);
    if (u->spool.fd >= 0)
        close(u->spool.fd);
    staged_file_free(u->staged);
    json_decref(u->etags);
    free(u->upload_query);
    buf_free(&u->xml);
    digester_free(u->whole);
    s3_unref(u->store);
    free(u);
}

static void on_aborted(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_put *u = container_of(c, struct s3_put, control);
    u->calls--;
    put_free(u); /* if it failed, deleting the key removes the parts (s3_delete.c) */
}

/* After on_finished or an abort: frees `u` when none of its work runs. Deletes an
 * unfinished upload first. */
static void put_let_go(struct s3_put *u)
{
    if (u->put || u->calls || u->hashing || u->later_posted)
        return;
    if (u->upload_query && (u->state != PUT_DONE || u->err != OK)) {
        control_prepare(u);
        u->control.continues = true;
        control_start(u, PUT_ABORTING, "DELETE", u->upload_query, on_aborted);
        return;
    }
    put_free(u);
}

static bool digests_are_due(struct s3_put *u)
{
    return u->finishing && !u->digested && u->err == OK && !u->pending_size && !part_in(u, PART_FILLING) &&
           !part_in(u, PART_CLOSED);
}

static void on_later(struct task *task)
{
    struct s3_put *u = container_of(task, struct s3_put, later);
    struct blob_put *p = u->put;
    if (p && u->on_written) {
        void (*cb)(struct blob_put *, enum err, const struct why *, void *) = u->on_written;
        u->on_written = NULL;
        cb(p, u->err, &u->why, u->arg); /* later_posted keeps `u` if the callback aborts */
    } else if (p && digests_are_due(u)) {
        struct digest_values digests;
        u->digested = true;
        digester_final(u->whole, &digests);
        blob_put_digested(p, u->total, &digests, u->arg);
    } else if (p && u->on_finished && (u->err != OK || u->state == PUT_DONE)) {
        u->put = NULL;
        p->impl = NULL;
        u->on_finished(p, u->err, &u->why, u->arg);
    }
    u->later_posted = false;
    put_step(u);
}

static void post_later(struct s3_put *u)
{
    if (u->later_posted)
        return;
    u->later_posted = true;
    u->later.run = on_later;
    loop_post(u->store->base.loop, &u->later);
}

/* --- the machine --- */

static void close_last_part(struct s3_put *u)
{
    struct part *p = part_in(u, PART_FILLING);
    if (!p && u->last_number == 0)
        p = part_to_fill(u); /* an empty object */
    if (p)
        p->state = PART_CLOSED;
}

static void parts_begin(struct s3_put *u)
{
    u->etags = json_array();
    if (!has_upload_ids(u->store->protocol)) {
        u->state = PUT_PARTS;
        return;
    }
    control_prepare(u);
    u->control.creates = true;
    control_start(u, PUT_CREATING, "POST", "uploads=", on_created);
}

static void send_step(struct s3_put *u)
{
    struct part *p;
    if (u->state == PUT_PLAIN && needs_multipart(u))
        parts_begin(u);
    while (u->state == PUT_PARTS && u->err == OK && !u->staging && (p = part_in(u, PART_READY)) &&
           p->hash_state == HASH_KNOWN)
        part_pass_on(u, p);
    if (!u->finishing || u->pending_size)
        return;
    bool has_all_parts = u->state == PUT_PARTS && u->sent_count == u->last_number;
    if (u->state == PUT_PLAIN && (p = part_in(u, PART_READY)))
        store_single(u, p);
    else if (has_all_parts && u->store->protocol->parts)
        store_complete(u);
    else if (has_all_parts)
        store_single(u, NULL);
}

static void put_step(struct s3_put *u)
{
    if (!u->put) {
        put_let_go(u);
        return;
    }
    if (u->err == OK) {
        take_pending(u);
        if (u->finishing && u->pending_size == 0)
            close_last_part(u);
    }
    if (u->err == OK) {
        spool_step(u);
        hash_step(u);
        part_hash_step(u);
        send_step(u);
    }
    if (u->err != OK && !u->calls && !u->hashing) /* a client that pauses learns of the error much later */
        for (int i = 0; i < BUFFERS; i++)
            part_unmap(&u->parts[i]);
    if (u->on_written && (u->err != OK || u->pending_size == 0))
        post_later(u);
    else if (u->on_finished && (u->err != OK || u->state == PUT_DONE || digests_are_due(u)))
        post_later(u);
}

enum err s3_put_begin(struct blob_store *store, struct blob_put *p, const char *key, int64_t expected,
                      unsigned digest_kinds, struct why *why)
{
    if (expected > s3_of(store)->protocol->object_bytes_max)
        return fail(why, ERR_TOO_BIG, "%s", s3_of(store)->protocol->too_big);
    struct s3_put *u = calloc(1, sizeof *u);
    if (!u)
        return fail(why, ERR_UNAVAILABLE, "out of memory during an upload");
    u->store = s3_of(store);
    s3_ref(u->store);
    u->put = p;
    snprintf(u->key, sizeof u->key, "%s", key);
    u->expected = expected;
    u->spool.fd = -1;
    u->whole = digester_new_sized(digest_kinds | DIGEST_SHA256, expected);
    buf_init(&u->xml, XML_BYTES);
    p->impl = u;
    return OK;
}

void s3_put_write(struct blob_put *p, const void *data, size_t size,
                  void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                  void *arg)
{
    struct s3_put *u = p->impl;
    check(!u->on_written && !u->on_finished);
    u->pending = data;
    u->pending_size = size;
    u->on_written = on_written;
    u->arg = arg;
    if (u->total + (int64_t)size > u->store->protocol->object_bytes_max)
        put_fail_text(u, ERR_TOO_BIG, u->store->protocol->too_big);
    put_step(u);
}

void s3_put_finish(struct blob_put *p,
                   void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                   void *arg)
{
    struct s3_put *u = p->impl;
    check(!u->on_written && !u->on_finished);
    u->finishing = true;
    u->on_finished = on_finished;
    u->arg = arg;
    put_step(u);
}

/* The caller's memory is free at once: we only use our own buffers. Running calls of a
 * multipart upload may end, but are not retried: a server that deletes the upload while it
 * still stores a part may keep both (seen with versitygw; the S3 documentation of
 * AbortMultipartUpload warns of it). */
void s3_put_abort(struct blob_put *p)
{
    struct s3_put *u = p->impl;
    u->put = NULL;
    u->pending_size = 0;
    put_fail(u, ERR_CANCELED, &(struct why){ "" });
    for (int i = 0; i < BUFFERS; i++)
        if (u->parts[i].state == PART_SENDING)
            s3_call_last_try(&u->parts[i].call);
    s3_call_last_try(&u->control);
    if (u->state == PUT_SINGLE || u->state == PUT_VERIFYING)
        s3_call_cancel(&u->control);
    put_let_go(u);
}
