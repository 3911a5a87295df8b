/* SPDX-License-Identifier: Apache-2.0 */
/* A waiting flight reads the file from the node that fetches it, into a scratch file for its own clients. It
 * stores nothing. It judges the file itself, and lets its clients finish only if its own SHA-256 equals the
 * one that the other node has verified: after a take-over, its bytes come from two nodes.
 *
 * relay_connect opens the stream, and relay_pump passes each message (relay.h) to relay_take:
 *
 *   RELAY_HEAD    relay_first_head describes the file. After a new connection, relay_next_head compares it.
 *   RELAY_BYTES   go into the scratch file
 *   RELAY_END     has the SHA-256. Once the scratch file is written, relay_verify checks it. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/relay.h"

enum { REDIAL_MS = 1000 };

void relay_close(struct flight *f)
{
    if (f->relay.has_head && f->received > f->relay.offset)
        f->relay.progress_ms = clock_mono_ms(); /* The claim needs time to pass to another node. */
    peer_stream_close(f->relay.stream);
    f->relay.stream = NULL;
    f->relay.has_head = f->relay.has_end = false;
}

static void on_relay_ready(void *arg)
{
    flight_pump(arg);
}

void relay_connect(struct flight *f, uint64_t now_ms)
{
    struct relay *r = &f->relay;
    struct buf request;

    /* Only a slow fetch of a file is worth a stream, and only while its bytes are still missing here. */
    if (f->order.document || f->order.date || !f->view.slow || f->view.good || r->only_waits || r->has_end)
        return;
    int node = fetch_claim_node(f->worker->reader, f->repo.id, f->order.file.path, 0);
    if (!node || (node == r->node && (r->stream || now_ms - r->dialled_ms < REDIAL_MS)))
        return;
    buf_init(&request, PEER_MESSAGE_MAX);
    buf_u8(&request, RELAY_VERSION);
    buf_u64(&request, (uint64_t)f->repo.id);
    buf_u64(&request, (uint64_t)f->received);
    relay_text_write(&request, f->order.file.path);
    struct peer_stream *stream = peer_stream_dial(f->worker->cluster, node, &request);
    buf_free(&request);
    if (!stream)
        return;
    relay_close(f);
    if (node != r->node && f->received)
        r->progress_ms = now_ms;
    r->stream = stream;
    r->node = node;
    r->offset = f->received;
    r->dialled_ms = now_ms;
    peer_stream_start(stream, &f->worker->loop, on_relay_ready, f);
}

static enum err relay_differs(struct why *why)
{
    return fail(why, ERR_UPSTREAM, "the upstream file changed during the download");
}

static enum err relay_first_head(struct flight *f, const struct relay_head *h, struct why *why)
{
    struct registry *r = f->worker->registry;
    enum err e = content_judge(r, f->repo.id, &h->wanted, h->remote_url, h->final_url, why);

    if (e == OK)
        e = flight_judge(f, h->released_ms, why);
    if (e != OK)
        return e;
    f->remote_url = h->remote_url;
    f->final_url = h->final_url;
    f->asked_url = h->asked_url;
    f->etag = h->etag;
    f->last_modified = h->last_modified;
    f->content_type = h->content_type;
    f->link = h->link;
    f->accept = h->accept;
    f->released_ms = h->released_ms;
    f->announced = h->announced;
    f->reconnect.validator = h->validator;
    f->reconnect.avoids_ranges = h->avoids_ranges;
    flight_show_head(f, h->length, &h->wanted);
    f->relay.only_waits = !h->has_bytes || !scratch_fits(f, h->length);
    if (f->relay.only_waits) {
        relay_close(f);
        return OK;
    }
    scratch_begin(f, h->length);
    f->scratch->digester = digester_new(DIGEST_SHA256);
    return OK;
}

static enum err relay_next_head(struct flight *f, const struct relay_head *h, struct why *why)
{
    if (h->length >= 0 && f->view.length >= 0 && h->length != f->view.length)
        return relay_differs(why);
    reconnect_compare_validator(f, h->validator);
    return OK;
}

static enum err relay_take(struct flight *f, struct cursor *message, struct why *why)
{
    struct relay *r = &f->relay;
    uint8_t type = cursor_u8(message);
    size_t size = cursor_left(message);
    struct relay_head head;

    if (type == RELAY_HEAD && relay_head_read(message, &f->arena, &head)) {
        r->has_head = true;
        return f->scratch ? relay_next_head(f, &head, why) : relay_first_head(f, &head, why);
    }
    if (type == RELAY_BYTES && r->has_head && size) {
        scratch_add(f, message->at, size);
        f->received += (int64_t)size;
        r->progress_ms = clock_mono_ms();
    } else if (type == RELAY_END && r->has_head && size == sizeof r->sha256) {
        memcpy(r->sha256, message->at, size);
        r->has_end = true;
    } else {
        relay_close(f);
    }
    return OK;
}

static enum err relay_verify(struct flight *f, struct why *why)
{
    struct digest_values got = { .kinds = DIGEST_SHA256 };

    relay_close(f);
    digester_sha256_so_far(f->scratch->digester, got.sha256);
    if (memcmp(got.sha256, f->relay.sha256, sizeof got.sha256) != 0)
        return relay_differs(why);
    enum err e = content_judge(f->worker->registry, f->repo.id, &got, f->remote_url, f->final_url, why);
    if (e == OK)
        flight_release(f, got.sha256, false);
    return e;
}

void relay_pump(struct flight *f)
{
    struct relay *r = &f->relay;
    struct why why = { "" };
    struct cursor message;
    enum err e = OK;

    while (e == OK && r->stream && !r->has_end && scratch_has_room(f) &&
           peer_stream_receive(r->stream, &message)) {
        e = relay_take(f, &message, &why);
        if (!scratch_pump(f))
            return;
    }
    if (e == OK && r->has_end && scratch_is_written(f))
        e = relay_verify(f, &why);
    if (e != OK)
        flight_end(f, e, &why);
    else if (r->stream && !r->has_end && peer_stream_is_broken(r->stream))
        relay_close(f);
}
