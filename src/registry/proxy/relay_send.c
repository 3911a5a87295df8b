/* SPDX-License-Identifier: Apache-2.0 */
/* Streams a file to another node while this node is still fetching it from upstream. The cluster thus
 * fetches the file once, and the other node's clients need not wait for the end (ADR 0006).
 *
 * A sender reads the scratch file of the fetch (the flight) at its own pace, as a client's request does,
 * so a slow node delays nobody. It runs on the flight's loop, and can therefore read the flight's fields
 * without a lock. */
#include <stdlib.h>

#include "src/registry/proxy/relay.h"

struct relay_sender {
    struct follower follower;
    struct relay_sender *next, **at; /* The list is the worker's. `at` is NULL before the first wake. */
    struct peer_stream *stream;
    struct scratch_job *read;
    struct buf message;
    int64_t offset;
    bool has_sent_head, has_sent_all;
};

static void sender_free(struct relay_sender *s)
{
    *s->at = s->next;
    if (s->next)
        s->next->at = s->at;
    if (s->read)
        s->read->arg = NULL;
    peer_stream_close(s->stream);
    buf_free(&s->message);
    flight_leave(&s->follower);
}

static struct buf *sender_message(struct relay_sender *s, enum relay_message type)
{
    buf_clear(&s->message);
    buf_u8(&s->message, (uint8_t)type);
    return &s->message;
}

static void sender_head(struct relay_sender *s, bool has_bytes)
{
    struct flight *f = s->follower.flight;
    const struct relay_head head = {
        .has_bytes = has_bytes,
        .avoids_ranges = f->reconnect.avoids_ranges,
        .length = f->view.length,
        .released_ms = f->released_ms,
        .remote_url = f->remote_url,
        .final_url = f->final_url,
        .asked_url = f->asked_url,
        .etag = f->etag,
        .last_modified = f->last_modified,
        .content_type = f->content_type,
        .validator = f->reconnect.validator,
        .announced = f->announced,
        .wanted = flight_wanted_digests(f),
        .link = f->link,
        .accept = f->accept,
    };

    relay_head_write(sender_message(s, RELAY_HEAD), &head);
    peer_stream_send(s->stream, &s->message);
    s->has_sent_head = true;
    s->has_sent_all = !has_bytes;
}

static void on_piece_read(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);
    struct relay_sender *s = j->arg;

    if (s && j->err == OK) {
        s->read = NULL;
        s->offset += (int64_t)j->size;
        buf_add(sender_message(s, RELAY_BYTES), j->data, j->size);
        peer_stream_send(s->stream, &s->message);
    }
    if (s && (j->err != OK || peer_stream_is_broken(s->stream)))
        sender_free(s);
    scratch_job_free(j);
}

/* This sends the next message, if there is one. The result is false if there will be none. */
static bool sender_step(struct relay_sender *s)
{
    struct flight *f = s->follower.flight;
    struct flight_view v;

    flight_look(&s->follower, &v);
    if (s->has_sent_all || v.memory || (v.over && (!v.good || v.fd < 0)))
        return false;
    if (!s->has_sent_head) {
        if (f->stage && !f->scratch)
            sender_head(s, false);
        else if ((f->stage || v.good) && flight_commits(&s->follower, &v))
            sender_head(s, true);
    } else if (s->offset < v.visible) {
        s->read = scratch_read(f, s->offset, v.visible, on_piece_read);
        s->read->arg = s;
    } else if (v.good) {
        buf_add(sender_message(s, RELAY_END), v.sha256, sizeof v.sha256);
        peer_stream_send(s->stream, &s->message);
        s->has_sent_all = true;
    }
    return true;
}

static void sender_pump(void *arg)
{
    struct relay_sender *s = arg;
    bool goes_on = s->read || !peer_stream_has_room(s->stream) || sender_step(s);

    if (!goes_on || peer_stream_is_broken(s->stream))
        sender_free(s);
}

static void on_sender_wake(struct follower *f)
{
    struct relay_sender *s = container_of(f, struct relay_sender, follower);

    if (!s->at) {
        s->at = &f->flight->worker->registry->relay_senders;
        s->next = *s->at;
        if (s->next)
            s->next->at = &s->next;
        *s->at = s;
        peer_stream_start(s->stream, f->home, sender_pump, s);
    }
    sender_pump(s);
}

void relay_accept(struct peer_stream *stream, struct cursor request)
{
    struct relay_sender *s = calloc(1, sizeof *s);
    struct arena a;

    check(s != NULL);
    arena_init(&a);
    buf_init(&s->message, PEER_MESSAGE_MAX);
    s->stream = stream;
    s->follower.wake = on_sender_wake;
    bool is_known = cursor_u8(&request) == RELAY_VERSION;
    int64_t repo_id = (int64_t)cursor_u64(&request);
    s->offset = (int64_t)cursor_u64(&request);
    const char *path = relay_text_read(&request, &a);
    if (!is_known || !path || s->offset < 0 || !flight_follow_running(repo_id, path, &s->follower)) {
        peer_stream_close(stream);
        free(s);
    }
    arena_release(&a);
}

void relay_senders_stop(struct registry *r)
{
    while (r->relay_senders)
        sender_free(r->relay_senders);
}
