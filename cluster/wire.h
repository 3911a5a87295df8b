/* SPDX-License-Identifier: Apache-2.0 */
/* cluster/wire.h: the encoding of messages between nodes and of log entries.
 * What:      libraft's six messages and the header of a log entry, little-endian, versioned.
 * Not here:  frames, sockets and the sender's identity (link.c takes it from the certificate).
 * Threads:   any; no state.
 * Ownership: decoders return memory from raft_malloc, which libraft can free; encoders borrow.
 * Errors:    decoders return false unless the input is exactly one well-formed message within the
 *            limits, and then leave nothing allocated. No input may crash them. */
#ifndef CLUSTER_WIRE_H
#define CLUSTER_WIRE_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pantera/base/buf.h"
#include "pantera/base/err.h"
#include "pantera/base/limits.h"

#if defined(RAFT_VERSION_MINOR) && RAFT_VERSION_MINOR > 18 /* new names, same numbers */
#define RAFT_IO_APPEND_ENTRIES RAFT_APPEND_ENTRIES
#define RAFT_IO_APPEND_ENTRIES_RESULT RAFT_APPEND_ENTRIES_RESULT
#define RAFT_IO_REQUEST_VOTE RAFT_REQUEST_VOTE
#define RAFT_IO_REQUEST_VOTE_RESULT RAFT_REQUEST_VOTE_RESULT
#define RAFT_IO_INSTALL_SNAPSHOT RAFT_INSTALL_SNAPSHOT
#define RAFT_IO_TIMEOUT_NOW RAFT_TIMEOUT_NOW
#endif

#define WIRE_VERSION 1
#define WIRE_MESSAGE_MAX MIB(64) /* one whole message: the limit of its buffer */
#define WIRE_BATCH_BYTES MIB(8)  /* entries in one AppendEntries, unless a single one is larger */
#define WIRE_ENTRIES_MAX 65536u  /* in one AppendEntries */
#define WIRE_SERVERS_MAX 64u     /* in one configuration */
#define WIRE_ADDRESS_MAX 255u    /* bytes of a server's address, host:port */

/* Appends `m` to `b`, without server_id and server_address: the receiver knows them from the
 * connection. Of the entries of an AppendEntries it sends the leading ones that fit
 * WIRE_BATCH_BYTES, at least one. Otherwise libraft would send a backlog in a single message, and
 * heartbeats would wait behind it. The follower's answer names the last entry that it has, and
 * libraft continues from there.
 * False: a count or size is above its limit, an entry's length is 0 or not a multiple of 8, or `b`
 * is full. Then `b` keeps its previous length. */
MUST_USE bool wire_encode_message(struct buf *b, const struct raft_message *m);

/* `data` must be exactly one message from the peer. server_address is borrowed into *ret. After
 * true the message owns memory: pass it to libraft (guard_receive) or to wire_message_release. */
MUST_USE bool wire_decode_message(const void *data, size_t size, raft_id server_id,
                                  const char *server_address, struct raft_message *ret);
/* Frees the memory of a decoded message that was not passed to libraft. */
void wire_message_release(struct raft_message *m);

/* ---- log entries: the content of a RAFT_COMMAND ---- */

enum entry_kind { ENTRY_CHANGESET = 1, ENTRY_MIGRATE = 2, ENTRY_NOOP = 3, ENTRY_CHAINED = 4 };

#define ENTRY_HEAD_BYTES 24
#define ENTRY_RECEIPTS_MAX MIB(4) /* beside LIMIT_ENTRY */

/* CHANGESET: the payload is the SQLite changeset. MIGRATE: the migration's number,
 * u32. NOOP: no payload. CHAINED: a changeset, with `chain` between the head and the payload. */
struct entry {
    enum entry_kind kind;
    uint64_t batch_id;   /* from batch_id_new, so that a leader recognizes its own open batch */
    const void *payload; /* borrowed by the encoder; the decoder points into its input */
    size_t payload_size;
    uint64_t chain;       /* of the replica on which the changeset was made */
    const void *receipts; /* of the operations in a changeset (receipt.c); borrowed like the payload */
    size_t receipts_size;
};

/* Returns a buffer from raft_malloc, padded to a multiple of 8 (libraft's rule). False: larger than
 * LIMIT_ENTRY, or out of memory. */
MUST_USE bool entry_encode(const struct entry *e, struct raft_buffer *ret);
MUST_USE bool entry_decode(const void *data, size_t size, struct entry *ret);
/* Reads the payload of a MIGRATE entry. */
MUST_USE bool entry_migration(const struct entry *e, uint32_t *ret_number);

#endif
