/* SPDX-License-Identifier: Apache-2.0 */
/* Writing to a bucket. Bytes are copied into part buffers on the loop and digested on the
 * pool. An object that fits one part is sent with one PUT, a larger one as a multipart upload with up
 * to three parts in memory: one is filled while two are sent.
 *
 * libs3 has no multipart uploads. Its parts are "sent" into a file, and completing is one PUT of that file.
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
#include <unistd.h>

#include "answer.h"
#include "pantera/base/text.h"
#include "s3_put.h"

enum { HASH_BYTES = 256 << 10, XML_BYTES = 4 << 20 };

static void put_fail(struct s3_put *u, enum err e, const struct why *why)
{
    if (u->err != OK)
        return;
    u->err = e;
    u->why = *why;
}

void put_fail_text(struct s3_put *u, enum err e, const char *text)
{
    struct why why;
    put_fail(u, fail(&why, e, "%s upload: %s", u->store->protocol->name, text), &why);
}

/* --- digests, on the pool --- */

static void on_hashed(struct hashing *whole)
{
    struct s3_put *u = container_of(whole, struct s3_put, whole);
    struct part *p = u->hash_part;
    unsigned char digest[32];
    u->hashing = false;
    p->hashed += u->hash_size;
    if (u->hash_last) {
        hashing_sha256_so_far(whole, digest);
        hex_encode(digest, sizeof digest, u->whole_hash);
        p->state = PART_READY;
    }
    if (u->hash_last && p->number == 1) {
        memcpy(p->hash, u->whole_hash, sizeof u->whole_hash);
        p->hash_state = HASH_KNOWN;
    }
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
    u->hash_size = p->size - p->hashed;
    u->hash_last = p->state == PART_CLOSED;
    u->hashing = true;
    hashing_submit(&u->whole, u->store->base.loop, p->data + p->hashed, u->hash_size, on_hashed);
}

/* --- the copy for this node's cache --- */

static void copy_drop(struct s3_put *u)
{
    kept_copy_free(u->copy);
    u->copy = NULL;
}

static void on_kept(void *put)
{
    struct s3_put *u = put;
    if (u->keeping == KEEPING_END)
        copy_drop(u);
    u->keeping = KEEPING_NOTHING;
    u->kept_count++;
    u->calls--;
    put_step(u);
}

static void copy_append(struct s3_put *u, const char *data, size_t size)
{
    u->kept_bytes += (int64_t)size;
    bool is_last = u->finishing && u->kept_bytes == u->total;
    u->keeping = is_last ? KEEPING_END : KEEPING_PART;
    u->calls++;
    kept_copy_append(u->copy, data, size, is_last);
}

static struct part *part_to_keep(struct s3_put *u)
{
    for (struct part *p = u->parts; p < u->parts + BUFFERS; p++)
        if (p->state == PART_READY && p->number == u->kept_count + 1)
            return p;
    return NULL;
}

static void keep_step(struct s3_put *u)
{
    int64_t size = u->expected > u->total ? u->expected : u->total;
    const struct part *p;
    while (u->keeping == KEEPING_NOTHING && (p = part_to_keep(u))) {
        if (size == 0 || size > u->put->keep_bytes_max)
            copy_drop(u);
        else if (p->number == 1)
            u->copy = kept_copy_new(u->store, u->key, (uint64_t)size, on_kept, u);
        if (u->copy)
            copy_append(u, p->data, p->size);
        else
            u->kept_count++;
    }
    /* A full part can be copied before it turns out to be the last one. */
    if (u->copy && u->keeping == KEEPING_NOTHING && u->finishing && u->kept_bytes == u->total)
        copy_append(u, "", 0);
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
    if (e == ERR_NOT_FOUND) {
        blob_failed(&c->store->base, BLOB_WRITE, ERR_STORE_DOWN, u->rejection.text);
        put_fail(u, ERR_STORE_DOWN, &u->rejection);
    } else if (e != OK) {
        put_fail(u, e, why);
    } else if (c->answer_length != u->total) {
        put_fail_text(u, ERR_CONFLICT, "the storage has a different object at this key");
    } else {
        blob_health_worked(c->store->base.health, BLOB_WRITE);
    }
    put_step(u);
}

static void on_stored(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_put *u = container_of(c, struct s3_put, control);
    bool lost = c->status == 412 || (c->status == 404 && u->state == PUT_COMPLETING);
    u->calls--;
    if (e != OK && lost && u->put) {
        u->rejection = *why;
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
    kept_copy_free(u->copy);
    json_decref(u->etags);
    free(u->upload_query);
    buf_free(&u->xml);
    hashing_release(&u->whole);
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

static bool put_is_over(const struct s3_put *u)
{
    return u->err != OK || (u->state == PUT_DONE && !u->copy);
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
        hashing_final(&u->whole, &digests);
        blob_put_digested(p, u->total, &digests, u->arg);
    } else if (p && u->on_finished && put_is_over(u)) {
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
           p->hash_state == HASH_KNOWN && p->number <= u->kept_count)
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

void put_step(struct s3_put *u)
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
        keep_step(u);
        send_step(u);
    }
    if (u->err != OK && !u->calls && !u->hashing) /* a client that pauses learns of the error much later */
        for (int i = 0; i < BUFFERS; i++)
            part_unmap(&u->parts[i]);
    if (u->on_written && (u->err != OK || u->pending_size == 0))
        post_later(u);
    else if (u->on_finished && (put_is_over(u) || digests_are_due(u)))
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
    hashing_init(&u->whole, digest_kinds, expected);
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
