/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a text of any size through a small window, from memory or from a descriptor.
 * What:    the unread bytes of the window are `at` to `end`. The reader may change them, and moves `at` over
 *          those that it has used. There is always a NUL at `end`.
 * Errors:  the first one stays in `err`, and the input then behaves as if it had ended. So check
 *          input_end once. TOO_BIG: the window would pass INPUT_WINDOW_MAX, or the budget is spent.
 * Threads: reading a descriptor blocks, so do that on a pool thread. The descriptor's offset is not used.
 *
 *     struct input in;
 *     input_init(&in, NULL, fd, size);
 *     for (char *line; (line = input_line(&in));)
 *         ...
 *     e = input_end(&in, e, why); */
#ifndef PANTERA_INPUT_H
#define PANTERA_INPUT_H

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"

#define INPUT_WINDOW_MAX MIB(128)

struct input;
/* Turns the stored bytes into the text (pantera/archive/stream.h). */
struct input_filter {
    /* Gives the next bytes, which stay valid until the next call. *ret_size 0: the end. */
    enum err (*next)(struct input_filter *f, const void **ret, size_t *ret_size);
    void (*free)(struct input_filter *f);
};

struct input {
    char *at, *end;
    bool ended; /* nothing follows `end` */
    enum err err;
    struct why why;
    /* the stored bytes */
    const char *data; /* NULL: they are in `fd` */
    int fd;
    size_t size;
    struct input_filter *filter; /* or NULL */
    /* private */
    size_t end_offset; /* of `end` in the text */
    struct buf window;
};

/* Borrows `data`, or `fd` if `data` is NULL. */
void input_init(struct input *in, const char *data, int fd, size_t size);
/* Frees the input. Returns its error and explains that in `why`; without one, returns `e`. */
MUST_USE enum err input_end(struct input *in, enum err e, struct why *why);

/* Adds bytes to the window, which may move. It at least doubles the unread bytes, so a parser that begins
 * again after each call still needs linear time. False: there are no more. */
bool input_more(struct input *in);
/* Makes at least `size` bytes unread. False: the text has fewer. */
bool input_need(struct input *in, size_t size);
/* The next line without its line break, valid until the next call. NULL: the end. */
char *input_line(struct input *in);
/* Reads `size` bytes, or fewer if the text ends, and gives their digests. */
void input_digest(struct input *in, size_t size, unsigned kinds, struct digest_values *ret);

size_t input_tell(const struct input *in);        /* the offset of `at` in the text */
void input_seek(struct input *in, size_t offset); /* not with a filter */

#endif
