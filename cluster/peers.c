/* SPDX-License-Identifier: Apache-2.0 */
/* What a node knows about the others: their addresses, and what they say about themselves in HELLO
 * frames. Not here: connections (link.c). */
#include <stdio.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/client/libs3.h"

void node_name(int id, char ret[32])
{
    snprintf(ret, 32, "pantera-node-%d", id);
}

struct peer *peer_find(struct cluster *c, int id)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id == id && id != 0)
            return &c->peers[i];
    return NULL;
}

struct peer *peer_add(struct cluster *c, int id, enum address_source source, const char *address)
{
    struct peer *p = peer_find(c, id);
    for (unsigned i = 0; !p && i < MOST_MEMBERS; i++)
        if (c->peers[i].id == 0) {
            p = &c->peers[i];
            memset(p, 0, sizeof *p);
            p->id = id;
        }
    if (p && address && strcmp(p->addresses[source], address) != 0)
        snprintf(p->addresses[source], sizeof p->addresses[source], "%s", address);
    return p;
}

const char *peer_address(struct peer *p)
{
    for (unsigned i = 0; i < ADDRESS_SOURCES && !p->addresses[p->address_at][0]; i++)
        p->address_at = (p->address_at + 1) % ADDRESS_SOURCES;
    return p->addresses[p->address_at];
}

void peer_try_elsewhere(struct peer *p)
{
    const char *tried = p->addresses[p->address_at];
    for (unsigned i = 1; i < ADDRESS_SOURCES; i++) {
        unsigned next = (p->address_at + i) % ADDRESS_SOURCES;
        if (p->addresses[next][0] && strcmp(p->addresses[next], tried) != 0) {
            p->address_at = next;
            return;
        }
    }
}

/* --- HELLO --- */

void hello_write(struct cluster *c, struct buf *b)
{
    buf_u32(b, 1); /* version of this protocol */
    buf_u32(b, (uint32_t)c->options->id);
    buf_u8(b, c->running);
    buf_blob(b, c->cluster_id, strlen(c->cluster_id));
    buf_u32(b, (uint32_t)meta_schema_known());
    buf_blob(b, c->address, strlen(c->address));
    unsigned members = c->running ? c->raft.configuration.n : 0;
    buf_u64(b, admission_index(c));
    buf_u8(b, (uint8_t)members);
    for (unsigned i = 0; i < members; i++)
        buf_u32(b, (uint32_t)c->raft.configuration.servers[i].id);
    struct claim claim;
    history_claim(c, &claim);
    bool in_charge = c->running && guard_own_applied(&c->guard) && lease_leader_valid(c);
    buf_u8(b, (uint8_t)(c->diverged | c->leader << 1 | in_charge << 2 | c->options->upgrade_hold << 3 |
                        c->health.is_stalled << 4 | libs3_is_built_in() << 5 | c->options->is_remote << 6));
    buf_u64(b, claim.term);
    buf_u64(b, claim.applied_term);
    buf_u64(b, claim.applied);
    buf_u32(b, c->recoveries);
    buf_blob(b, PANTERA_VERSION, strlen(PANTERA_VERSION));
    health_write(&c->health, b);
    buf_u32(b, (uint32_t)meta_schema_known()); /* again, because 0.8.0 reads it here */
    buf_u32(b, (uint32_t)c->copied.origin);
    buf_u8(b, c->is_restored);
}

static void hello_members(struct cursor *at, struct hello *h)
{
    h->configuration_index = cursor_u64(at);
    h->member_count = cursor_u8(at);
    if (h->member_count > MOST_MEMBERS)
        at->bad = true;
    for (unsigned i = 0; i < h->member_count && !at->bad; i++)
        h->members[i] = (int)cursor_u32(at);
    uint8_t state = cursor_u8(at);
    h->diverged = state & 1;
    h->leads = state & 2;
    h->in_charge = state & 4;
    h->upgrade_hold = state & 8;
    h->health.is_stalled = state & 16;
    h->has_libs3 = state & 32;
    h->is_remote = state & 64;
    h->claim.term = cursor_u64(at);
    h->claim.applied_term = cursor_u64(at);
    h->claim.applied = cursor_u64(at);
    h->recoveries = cursor_u32(at);
}

static void hello_version(struct cursor *at, struct hello *h)
{
    size_t size = 0;
    const char *version = cursor_blob(at, &size);
    if (!at->bad && size < sizeof h->version && utf8_valid(version, size))
        memcpy(h->version, version, size);
}

bool hello_read(const void *data, size_t size, struct hello *ret)
{
    struct cursor at = cursor_of(data, size);
    size_t id_size, address_size;
    *ret = (struct hello){ 0 };
    cursor_u32(&at); /* version: one so far */
    ret->id = (int)cursor_u32(&at);
    ret->member = cursor_u8(&at);
    const char *cluster_id = cursor_blob(&at, &id_size);
    ret->schema_known = (int)cursor_u32(&at);
    const char *address = cursor_blob(&at, &address_size);
    if (ret->schema_known < SCHEMA_FLOOR) /* enough for hello_accept to reject it */
        return !at.bad;
    hello_members(&at, ret);
    hello_version(&at, ret);
    health_read(&at, &ret->health);
    cursor_u32(&at); /* the schema again */
    ret->origin = (int)cursor_u32(&at);
    ret->is_restored = cursor_u8(&at);
    if (at.bad || id_size >= sizeof ret->cluster_id || address_size >= sizeof ret->address)
        return false;
    memcpy(ret->cluster_id, cluster_id, id_size);
    memcpy(ret->address, address, address_size);
    return true;
}

bool hello_names(const struct hello *h, int id)
{
    for (unsigned i = 0; i < h->member_count; i++)
        if (h->members[i] == id)
            return true;
    return false;
}

/* A remote member has a vote only after the cluster was recovered from it. */
bool hello_offers_copy(const struct hello *h)
{
    return h->member && !h->diverged && (!h->is_remote || h->leads);
}

/* Both sides reject each other. Only a cluster that works may advise giving up the other side's data. */
static bool foreigner_refuse(struct cluster *c, struct peer *p, const struct hello *h)
{
    if (c->options->is_remote && !node_leader(c))
        return false;
    return refuse_peer(c, p, LOG_ERROR, "node %d belongs to another cluster (%s instead of %s)%s", h->id,
                       h->cluster_id, c->cluster_id,
                       node_leader(c) ? ". If its cluster was replaced, as after a restore, start that node "
                                        "with an empty data folder. Otherwise, check its meta.cluster.peers"
                                      : "");
}

bool hello_accept(struct cluster *c, struct peer *p, const struct hello *h)
{
    p->refusal[0] = '\0';
    if (!floor_peer_check(c, p, h))
        return false;
    if (c->running && h->member && strcmp(h->cluster_id, c->cluster_id) != 0)
        return foreigner_refuse(c, p, h);
    if (p->excluded)
        return admission_refuse(c, p, h->address, h->is_remote);
    if (!rival_check(c, p, h))
        return false;
    history_greeted(c, h);
    p->hello = *h;
    p->greeted = true;
    peer_add(c, h->id, ADDRESS_SAID, h->address);
    return true;
}
