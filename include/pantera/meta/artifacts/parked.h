/* SPDX-License-Identifier: Apache-2.0 */
/* Parked objects: indexes whose bytes wait in the replica because their bucket is full (ADR 0031).
 * What: a parked object has the usual key, and the usual row in `upload`, `blob` or `garbage`.
 * Ops:  object.park {key, position, data}: adds a piece, in base64, to an object whose key is reserved.
 *       NO_SPACE: too much is parked.
 *       object.unpark {key} → {more}: deletes pieces. Repeat it while there are more. */
#ifndef PANTERA_META_PARKED_H
#define PANTERA_META_PARKED_H

#include "pantera/base/arena.h"
#include "pantera/base/limits.h"
#include "pantera/meta.h"

#define PARKED_PIECE_BYTES KIB(512)

/* Copies the object into a file in memory, which the caller closes. NOT_FOUND: it is not parked. */
enum err parked_open(struct meta_reader *r, const char *store, const char *key, int *ret_fd, struct why *why);
bool object_is_parked(struct meta_reader *r, const char *key);

struct parked_object {
    const char *key;
    const char *store; /* NULL unless a file consists of the object. Only then are the next two set. */
    int64_t size;
    unsigned char sha256[32];
    bool is_deleted; /* The collector has finished with the key. */
};
/* Reads the first parked object whose key follows `after`. Returns false after the last one. */
bool parked_next(struct meta_reader *r, struct arena *a, const char *after, struct parked_object *ret);

#endif
