/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the round trip between the leader and each member, from PING to PONG. Neither message waits for a
 * disk, so this tells a distant member from a sick one. */
#include "cluster/internal.h"

/* A busy machine can only lengthen a round trip, so the estimate falls at once but rises slowly. */
void distance_measure(struct peer *p, uint64_t round_trip_us)
{
    if (!p->round_trip_us || round_trip_us < p->round_trip_us)
        p->round_trip_us = round_trip_us;
    else
        p->round_trip_us += (round_trip_us - p->round_trip_us) / 8;
}

/* A lease begins with the PONG, so a round trip of it is over when the GRANT arrives. */
bool distance_allows_lease(const struct cluster *c, uint64_t round_trip_us)
{
    return round_trip_us <= (uint64_t)c->options->lease_ms * 1000 / 2;
}

/* At worst, the entry and the notice of its commit each take a round trip. */
uint64_t distance_travel_us(const struct cluster *c, const struct peer *p)
{
    return distance_allows_lease(c, p->round_trip_us) ? 2 * p->round_trip_us : 0;
}

void distances_write(const struct cluster *c, struct buf *b)
{
    uint8_t count = 0;

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        count += p->id != 0;
    buf_u8(b, count);
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->id) {
            buf_u32(b, (uint32_t)p->id);
            buf_u64(b, p->round_trip_us);
        }
}

void distances_read(struct cluster *c, struct cursor *at)
{
    for (unsigned count = cursor_u8(at); count > 0; count--) {
        struct peer *p = peer_find(c, (int)cursor_u32(at));
        uint64_t round_trip_us = cursor_u64(at);
        if (p && !at->bad)
            p->round_trip_us = round_trip_us;
    }
}
