/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a hosted document small enough that this node can still delete from it (ADR 0030).
 * What:    uploads and promotions check their result here. Deletions, undos, yanks and tags never do, so they
 *          also work on a document that has grown on a larger node.
 * Threads: any. */
#ifndef PANTERA_REGISTRY_CAPACITY_H
#define PANTERA_REGISTRY_CAPACITY_H

#include <stddef.h>

#include "pantera/base/err.h"

struct document_size {
    size_t text_bytes;
    size_t list_bytes;  /* of memory for its releases, without their text; 0: unknown */
    size_t limit_bytes; /* the format's limit for the text */
};
/* TOO_BIG if this node could not rewrite such a document. Logs a warning if it nears that, or its limit. */
MUST_USE enum err capacity_check(const char *repo, const char *path, struct document_size size,
                                 struct why *why);
/* The size that the text of a document may reach on this node. */
size_t capacity_text_bytes(size_t limit_bytes);

#endif
