/* SPDX-License-Identifier: Apache-2.0 */
/* A stream carries bulk data between two members, as messages on a connection of its own.
 * What:    it uses the peer port and the cluster's certificates. The cluster thread only accepts the
 *          connection, so the data never delays raft. A reader that takes no message stops the writer.
 * Threads: a stream belongs to the loop that starts it.
 * Errors:  a stream breaks when the other side closes it, refuses it, or is gone. */
#ifndef PANTERA_CLUSTER_PEER_STREAM_H
#define PANTERA_CLUSTER_PEER_STREAM_H

#include "pantera/base/buf.h"
#include "pantera/cluster.h"

enum { PEER_MESSAGE_MAX = 1 << 20 };

struct peer_stream;

/* The callback runs on the cluster thread and owns the stream. It closes it, or passes it to another loop. */
typedef void peer_stream_accept_cb(struct peer_stream *s, struct cursor request);
void peer_streams_accept(struct cluster *c, peer_stream_accept_cb *accept);

/* The result is NULL if the node cannot be reached, or if too many handshakes with it are under way. */
struct peer_stream *peer_stream_dial(struct cluster *c, int node, const struct buf *request);
/* The loop calls `on_ready` when it is worth trying again to send or to receive, or the stream has broken. */
void peer_stream_start(struct peer_stream *s, struct loop *loop, void (*on_ready)(void *arg), void *arg);
void peer_stream_close(struct peer_stream *s); /* It accepts NULL. */
bool peer_stream_is_broken(const struct peer_stream *s);

/* A stream has room once the socket has taken the last message. */
bool peer_stream_has_room(const struct peer_stream *s);
void peer_stream_send(struct peer_stream *s, const struct buf *message);
/* The message is borrowed until the next call. The result is false until a whole message arrives. */
bool peer_stream_receive(struct peer_stream *s, struct cursor *ret);

#endif
