/* SPDX-License-Identifier: Apache-2.0 */
/* Copies plain data to or from another process, and checks it when it arrives.
 * What:      one function describes a struct for both sides. On the sending side each call writes a member,
 *            and on the receiving side the same call fills it.
 * Not here:  processes (sandbox.h).
 * Ownership: received texts, lists and JSON values belong to parcel_arena. The sender's data is not changed.
 * Errors:    the first one stays in the parcel, and the receiver then discards everything. After an error,
 *            numbers are 0, lists are empty and required texts are "".
 *
 *     static void chart_parcel(struct parcel *p, struct chart *c)
 *     {
 *         parcel_text(p, &c->name);
 *         PARCEL_NUMBER(p, c->size);
 *     } */
#ifndef PANTERA_PARCEL_H
#define PANTERA_PARCEL_H

#include <jansson.h>

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"

struct parcel;

bool parcel_arrives(const struct parcel *p); /* true on the receiving side */
struct arena *parcel_arena(const struct parcel *p);
/* Refuses the parcel unless `condition` holds. */
void parcel_require(struct parcel *p, bool condition);
/* Exchanges sender and receiver. False: the parcel has an error. */
bool parcel_turn(struct parcel *p);

/* Bytes for which every value is valid: no pointers, no bool, no padding. */
void parcel_plain(struct parcel *p, void *data, size_t size);
#define PARCEL_NUMBER(p, number) parcel_plain(p, &(number), sizeof(number))
#define PARCEL_BELOW(p, number, end) (PARCEL_NUMBER(p, number), parcel_require(p, (size_t)(number) < (end)))
void parcel_bool(struct parcel *p, bool *value);
void parcel_digests(struct parcel *p, struct digest_values *digests);

void parcel_text(struct parcel *p, const char **text);
void parcel_text_or_null(struct parcel *p, const char **text);
/* A text without line breaks, which is safe in a header; or NULL. */
void parcel_line(struct parcel *p, const char **text);
/* A path within a repository: not empty, not absolute, and without the segments "." and "..". */
void parcel_path(struct parcel *p, const char **path);
void parcel_chars(struct parcel *p, char *text, size_t room); /* a text in an array */
/* *data can be NULL. Received bytes are followed by a NUL. */
void parcel_bytes(struct parcel *p, const char **data, size_t *size);
void parcel_buf(struct parcel *p, struct buf *b);   /* the receiver appends, within the buffer's limit */
void parcel_json(struct parcel *p, json_t **value); /* or NULL */

/* `pointer` is the address of a pointer to a struct. The receiver gets a zeroed struct, or NULL if the sender
 * has NULL. True: there is a struct, so describe its members next. */
bool parcel_struct(struct parcel *p, void *pointer, size_t size);
/* The same for an array of *count items, which arena_grow can extend. Describe each item next. */
void parcel_list(struct parcel *p, void *pointer, unsigned *count, size_t item_size);

/* --- only from the server to a helper --- */

void parcel_file(struct parcel *p, int *fd);        /* the helper can only read it; or -1 */
void parcel_output_file(struct parcel *p, int *fd); /* an empty file that the helper can write; or -1 */
/* `pointer` is the address of a pointer to a function or a static constant of this program, or to NULL. */
void parcel_address(struct parcel *p, void *pointer);

/* --- addresses from a helper ---
 * A helper that could choose any address could make the server call any code. So it can only name a constant
 * that PARCEL_CONSTANT has listed for that `type`, which is the tag of its struct. */
struct parcel_constant {
    const char *type;
    const void *address;
};
#define PARCEL_JOIN(a, b) a##b
#define PARCEL_NAME(line) PARCEL_JOIN(parcel_constant_, line)
#define PARCEL_CONSTANT(type, address)                                                                       \
    static const struct parcel_constant PARCEL_NAME(__LINE__)                                                \
        __attribute__((used, section("parcel_constants"))) = { #type, 1 ? (address) : (struct type *)0 }
void parcel_constant(struct parcel *p, const char *type, void *pointer);

#endif
