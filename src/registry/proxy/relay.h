/* SPDX-License-Identifier: Apache-2.0 */
/* The node that fetches a file relays it to the nodes that wait for it, over a stream (peer_stream.h).
 *
 * The request has the u8 RELAY_VERSION, the u64 id of the repository, the u64 offset, and the path as a text.
 * The answer is RELAY_HEAD, any number of RELAY_BYTES, and RELAY_END once the bytes are verified. After any
 * failure the stream just ends, and the claim decides which node goes on. */
#ifndef REGISTRY_RELAY_H
#define REGISTRY_RELAY_H

#include "pantera/cluster/peer_stream.h"
#include "src/registry/proxy/flying.h"

enum { RELAY_VERSION = 1 };
enum relay_message { RELAY_HEAD = 1, RELAY_BYTES, RELAY_END };

/* The head has all that a node needs to judge the file, to answer its clients, and to take over. */
struct relay_head {
    bool has_bytes, avoids_ranges;
    int64_t length, released_ms;
    const char *remote_url, *final_url, *asked_url, *etag, *last_modified, *content_type, *validator;
    struct digest_values announced, wanted;
    const char *link, *accept; /* since 0.8.0 */
};

/* relay_wire.c */
void relay_text_write(struct buf *b, const char *text); /* It accepts NULL. */
const char *relay_text_read(struct cursor *c, struct arena *a);
void relay_head_write(struct buf *b, const struct relay_head *h);
bool relay_head_read(struct cursor *c, struct arena *a, struct relay_head *ret);

/* relay_send.c */
void relay_accept(struct peer_stream *stream, struct cursor request);
void relay_senders_stop(struct registry *r);

/* relay_receive.c */
void relay_connect(struct flight *f, uint64_t now_ms); /* It keeps a stream to the node with the claim. */
void relay_pump(struct flight *f);
void relay_close(struct flight *f);

#endif
