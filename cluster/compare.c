/* SPDX-License-Identifier: Apache-2.0 */
/* Finds damaged replicas. Raft keeps the logs equal, but does not notice when a disk changes a stored row.
 * So the leader compares digests of all members' rows, one small range at a time (ADR 0021). The two
 * messages do not go through the log:
 *
 *   leader → member  COMPARE  a table, a key, and the entry that last changed the leader's replica
 *   member → leader  DIGEST   of the rows after that key, taken when it has applied exactly that entry
 *
 * Frames keep their order and a leader applies each entry first, so a member is never past that entry when
 * COMPARE arrives.
 *
 *   question  the COMPARE for one range of rows
 *   ballot    one member's answer to the current question
 *   round     one pass over a list of tables. The `urgent` round covers a few, such as users, tokens and
 *             blocks, and the `whole` round covers all. Their questions alternate
 *   hurry     a whole round from the first table, without the pauses that limit the load
 *   dispute   a difference that cannot be settled; it is reported, and no replica is discarded
 *
 * A member whose digest differs from the majority's is outvoted, and stops serving at once. It fetches a
 * copy only after a hurry has shown that the other replicas agree. The copy counts as an independent
 * replica after one more whole round has confirmed it (witness.c). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/meta/scrub.h"

enum {
    PAUSE_FOR_A_ROW_US = 400,
    ANSWER_WITHIN_US = 2000000,
    RESTART_WITHIN_US = 3000000,
    URGENT_REST_US = 10000000,
    WHOLE_REST_US = 60000000,
    QUESTION_BYTES = 1 << 20,
};

struct round {
    size_t table; /* for scrub_table */
    char *after;  /* the last key that was compared in it, or NULL */
    uint64_t rest_until_us;
    bool repeats;                                             /* the next round follows without a rest */
    char dispute[DISPUTE_BYTES], last_dispute[DISPUTE_BYTES]; /* of this round, and of the one before */
};

struct ballot { /* ballots[i] belongs to cluster.peers[i] */
    enum { NOT_ASKED, ASKED, ANSWERED } state;
    uint64_t digest;
    bool took_part;    /* takes_part() at the last members_review */
    bool is_confirmed; /* all its answers in this whole round were right */
    /* `skipped`: the member has missed a question since the last hurry began. `differed`: it was found
     * wrong since the command "cluster.compare" last began a check. */
    bool skipped, differed;
};

struct comparison {
    struct round urgent, whole;
    /* Only the leader uses these fields. */
    struct round *waiting; /* the round whose question awaits answers, or NULL */
    bool urgent_is_next, hurries;
    uint64_t question_id, next_us, repair_at_us;
    uint64_t hurried_rows;
    struct arena own_memory;
    struct scrub_digest own;
    struct ballot ballots[MOST_MEMBERS];
    /* On a follower: the question to answer once the entry `index` is applied. */
    struct {
        int from; /* 0: none */
        uint64_t id, index, chain;
        struct round *round;
    } asked;
};

void compare_open(struct cluster *c)
{
    c->comparison = calloc(1, sizeof *c->comparison);
    check(c->comparison != NULL);
    arena_init(&c->comparison->own_memory);
}

void compare_close(struct cluster *c)
{
    arena_release(&c->comparison->own_memory);
    free(c->comparison->urgent.after);
    free(c->comparison->whole.after);
    free(c->comparison);
}

/* --- positions --- */

static const char *round_table(const struct comparison *cmp, const struct round *round)
{
    return scrub_table(round == &cmp->urgent, round->table);
}

static void round_move(struct round *round, size_t table, const char *after, size_t after_size)
{
    free(round->after);
    round->table = table;
    round->after = after_size ? strndup(after, after_size) : NULL;
}

/* Ends the rest after a round. A round that is past its first table finishes, and then runs again at once. */
static void round_wake(struct round *round)
{
    round->rest_until_us = 0;
    round->repeats = round->table > 0;
}

static void digest_own_rows(struct cluster *c, const struct round *round)
{
    struct comparison *cmp = c->comparison;

    arena_release(&cmp->own_memory);
    arena_init(&cmp->own_memory);
    cmp->own = scrub_rows(c->reader, &cmp->own_memory, round_table(cmp, round), round->after);
    atomic_fetch_add(&c->f_compared_rows, cmp->own.rows);
}

/* --- a member --- */

void compare_applied(struct cluster *c)
{
    struct comparison *cmp = c->comparison;
    struct meta_history own = c->replica.history;
    struct buf b;

    if (!cmp->asked.from || own.index != cmp->asked.index || own.chain != cmp->asked.chain)
        return;
    digest_own_rows(c, cmp->asked.round);
    buf_init(&b, 64);
    buf_u64(&b, cmp->asked.id);
    buf_u64(&b, cmp->own.digest);
    peer_send(c, cmp->asked.from, FRAME_DIGEST, &b);
    buf_free(&b);
    cmp->asked.from = 0;
}

/* The member keeps the position, so it continues the round if it becomes the leader. */
bool compare_asked(struct cluster *c, int from, const void *data, size_t size)
{
    struct comparison *cmp = c->comparison;
    struct cursor at = cursor_of(data, size);
    size_t table_size, after_size;
    uint64_t term = cursor_u64(&at), id = cursor_u64(&at), index = cursor_u64(&at), chain = cursor_u64(&at);
    bool urgent = cursor_u8(&at);
    const char *table = cursor_blob(&at, &table_size), *after = cursor_blob(&at, &after_size);

    if (at.bad)
        return false;
    if (!node_follows(c, from, term))
        return true;
    for (size_t i = 0; scrub_table(urgent, i); i++) {
        const char *known = scrub_table(urgent, i);
        if (strlen(known) != table_size || memcmp(known, table, table_size) != 0)
            continue;
        cmp->asked.from = from;
        cmp->asked.id = id;
        cmp->asked.index = index;
        cmp->asked.chain = chain;
        cmp->asked.round = urgent ? &cmp->urgent : &cmp->whole;
        round_move(cmp->asked.round, i, after, after_size);
        compare_applied(c);
    }
    return true;
}

/* --- the leader asks --- */

static struct ballot *ballot_of(struct cluster *c, const struct peer *p)
{
    return &c->comparison->ballots[p - c->peers];
}

static bool takes_part(struct cluster *c, const struct peer *p)
{
    return p->chain.matched && member_answers(c, p->id);
}

static void question_send(struct cluster *c, struct round *round)
{
    struct comparison *cmp = c->comparison;
    const char *table = round_table(cmp, round), *after = round->after ? round->after : "";
    struct meta_history own = c->replica.history;
    struct buf b;

    if (c->writer.backlog) /* the rows could be newer than `own`; the next tick asks */
        return;
    digest_own_rows(c, round);
    cmp->waiting = round;
    cmp->question_id = random_u64();
    cmp->next_us = clock_mono_us() + ANSWER_WITHIN_US;
    buf_init(&b, QUESTION_BYTES);
    buf_u64(&b, c->raft.current_term);
    buf_u64(&b, cmp->question_id);
    buf_u64(&b, own.index);
    buf_u64(&b, own.chain);
    buf_u8(&b, round == &cmp->urgent);
    buf_blob(&b, table, strlen(table));
    buf_blob(&b, after, strlen(after));
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        struct ballot *ballot = ballot_of(c, p);
        ballot->state = NOT_ASKED;
        if (round == &cmp->whole && round->table == 0)
            ballot->is_confirmed = true;
        if (p->id == c->options->id) {
            ballot->state = ANSWERED;
            ballot->digest = cmp->own.digest;
        } else if (takes_part(c, p) && peer_send(c, p->id, FRAME_COMPARE, &b)) {
            ballot->state = ASKED;
        }
    }
    buf_free(&b);
}

/* Begins the whole round anew, without pauses. */
static void hurry(struct comparison *cmp)
{
    round_move(&cmp->whole, 0, NULL, 0);
    cmp->hurries = true;
    cmp->hurried_rows = 0;
    cmp->waiting = NULL;
    cmp->next_us = 0;
    for (struct ballot *b = cmp->ballots; b < cmp->ballots + MOST_MEMBERS; b++)
        b->skipped = false;
}

void compare_elected(struct cluster *c)
{
    struct comparison *cmp = c->comparison;

    cmp->asked.from = 0;
    cmp->waiting = NULL;
    cmp->hurries = false;
    *cmp->urgent.dispute = *cmp->urgent.last_dispute = *cmp->whole.dispute = *cmp->whole.last_dispute = 0;
    memset(cmp->ballots, 0, sizeof cmp->ballots);
}

/* --- the leader judges --- */

const char *compare_dispute(const struct cluster *c)
{
    const struct comparison *cmp = c->comparison;
    const char *all[] = { cmp->urgent.last_dispute, cmp->urgent.dispute, cmp->whole.last_dispute,
                          cmp->whole.dispute };

    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (*all[i])
            return all[i];
    return "";
}

/* Tells a member with a wrong replica to stop serving. Returns false, and lets the member continue, if no
 * other voter is fit to serve. */
static bool outvote(struct cluster *c, const struct peer *p, const char *where)
{
    ballot_of(c, p)->differed = true;
    if (health_of(c, p->id)->outvoted)
        return true;
    if (!sound_voter_but(c, p->id))
        return false;
    log_error("cluster", "the replica of node %d is corrupt (%s)", p->id, where);
    verdict_give(c, p->id, VERDICT_OUTVOTED);
    health_of(c, p->id)->outvoted = true; /* until its next HELLO says so */
    return true;
}

static struct witnesses ballot_witnesses(struct cluster *c, const struct ballot *ballot)
{
    struct witnesses witnesses = { 0 };

    for (const struct peer *p = c->peers; ballot && p < c->peers + MOST_MEMBERS; p++)
        if (ballot_of(c, p)->state == ANSWERED && ballot_of(c, p)->digest == ballot->digest &&
            !peer_is_standby(c, p))
            witnesses_add(&witnesses, c, p);
    return witnesses;
}

/* A ballot with the digest that most voters have given, or NULL. */
static const struct ballot *majority_ballot(struct cluster *c)
{
    const struct ballot *ballots = c->comparison->ballots;

    for (const struct ballot *b = ballots; b < ballots + MOST_MEMBERS; b++)
        if (2 * ballot_witnesses(c, b).members > voters_count(c))
            return b;
    return NULL;
}

/* A remote member's ballot never counts, so it cannot cause a dispute either. */
static void remote_ballot_evaluate(struct cluster *c, const struct peer *p, const struct ballot *majority,
                                   const char *table)
{
    if (majority && ballot_of(c, p)->digest != majority->digest)
        (void)outvote(c, p, table);
}

/* Clears `is_confirmed` of each member whose answer is missing or unproven. A digest is proven if a
 * majority of independent replicas has it. Agreement of all voters is enough too, because in a new cluster
 * all replicas are copies of the first one. */
static void ballots_confirm(struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        struct ballot *ballot = ballot_of(c, p);
        struct witnesses same = ballot_witnesses(c, ballot);
        if (ballot->state != ANSWERED ||
            (2 * same.count <= voters_count(c) && same.members < voters_count(c)))
            ballot->is_confirmed = false;
    }
}

static void ballots_evaluate(struct cluster *c, struct round *round)
{
    struct comparison *cmp = c->comparison;
    const struct ballot *majority = majority_ballot(c);
    struct witnesses witnesses = ballot_witnesses(c, majority);
    const char *table = round_table(cmp, round);

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        struct ballot *ballot = ballot_of(c, p);
        if (ballot->state != ANSWERED)
            ballot->skipped = ballot->skipped || cmp->hurries;
        else if (peer_is_standby(c, p))
            remote_ballot_evaluate(c, p, majority, table);
        else if (!majority && ballot->digest != cmp->own.digest)
            snprintf(round->dispute, DISPUTE_BYTES,
                     "the replicas of nodes %d and %d differ in the table '%s', and there is no majority to "
                     "decide which is correct",
                     c->options->id, p->id, table);
        else if (majority && ballot->digest != majority->digest && !witnesses_outvote(&witnesses, c, p->id))
            snprintf(round->dispute, DISPUTE_BYTES,
                     "node %d has different data in the table '%s'; the other replicas are copies of each "
                     "other, so they do not count as a majority",
                     p->id, table);
        else if (majority && ballot->digest != majority->digest && !outvote(c, p, table))
            snprintf(round->dispute, DISPUTE_BYTES,
                     "the replica of node %d is corrupt in the table '%s', and no other replica is healthy",
                     p->id, table);
    }
}

/* Returns the id of an outvoted member that can fetch a copy now, or 0. A member leaves raft while it
 * fetches, so only one is repaired at a time, and only while the others form a majority. */
static int repairable_member(struct cluster *c)
{
    int found = 0;

    if (c->health.outvoted || *compare_dispute(c) || clock_mono_us() < c->comparison->repair_at_us)
        return 0;
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        if (!p->greeted || !node_is_member(c, p->id, NULL))
            continue;
        if ((!p->hello.member || p->hello.diverged) && !member_is_remote(c, p->id))
            return 0;
        if (p->hello.health.outvoted && member_answers(c, p->id) &&
            2 * voters_answering_but(c, p->id) > voters_count(c))
            found = p->id;
    }
    return found;
}

static bool has_unconfirmed_copy(struct cluster *c, const struct peer *p)
{
    return p->id && witness_origin(c, p) && member_answers(c, p->id);
}

static void copies_confirm(struct cluster *c)
{
    bool all_answer = voters_answering_but(c, 0) == voters_count(c);

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        if (!has_unconfirmed_copy(c, p))
            continue;
        if (ballot_of(c, p)->is_confirmed)
            verdict_give(c, p->id, VERDICT_CONFIRMED);
        else if (all_answer && !*compare_dispute(c)) /* an answer was late */
            round_wake(&c->comparison->whole);
    }
}

static void round_end(struct cluster *c, struct round *round)
{
    struct comparison *cmp = c->comparison;

    round->table = 0;
    round->rest_until_us = clock_mono_us() + (round == &cmp->urgent ? URGENT_REST_US : WHOLE_REST_US);
    if (round->repeats)
        round_wake(round);
    memcpy(round->last_dispute, round->dispute, DISPUTE_BYTES);
    *round->dispute = 0;
    if (round == &cmp->urgent)
        return;
    atomic_store(&c->f_compared_ms, clock_wall_ms());
    copies_confirm(c);
    int id = cmp->hurries ? repairable_member(c) : 0;
    cmp->hurries = false;
    if (id) {
        log_warn("cluster", "node %d is fetching a new copy of the replica", id);
        verdict_give(c, id, VERDICT_FETCH_COPY);
        cmp->repair_at_us = clock_mono_us() + RESTART_WITHIN_US;
    }
}

static void question_end(struct cluster *c)
{
    struct comparison *cmp = c->comparison;
    struct round *round = cmp->waiting;

    cmp->waiting = NULL;
    ballots_evaluate(c, round);
    if (round == &cmp->whole)
        ballots_confirm(c);
    cmp->next_us = clock_mono_us();
    if (cmp->hurries)
        cmp->hurried_rows += cmp->own.rows;
    else
        cmp->next_us += (uint64_t)cmp->own.rows * PAUSE_FOR_A_ROW_US;
    if (cmp->own.last)
        round_move(round, round->table, cmp->own.last, strlen(cmp->own.last));
    else
        round_move(round, round->table + 1, NULL, 0);
    /* During an upgrade, older members would not answer for a table that only the new schema has. */
    while (round_table(cmp, round) && !scrub_has_table(c->reader, round_table(cmp, round)))
        round->table++;
    if (!round_table(cmp, round))
        round_end(c, round);
}

static bool answers_are_due(struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (ballot_of(c, p)->state == ASKED && takes_part(c, p))
            return true;
    return false;
}

bool compare_answered(struct cluster *c, int from, const void *data, size_t size)
{
    struct comparison *cmp = c->comparison;
    struct cursor at = cursor_of(data, size);
    uint64_t id = cursor_u64(&at), digest = cursor_u64(&at);
    const struct peer *p = peer_find(c, from);

    if (at.bad)
        return false;
    if (!c->leader || c->stopping || !p || !cmp->waiting || id != cmp->question_id)
        return true;
    ballot_of(c, p)->state = ANSWERED;
    ballot_of(c, p)->digest = digest;
    if (answers_are_due(c))
        return true;
    question_end(c);
    if (cmp->hurries)
        question_send(c, &cmp->whole);
    return true;
}

/* --- the leader's turn --- */

/* Returns how many other members take part, and outvotes those whose own inspection has found damage. When
 * a member reconnects, both rounds start soon, because its disk may have been repaired or replaced. */
static unsigned members_review(struct cluster *c)
{
    struct comparison *cmp = c->comparison;
    unsigned count = 0;
    bool any_is_back = false, any_is_copy = false;

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        struct ballot *ballot = ballot_of(c, p);
        any_is_back = any_is_back || (takes_part(c, p) && !ballot->took_part);
        any_is_copy = any_is_copy || has_unconfirmed_copy(c, p);
        ballot->took_part = takes_part(c, p);
        count += ballot->took_part;
        if (p->id && member_answers(c, p->id) && health_of(c, p->id)->inspection == INSPECTION_FLAWED)
            outvote(c, p, "pages or indexes");
    }
    if (any_is_back) {
        round_wake(&cmp->urgent);
        round_wake(&cmp->whole);
    }
    if (any_is_back && any_is_copy)
        hurry(cmp);
    return count;
}

void compare_step(struct cluster *c)
{
    struct comparison *cmp = c->comparison;
    uint64_t now = clock_mono_us();

    if (!agreement_confirms_leader(c) || c->replica.is_below_floor)
        return;
    unsigned others = members_review(c);
    if (!cmp->hurries && repairable_member(c))
        hurry(cmp);
    if (cmp->waiting && (now >= cmp->next_us || !answers_are_due(c)))
        question_end(c);
    if (cmp->waiting || now < cmp->next_us)
        return;
    if (others == 0) {
        for (struct ballot *b = cmp->ballots; b < cmp->ballots + MOST_MEMBERS; b++)
            b->skipped = true;
        cmp->hurries = false;
        return;
    }
    bool urgent_is_due = !cmp->hurries && now >= cmp->urgent.rest_until_us;
    bool whole_is_due = cmp->hurries || now >= cmp->whole.rest_until_us;
    if (urgent_is_due && (cmp->urgent_is_next || !whole_is_due))
        question_send(c, &cmp->urgent);
    else if (whole_is_due)
        question_send(c, &cmp->whole);
    cmp->urgent_is_next = !cmp->urgent_is_next;
}

/* --- "cluster.compare" --- */

static json_t *check_result(struct cluster *c)
{
    json_t *wrong = json_array(), *skipped = json_array();
    bool runs = c->comparison->hurries;

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        if (!p->id || !node_is_member(c, p->id, NULL))
            continue;
        const struct ballot *ballot = ballot_of(c, p);
        uint8_t inspection = health_of(c, p->id)->inspection;
        runs = runs || (inspection == INSPECTION_RUNS && member_answers(c, p->id));
        if (ballot->differed || inspection == INSPECTION_FLAWED)
            json_array_append_new(wrong, json_integer(p->id));
        else if ((ballot->skipped && p->id != c->options->id) || inspection != INSPECTION_PASSED)
            json_array_append_new(skipped, json_integer(p->id));
    }
    return json_pack("{s:b, s:I, s:o, s:o, s:s}", "runs", runs, "rows",
                     (json_int_t)c->comparison->hurried_rows, "wrong", wrong, "skipped", skipped, "dispute",
                     compare_dispute(c));
}

void compare_command(struct cluster *c, struct proposal *command)
{
    if (!c->leader) {
        proposal_finish(c, command, ERR_NOT_LEADER, NULL, NULL, 0);
        return;
    }
    if (json_is_true(json_object_get(command->args, "begin"))) {
        hurry(c->comparison);
        for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
            ballot_of(c, p)->differed = false;
            if (p->id && member_answers(c, p->id))
                verdict_give(c, p->id, VERDICT_INSPECT);
        }
    }
    proposal_finish(c, command, OK, NULL, check_result(c), 0);
}
