/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of update.c that concern a document's tail (pantera/registry/tail.h). */
#ifndef REGISTRY_WRITE_TAIL_H
#define REGISTRY_WRITE_TAIL_H

#include "pantera/meta/artifacts/document_tail.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/tail.h"

void tail_excerpt_init(struct tail_excerpt *x, const char *key, size_t limit);
void tail_excerpt_free(struct tail_excerpt *x);

/* True if the update can be appended, as far as the rows tell. */
bool tail_takes(struct meta_reader *r, struct arena *a, int64_t repo_id, const struct registry_update *order,
                struct tail_end *ret);
/* Ends the entry with a line break, and returns whether the tail has room for it. */
bool tail_entry_fits(const struct tail_end *end, struct buf *entry);
void commit_append(struct commit *c, const struct registry_update *order, const struct tail_end *end,
                   const struct buf *entry);
bool tail_is_worthwhile(size_t document_size);
/* Allows appends to the document of `size` bytes that the commit stores. `x` is its excerpt; if that was not
 * made, or is too large, the document gets no tail. */
void commit_open_tail(struct commit *c, const struct registry_update *order, size_t size,
                      const struct tail_excerpt *x);

#endif
