/* SPDX-License-Identifier: Apache-2.0 */
/* The tail of a document: entries that were appended as rows, so that its object is not rewritten (ADR 0030).
 * Words:    the "base" is the document's stored object. An entry is one line of text, and its key names the
 *           release that it adds. The "revision" identifies base and tail together. Without entries, it is
 *           the SHA-256 of the base.
 * Not here: what entries mean, and how they are merged into the base (pantera/registry/tail.h).
 * Ops:      two items of artifact.commit.
 *           "open_tail" {path, entry_key, entry, base_keys, room_bytes, room_entries} follows the item that
 *           stores the base, and allows appends to it.
 *           "append" {path, if_sha256, entry_key, entry}. AGAIN: the document has another revision.
 *           For all items, `if_sha256` of a document is its revision. Replacing or deleting the base drops
 *           the tail. */
#ifndef PANTERA_META_DOCUMENT_TAIL_H
#define PANTERA_META_DOCUMENT_TAIL_H

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/meta.h"

/* The end of a tail. Before the first append, `key` and `entry` are those of "open_tail". */
struct tail_end {
    unsigned char revision[32];
    int64_t room_bytes, room_entries;
    const char *key, *entry; /* the arena's */
};
/* NOT_FOUND: the document takes no appends. */
enum err document_tail_end(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                           struct tail_end *ret);
/* False if neither the base nor the tail has the key. True can be a collision of hashes. */
bool document_may_have_key(struct meta_reader *r, int64_t repo_id, const char *path, const char *key);
void document_key_add(struct buf *base_keys, const char *key); /* for "open_tail"; pure */

/* False: the document has no entries, and `ret` is unchanged. Call these two in the snapshot in which you
 * read the row of the base. */
bool document_revision(struct meta_reader *r, int64_t repo_id, const char *path, unsigned char ret[32]);
void document_tail_read(struct meta_reader *r, int64_t repo_id, const char *path, struct buf *ret);
/* The same for a document that a deletion has kept. `id`: of its deleted_row. */
void document_tail_read_kept(struct meta_reader *r, int64_t id, struct buf *ret);

bool document_has_tail(struct meta_reader *r, int64_t repo_id, const char *path); /* also an empty one */
/* Reads the entries that follow the revision `since`, and the revision that they lead to. False: the document
 * was rewritten meanwhile, or one of the entries replaces an earlier one. */
bool document_additions_read(struct meta_reader *r, int64_t repo_id, const char *path,
                             const unsigned char since[32], struct buf *ret, unsigned char ret_revision[32]);

#endif
