/* SPDX-License-Identifier: Apache-2.0 */
/* Adds a release to a long document without rewriting the document (ADR 0030).
 * What:    the usual change runs on an excerpt of the document. Its result is a small document of the same
 *          format, which is appended to the document's tail as an entry. The next excerpt is taken from that
 *          entry. registry_load merges the tail into the stored object, so readers see one document.
 * Formats: supply a `struct tail_format` for registry_update, and meta_format.tail_merge unless the lines of
 *          the entries can simply follow those of the document.
 * Threads: any; these functions are pure. */
#ifndef PANTERA_REGISTRY_TAIL_H
#define PANTERA_REGISTRY_TAIL_H

#include "pantera/base/buf.h"
#include "pantera/base/limits.h"

#define TAIL_BYTES_MAX MIB(2)

struct tail_excerpt {
    const char *key; /* of the release that is about to be added or extended */
    struct buf text; /* result: a document with that release if it exists, and with all that a change needs */
    struct buf keys; /* private */
    size_t key_count;
};
void tail_excerpt_add_key(struct tail_excerpt *x, const char *key);

struct tail_format { /* static const */
    /* Writes x->text, which may stay empty. Calls tail_excerpt_add_key for each release of the document. */
    enum err (*excerpt)(const char *data, size_t size, struct tail_excerpt *x, struct why *why);
    size_t keys_max;  /* if the format limits the number of releases; otherwise 0 */
    size_t key_bytes; /* the memory that a deletion needs for each key, besides the text (capacity.h) */
};

/* Merges a tail into `document`, whose digest the caller must have verified. Does nothing if the tail is
 * empty. `type`: of the repository. */
enum err tail_merge(const char *type, struct buf *document, const struct buf *tail, struct why *why);
/* The same for a caller that has not verified the document yet. */
enum err tail_verify_and_merge(const char *type, struct buf *document, const unsigned char expected[32],
                               const struct buf *tail, struct why *why);

#endif
