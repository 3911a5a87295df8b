/* SPDX-License-Identifier: Apache-2.0 */
/* Reads JSON that is too large for memory. The reader enters the outer objects, and gets each of their
 * members as a validated span (span.h). Only one member is in memory at a time.
 * Limits:  values with more than JSON_DEPTH_WRAPPED levels are pruned (json_depth.h).
 * Errors:  after invalid JSON, `bad` is set and every call gives nothing. Check span_stream_end once.
 *
 *     struct span_stream s = span_stream_of(&in);
 *     if (span_stream_enter(&s))
 *         for (struct span key; span_stream_key(&s, &key);)
 *             use(key, span_stream_value(&s));
 *     valid = span_stream_end(&s); */
#ifndef PANTERA_SPAN_STREAM_H
#define PANTERA_SPAN_STREAM_H

#include "pantera/base/input.h"
#include "pantera/parse/span.h"

struct span_stream {
    struct input *in;
    bool mend; /* replace unpaired surrogates by U+FFFD and NaN by 0.0, instead of refusing them */
    bool bad;
    /* private */
    unsigned depth;
    bool first; /* no member of the innermost object was read yet */
    struct buf key;
};

struct span_stream span_stream_of(struct input *in);
/* Frees the stream. True: the JSON was valid, and only blanks follow it. */
bool span_stream_end(struct span_stream *s);
/* Frees a stream whose rest does not matter. */
void span_stream_release(struct span_stream *s);

bool span_stream_at_end(struct span_stream *s);    /* true also after an error */
bool span_stream_at_object(struct span_stream *s); /* true: the next value is an object */
/* Enters the next value if it is an object. False: it is something else, and has been skipped. */
bool span_stream_enter(struct span_stream *s);
/* Reads the next key of the object, as span_next gives it; valid until the next key. Its value must be read,
 * skipped or entered. False: the object has ended. */
bool span_stream_key(struct span_stream *s, struct span *ret_key);
/* Reads the next value; valid until the next call. Empty after an error. */
struct span span_stream_value(struct span_stream *s);
/* Skips the next value. An object is read member by member, so it can have any size. */
void span_stream_skip(struct span_stream *s);

#endif
