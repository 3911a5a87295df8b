/* SPDX-License-Identifier: Apache-2.0 */
/* What must be true of the nodes at any time, and of their replicas in the end. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/meta/internal.h"
#include "tests/simulation/scenario.h"

/* The history of the replicas by log index: the first node that reaches an index writes it. */
static struct history {
    uint64_t *chains;
    size_t count;
} histories[SIM_GROUPS];

static void check_history(const struct machine *m)
{
    struct history *known = &histories[m->group];
    struct meta_history h;
    meta_history(m->cluster->writer.meta, &h);
    if (!h.chain)
        return;
    if (h.index >= known->count) {
        size_t count = 2 * h.index + 1024;
        known->chains = realloc(known->chains, count * sizeof *known->chains);
        check(known->chains != NULL);
        memset(known->chains + known->count, 0, (count - known->count) * sizeof *known->chains);
        known->count = count;
    }
    if (!known->chains[h.index])
        known->chains[h.index] = h.chain;
    else if (known->chains[h.index] != h.chain)
        violated("node %d has another history up to entry %llu", m->id, (unsigned long long)h.index);
}

/* A leader acknowledges writes and answers reads only while nobody else can lead. */
static void check_leaders(int group)
{
    const struct machine *first = NULL;
    struct machine *outer = world.at;
    for (unsigned i = 0; i < SIM_NODES; i++) {
        struct machine *m = &world.machines[i];
        world.at = m; /* its clock counts */
        if (m->group != group || !m->runs || !m->cluster || !m->cluster->leader || m->is_split_off ||
            !cluster_current(m->cluster))
            continue;
        if (first)
            violated("nodes %d and %d both lead", first->id, m->id);
        first = m;
    }
    world.at = outer;
}

void check_visible(int group, uint64_t index)
{
    struct machine *outer = world.at;
    for (struct machine *m = world.machines; m < world.machines + SIM_NODES; m++)
        if (m->group == group && !m->is_split_off && machine_serves(m) &&
            meta_applied(m->cluster->writer.meta) < index)
            violated("node %d serves reads without entry %llu, which is acknowledged", m->id,
                     (unsigned long long)index);
    world.at = outer;
}

/* votes[term][machine] has one bit for each candidate. A machine that has lost its disk can vote twice. */
enum { MOST_TERMS = 4096 };
static unsigned votes[MOST_TERMS][SIM_NODES];
static int leaders[SIM_GROUPS][MOST_TERMS];

void check_note_vote(const struct machine *m, raft_term term, raft_id candidate)
{
    check(term < MOST_TERMS && candidate <= SIM_NODES);
    votes[term][m->id - 1] |= 1u << candidate;
}

/* A new leader is the first of its term, and a majority of the voters has stored its vote for it. */
static void check_election(const struct machine *m)
{
    const struct raft *r = &m->cluster->raft;
    unsigned voters = 0, granted = 0;
    check(r->current_term < MOST_TERMS);
    int *leader = &leaders[m->group][r->current_term];
    if (*leader)
        violated("nodes %d and %d both lead term %llu", *leader, m->id, r->current_term);
    *leader = m->id;
    for (unsigned i = 0; i < r->configuration.n; i++) {
        const struct raft_server *s = &r->configuration.servers[i];
        voters += s->role == RAFT_VOTER;
        granted +=
            s->role == RAFT_VOTER && (s->id == r->id || votes[r->current_term][s->id - 1] >> m->id & 1);
    }
    if (granted <= voters / 2)
        violated("node %d leads with %u of %u votes", m->id, granted, voters);
}

/* A write must not wait for a leader that is cut off once the node knows of a newer term. A node that was
 * paused reads old frames first, so it notices the silence later. */
static void check_forwards(const struct machine *m)
{
    const uint64_t patience = (uint64_t)m->timeouts.election_ms * MS + SECOND / 2;
    if (!m->cluster->running || m->paused_until_us + patience > world.now_us)
        return;
    for (const struct forward *f = m->cluster->forwards; f; f = f->next)
        if (f->state == FORWARD_SENT && f->term < m->cluster->raft.current_term &&
            network_cut_for(f->to, m->id) > patience)
            violated("a write of node %d still waits for node %d, which is cut off and replaced", m->id,
                     f->to);
}

void check_turn(struct machine *m)
{
    if (m->is_split_off)
        return;
    recovery_check_turn(m);
    check_forwards(m);
    check_hold(m);
    if (m->cluster->writer.meta && !m->cluster->diverged && !scenario.bad_disks)
        check_history(m);
    if (!m->cluster->leader)
        return;
    if (m->cluster->diverged)
        violated("node %d leads with a replica that it has given up", m->id);
    check_leaders(m->group);
    if (m->led_term != m->cluster->raft.current_term) {
        m->led_term = m->cluster->raft.current_term;
        check_election(m);
        scenario_elected(m);
    }
}

/* --- the content of the replicas --- */

static uint64_t mixed(uint64_t digest, const void *data, size_t size)
{
    const unsigned char *at_byte = data;
    for (size_t i = 0; i < size; i++)
        digest = (digest ^ at_byte[i]) * 0x100000001b3ull; /* FNV-1a */
    return digest;
}

static uint64_t digest_of(sqlite3 *db, const char *table)
{
    char sql[256];
    sqlite3_stmt *rows;
    uint64_t sum = 0;
    snprintf(sql, sizeof sql, "SELECT * FROM \"%s\"", table);
    check(sqlite3_prepare_v2(db, sql, -1, &rows, NULL) == SQLITE_OK);
    while (sqlite3_step(rows) == SQLITE_ROW) {
        uint64_t row = 0xcbf29ce484222325ull;
        for (int i = 0; i < sqlite3_column_count(rows); i++) {
            const void *value = sqlite3_column_blob(rows, i);
            row = mixed(row, value, (size_t)sqlite3_column_bytes(rows, i));
            row = mixed(row, "", 1);
        }
        sum += digest_mix(row); /* in any order; without mixing, changes of two rows can cancel out */
    }
    sqlite3_finalize(rows);
    return sum;
}

static bool is_whole(sqlite3 *db)
{
    sqlite3_stmt *result = NULL;
    bool whole = sqlite3_prepare_v2(db, "PRAGMA quick_check(1)", -1, &result, NULL) == SQLITE_OK &&
                 sqlite3_step(result) == SQLITE_ROW &&
                 strcmp((const char *)sqlite3_column_text(result, 0), "ok") == 0;
    sqlite3_finalize(result);
    return whole;
}

/* All tables but those that each node keeps for itself: local_state and the full-text index. */
static bool replicas_are_equal_but(int group, const struct machine *left_out)
{
    static const char tables[] =
        "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'local_%' "
        "AND name NOT LIKE 'sqlite_%' AND name NOT LIKE '%_fts%' AND sql NOT LIKE "
        "'CREATE VIRTUAL%' ORDER BY name";
    const struct machine *first = NULL;
    char path[512], text[65536], first_text[65536] = "";
    for (unsigned i = 0; i < SIM_NODES; i++) {
        const struct machine *m = &world.machines[i];
        sqlite3 *db;
        sqlite3_stmt *names;
        size_t size = 0;
        if (m->group != group || !m->runs || m == left_out || (left_out && m->distance_us))
            continue;
        snprintf(path, sizeof path, "%s/" META_FILE, m->dir);
        check(sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL) == SQLITE_OK);
        if (!is_whole(db)) {
            sqlite3_close(db);
            trace("the replica of node %d is damaged", m->id);
            return false;
        }
        struct meta_history history;
        meta_history(m->cluster->writer.meta, &history);
        size += (size_t)snprintf(text, sizeof text, "chain %llx\n", (unsigned long long)history.chain);
        check(sqlite3_prepare_v2(db, tables, -1, &names, NULL) == SQLITE_OK);
        while (sqlite3_step(names) == SQLITE_ROW) {
            const char *name = (const char *)sqlite3_column_text(names, 0);
            size += (size_t)snprintf(text + size, sizeof text - size, "%s %llx\n", name,
                                     (unsigned long long)digest_of(db, name));
        }
        sqlite3_finalize(names);
        sqlite3_close(db);
        for (int id = 1, role; id <= SIM_NODES; id++)
            if (node_is_member(m->cluster, id, &role))
                size += (size_t)snprintf(text + size, sizeof text - size, "member %d, role %d\n", id, role);
        if (!first) {
            first = m;
            memcpy(first_text, text, size + 1);
        } else if (strcmp(text, first_text) != 0) {
            trace("node %d:\n%snode %d:\n%s", first->id, first_text, m->id, text);
            return false;
        }
    }
    return true;
}

bool replicas_are_equal(int group)
{
    return replicas_are_equal_but(group, NULL);
}

struct machine *replicas_odd_one(void)
{
    if (replicas_are_equal(0))
        return NULL;
    for (struct machine *m = world.machines; m < world.machines + FOUNDERS; m++)
        if (replicas_are_equal_but(0, m))
            return m;
    return NULL;
}

/* A former leader's admission could race with its successor's removal, and leave the node neither a member
 * nor excluded. */
void __real_forward_answer(struct cluster *c, struct proposal *p);
void __wrap_forward_answer(struct cluster *c, struct proposal *p);
void __wrap_forward_answer(struct cluster *c, struct proposal *p)
{
    if (p->op && strncmp(p->op, "member.", strlen("member.")) == 0)
        violated("node %d runs %s for a former leader", c->options->id, p->op);
    __real_forward_answer(c, p);
}
