/* SPDX-License-Identifier: Apache-2.0 */
/* Rule 14 of guard.h: a server uses the last configuration in its log, or else that of its snapshot (Raft
 * dissertation, 4.1). When a new leader replaces an entry with a configuration, libraft 0.15.0 gets this
 * wrong in two ways. It crashes if the configuration before it is only in the snapshot. And after a start it
 * takes the last configuration for a committed one, so it keeps members that the cluster never had. */
#include "cluster/guard/guard_view.h"
#include "pantera/base/buf.h"

void view_copy_members(struct raft_configuration *to, const struct raft_configuration *from)
{
    raft_configuration_close(to);
    raft_configuration_init(to);
    for (unsigned i = 0; i < from->n; i++) {
        const struct raft_server *s = &from->servers[i];
        check(raft_configuration_add(to, s->id, s->address, s->role) == 0);
    }
}

/* The reverse of raft_configuration_encode, which libraft does not export: a version and a count, then for
 * each server its id, its address with a NUL, and its role. */
void view_decode_members(struct raft_configuration *to, const struct raft_buffer *from)
{
    struct cursor at = cursor_of(from->base, from->len);
    raft_configuration_close(to);
    raft_configuration_init(to);
    check(cursor_u8(&at) == 1);
    for (uint64_t left = cursor_u64(&at); left; left--) {
        raft_id id = cursor_u64(&at);
        const char *address = cursor_bytes(&at, 0);
        while (cursor_u8(&at))
            ;
        int role = cursor_u8(&at);
        check(!at.bad && raft_configuration_add(to, id, address, role) == 0);
    }
}

#if GUARD_FOR_0_15

const struct raft_entry *view_entry(const struct guard *g, raft_index index)
{
    const struct raft_log *log = &g->raft->log;
    size_t count = log->size ? (log->back + log->size - log->front) % log->size : 0;
    if (index <= log->offset || index > log->offset + count)
        return NULL;
    return &log->entries[(log->front + (index - log->offset - 1)) % log->size];
}

/* The index of the last configuration up to `index`. */
static raft_index last_change(const struct guard *g, raft_index index)
{
    for (const struct raft_entry *e; (e = view_entry(g, index)); index--)
        if (e->type == RAFT_CHANGE)
            return index;
    return g->snapshot_members_index;
}

void view_note_snapshot(struct guard *g, const struct raft_snapshot *s)
{
    view_copy_members(&g->snapshot_members, &s->configuration);
    g->snapshot_members_index = s->configuration_index;
}

void view_settle_members(struct guard *g)
{
    struct raft *r = g->raft;
    raft_index last = last_change(g, r->last_stored);
    const struct raft_entry *entry = view_entry(g, last);
    if (!rule(g, GUARD_RULE_MEMBERS) || r->state == RAFT_LEADER || r->state == RAFT_CANDIDATE)
        return; /* these have arrays with one place for each member */
    if (entry && entry->type == RAFT_CHANGE)
        view_decode_members(&r->configuration, &entry->buf);
    else
        view_copy_members(&r->configuration, &g->snapshot_members);
    r->configuration_index = last_change(g, r->last_applied);
    r->configuration_uncommitted_index = last > r->last_applied ? last : 0;
}

bool view_replaces_members(struct guard *g, const struct raft_append_entries *ae)
{
    struct raft *r = g->raft;
    if (!rule(g, GUARD_RULE_MEMBERS) || ae->term < r->current_term)
        return false;
    for (unsigned i = 0; i < ae->n_entries && ae->prev_log_index + i < r->configuration_uncommitted_index;
         i++) {
        const struct raft_entry *own = view_entry(g, ae->prev_log_index + 1 + i);
        if (own && own->term != ae->entries[i].term) {
            r->configuration_uncommitted_index = 0;
            return true;
        }
    }
    return false;
}

#endif
