/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of uploads that need several requests: a session and its chunks.
 * Each chunk is an object in the store.
 * Rule: from session.append until the session ends, a chunk's key is in `upload_chunk`. Then it
 *       belongs to a blob or is garbage. artifact.commit with {session} ends the session; the keys
 *       in its items become blobs.
 * Ops:  session.open {id, repo_id, scope, owner?}. TOO_MANY sessions of this owner or in this
 *         repository.
 *       session.append {id, repo_id, offset, key, store, size, sha256} → {size}. RANGE: the
 *         session's size is not `offset`; NOT_FOUND; UNAVAILABLE: the key is no longer reserved.
 *       session.cancel {id, repo_id}. NOT_FOUND.
 *       session.sweep {before_ms} → {deleted, more}: deletes sessions that were not used since
 *         `before_ms`. */
#ifndef PANTERA_META_SESSION_H
#define PANTERA_META_SESSION_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* One user may have a tenth of a repository's sessions, so that no user can block the others. If
 * a user at that limit opens another one, the user's session that was unused longest ends, if
 * that is at least an hour. */
enum { SESSION_CHUNKS = 5000, SESSIONS_OF_REPOSITORY = 10000, SESSIONS_OF_OWNER = 1000 };
#define SESSION_IDLE_MS (3600ll * 1000)
#define SESSION_KEEP_MS (24ll * 3600 * 1000)

struct session_row {
    const char *scope, *owner; /* owner: or NULL */
    int64_t size, chunks, created_ms;
};
/* NOT_FOUND: also if the session belongs to another repository. */
enum err session_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *id,
                     struct session_row *ret);

struct session_chunk {
    int64_t start, size;
    const char *key, *store;
    unsigned char sha256[32];
};
/* The chunks in the order of their bytes. */
void session_chunks(struct meta_reader *r, struct arena *a, const char *id, struct session_chunk **ret,
                    unsigned *ret_count);
bool session_sweep_due(struct meta_reader *r, int64_t before_ms);

#endif
