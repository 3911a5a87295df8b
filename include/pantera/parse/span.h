/* SPDX-License-Identifier: Apache-2.0 */
/* Reads JSON without building a tree, because the index of one package can have
 * a hundred megabytes, and its tree would need a gigabyte.
 * What:    span_read validates a whole text once; afterwards its objects can be walked.
 * Not:     the meaning of values (span_json makes a tree of a small value).
 * Owns:    nothing: spans point into the text. Pure; any thread. */
#ifndef FORMATS_SPAN_H
#define FORMATS_SPAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/arena.h"
#include "pantera/base/json_depth.h"

enum { SPAN_DEPTH = JSON_DEPTH_STORED };

struct span {
    const char *at; /* NULL: no value */
    size_t size;
};
/* Validates a text (RFC 8259): one value with optional blanks around it, in UTF-8, without unpaired
 * surrogates (§8.2), at most SPAN_DEPTH levels deep. *ret: the value. */
bool span_read(const char *data, size_t size, struct span *ret);

/* Walks the members of an object that span_read has validated, in their order. Any other value has
 * no members. A key is given as written (escapes included), without its quotes. */
struct span_walk {
    const char *at, *end;
    struct span known; /* optional: a value of known size, not scanned again */
};
struct span_walk span_walk(struct span object);
/* span_read and span_walk in one. The object's largest value is `known`, so the walk does not scan it again.
 * False: the text is not a valid object. */
bool span_read_object(const char *data, size_t size, struct span_walk *ret);
bool span_next(struct span_walk *w, struct span *ret_key, struct span *ret_value);

/* Walks the elements of an array that span_read has validated. Get `w` from span_items. */
struct span_walk span_items(struct span array);
bool span_next_item(struct span_walk *w, struct span *ret_value);

bool span_is(struct span key, const char *text);
bool span_object(struct span value);
struct span span_get(struct span object, const char *key); /* the last member of that name */
/* The tree of a value that span_read has validated, as a new reference. NULL: jansson cannot hold it. */
json_t *span_json(struct span value);
/* The content of a string, in the arena. NULL: the value is missing, is not a string, or contains a NUL. */
const char *span_text(struct arena *a, struct span value);
bool span_is_string(struct span value);

#endif
