/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the outer objects of a JSON text from an input; span.c validates the values in them. */
#include "pantera/parse/span_stream.h"

#include "src/parse/span_first.h"

struct span_stream span_stream_of(struct input *in)
{
    struct span_stream s = { .in = in };

    buf_init(&s.key, INPUT_WINDOW_MAX);
    return s;
}

/* The next byte that is not blank, which stays unread. -1: the end, or after an error. */
static int peek(struct span_stream *s)
{
    struct input *in = s->in;

    while (!s->bad && (in->at < in->end || input_more(in))) {
        if (*in->at != ' ' && *in->at != '\n' && *in->at != '\r' && *in->at != '\t')
            return (unsigned char)*in->at;
        in->at++;
    }
    return -1;
}

static bool take(struct span_stream *s, char wanted)
{
    bool found = peek(s) == wanted;

    s->in->at += found;
    return found;
}

void span_stream_release(struct span_stream *s)
{
    buf_free(&s->key);
}

bool span_stream_end(struct span_stream *s)
{
    span_stream_release(s);
    return peek(s) < 0 && !s->bad && !s->depth && !s->in->err;
}

/* A value that reaches the end of the window may go on, as a number does. It is read again with more text. */
struct span span_stream_value(struct span_stream *s)
{
    struct input *in = s->in;

    while (peek(s) >= 0) {
        size_t unread = (size_t)(in->end - in->at);
        unsigned levels = JSON_DEPTH_WRAPPED - s->depth;
        size_t size = span_first(in->at, unread, levels, s->mend);
        if (!size && json_prune(in->at, unread, levels))
            continue;
        if (size && (size < unread || in->ended)) {
            in->at += size;
            return (struct span){ in->at - size, size };
        }
        if (in->ended || (!input_more(in) && in->err))
            break;
    }
    s->bad = true;
    return (struct span){ 0 };
}

bool span_stream_at_end(struct span_stream *s)
{
    return peek(s) < 0;
}

bool span_stream_at_object(struct span_stream *s)
{
    return peek(s) == '{';
}

bool span_stream_enter(struct span_stream *s)
{
    if (!take(s, '{')) {
        (void)span_stream_value(s);
        return false;
    }
    s->depth++;
    s->first = true;
    return true;
}

bool span_stream_key(struct span_stream *s, struct span *ret_key)
{
    bool first = s->first;

    s->first = false;
    if (take(s, '}')) {
        s->depth--;
        return false;
    }
    s->bad = s->bad || !(first || take(s, ',')) || peek(s) != '"';
    struct span key = span_stream_value(s);
    buf_clear(&s->key);
    s->bad = s->bad || !key.at || buf_add(&s->key, key.at + 1, key.size - 2) || !take(s, ':');
    *ret_key = (struct span){ s->key.data, s->key.length };
    return !s->bad;
}

void span_stream_skip(struct span_stream *s)
{
    if (span_stream_enter(s))
        for (struct span key; span_stream_key(s, &key);)
            (void)span_stream_value(s);
}
