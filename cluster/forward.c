/* SPDX-License-Identifier: Apache-2.0 */
/* Forwards operations from a follower to the leader, by name and arguments. The leader answers with
 * the result and the index of the log entry. The follower answers its client when its own replica
 * has applied that entry. An operation that was not sent yet waits for a leader. If an operation
 * was sent and no answer comes, its receipt tells whether to send it again (forward.h). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/meta/batch.h"

struct remote { /* a peer's operation, which we run */
    struct proposal proposal;
    int from;
    char op[64];
};

bool forward_is_remote(const struct proposal *p)
{
    return p->home == NULL;
}

/* IDs count up from a random start, so this is false for the IDs of other processes. */
static bool attempt_is_older(uint64_t id, uint64_t other_id)
{
    return other_id - id - 1 < UINT32_MAX;
}

static struct forward *forward_add(struct cluster *c, struct proposal *p, int leader)
{
    struct forward *f = malloc(sizeof *f);
    check(f != NULL);
    /* The cluster's own commands are no operations on the replica. */
    bool gets_receipt = !c->alone && strncmp(p->op, "cluster.", 8) != 0;
    *f = (struct forward){ .next = c->forwards,
                           .proposal = p,
                           .to = leader,
                           .term = c->raft.current_term,
                           .receipt = gets_receipt ? RECEIPT_NONE : RECEIPT_UNRELIABLE };
    c->forwards = f;
    return f;
}

struct forward *forward_find(struct cluster *c, uint64_t attempt_id)
{
    struct forward *f = attempt_is_older(attempt_id, c->next_forward_id + 1) ? c->forwards : NULL;
    while (f && f->proposal->attempt_id != attempt_id)
        f = f->next;
    return f;
}

static void send_one(struct cluster *c, struct proposal *p, int leader)
{
    char *args = json_dumps(p->args, JSON_COMPACT);
    uint64_t now = clock_mono_ms();
    struct buf b;
    buf_init(&b, LIMIT_OP_ARGS + 1024);
    p->attempt_id = ++c->next_forward_id;
    buf_u64(&b, p->attempt_id);
    buf_u32(&b, p->deadline_ms > now ? (uint32_t)(p->deadline_ms - now) : 1);
    buf_blob(&b, p->op, strlen(p->op));
    buf_blob(&b, args ? args : "", args ? strlen(args) : 0);
    buf_u64(&b, c->raft.current_term);
    free(args);
    if (buf_err(&b))
        proposal_finish(c, p, ERR_TOO_BIG, NULL, NULL, 0);
    else if (peer_send(c, leader, FRAME_FORWARD, &b))
        forward_add(c, p, leader);
    else
        batch_enqueue(c, p);
    buf_free(&b);
}

/* Sends only if the leader has also connected to us. A leader that was killed and started again is
 * reachable before that, but its answer (NOT_LEADER) would be lost, and the operation would wait
 * until its deadline. */
void forward_queue(struct cluster *c)
{
    int leader = node_leader(c);
    struct peer *p = leader && leader != c->options->id ? peer_find(c, leader) : NULL;
    if (lease_leader_is_handing_over(c, leader))
        return;
    while (c->queue && p && p->up && p->accepted > 0) {
        struct proposal *proposal = c->queue;
        c->queue = proposal->next;
        if (!c->queue)
            c->queue_tail = &c->queue;
        c->queued--;
        struct why why;
        enum err e = upgrade_refuses(c, proposal->op, proposal->args, &why); /* an older leader would not */
        if (e)
            proposal_finish(c, proposal, e, &why, NULL, 0);
        else if (proposal->flags & OP_LEADER_ONLY)
            proposal_finish(c, proposal, ERR_NOT_LEADER, NULL, NULL, 0);
        else
            send_one(c, proposal, leader);
    }
}

void forward_to_next_leader(struct cluster *c, struct proposal *command)
{
    if (forward_is_remote(command))
        proposal_finish(c, command, ERR_NOT_LEADER, NULL, NULL, 0); /* its sender repeats it */
    else
        batch_enqueue(c, command);
}

/* --- at the leader --- */

static void refuse(struct cluster *c, int from, uint64_t id)
{
    struct remote *r = calloc(1, sizeof *r);
    check(r != NULL);
    r->from = from;
    r->proposal.attempt_id = id;
    proposal_finish(c, &r->proposal, ERR_NOT_LEADER, NULL, NULL, 0);
}

/* A frame from a broken connection can be read after those of the next connection. */
static bool attempt_is_overtaken(struct cluster *c, int from, uint64_t id)
{
    struct peer *p = peer_find(c, from);
    if (!p || attempt_is_older(id, p->last_attempt_id))
        return true;
    p->last_attempt_id = id;
    return false;
}

bool forward_received(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    size_t op_size, args_size;
    uint64_t id = cursor_u64(&at);
    uint32_t timeout_ms = cursor_u32(&at);
    const char *op = cursor_blob(&at, &op_size), *args = cursor_blob(&at, &args_size);
    raft_term term = cursor_u64(&at);
    struct remote *r;
    if (at.bad || op_size >= sizeof r->op || args_size > LIMIT_OP_ARGS)
        return false;
    if (attempt_is_overtaken(c, from, id) || !c->running || !c->leader || c->stopping ||
        term != c->raft.current_term) {
        refuse(c, from, id);
        return true;
    }
    r = calloc(1, sizeof *r);
    check(r != NULL);
    memcpy(r->op, op, op_size);
    r->from = from;
    r->proposal.attempt_id = id;
    r->proposal.op = r->op;
    r->proposal.cluster = c;
    r->proposal.args = json_loadb(args, args_size, 0, NULL);
    r->proposal.deadline_ms = clock_mono_ms() + timeout_ms;
    if (strncmp(r->op, "cluster.", 8) == 0)
        members_command(c, &r->proposal);
    else
        batch_enqueue(c, &r->proposal);
    return true;
}

void forward_answer(struct cluster *c, struct proposal *p)
{
    struct remote *r = container_of(p, struct remote, proposal);
    char *result = p->result ? json_dumps(p->result, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    const char *name = err_name(p->err);
    struct buf b;
    buf_init(&b, FRAME_BYTES);
    buf_u64(&b, p->attempt_id);
    buf_u64(&b, p->index);
    buf_blob(&b, name, strlen(name)); /* names, not numbers: versions may differ */
    buf_blob(&b, p->why.text, strlen(p->why.text));
    buf_blob(&b, result ? result : "", result ? strlen(result) : 0);
    if (p->err && *p->why.text) {
        buf_blob(&b, cause_name(p->why.cause), strlen(cause_name(p->why.cause)));
        buf_blob(&b, p->why.culprit, strlen(p->why.culprit));
    }
    peer_send(c, r->from, FRAME_RESULT, &b);
    buf_free(&b);
    free(result);
    json_decref(p->result);
    free(r);
}

/* --- back home --- */

static enum err err_by_name(const char *name, size_t size)
{
    if (size == 2 && memcmp(name, "OK", 2) == 0)
        return OK;
    for (int e = (int)ERR_FIRST_MINUS_ONE + 1; e < (int)ERR_END; e++)
        if (strlen(err_name((enum err)e)) == size && memcmp(err_name((enum err)e), name, size) == 0)
            return (enum err)e;
    return ERR_INTERNAL;
}

static void cause_read(struct cursor *at, struct why *why)
{
    size_t cause_size, culprit_size;
    const char *cause = cursor_blob(at, &cause_size), *culprit = cursor_blob(at, &culprit_size);
    char name[32];

    if (at->bad)
        return;
    snprintf(name, sizeof name, "%.*s", (int)cause_size, cause);
    why->cause = cause_by_name(name);
    snprintf(why->culprit, sizeof why->culprit, "%.*s", (int)culprit_size, culprit);
}

static void forward_free(struct cluster *c, struct forward *f)
{
    struct forward **at = &c->forwards;
    while (*at != f)
        at = &(*at)->next;
    *at = f->next;
    free(f->receipt_result);
    free(f);
}

/* The attempt has had no effect: the operation waits in our queue again, until its deadline. */
static void take_back(struct cluster *c, struct forward *f)
{
    batch_enqueue(c, f->proposal);
    forward_free(c, f);
}

static void finish(struct cluster *c, struct forward *f)
{
    proposal_finish(c, f->proposal, f->err, &f->why, f->result, f->index);
    forward_free(c, f);
}

static void give_up(struct cluster *c, struct forward *f)
{
    proposal_finish(c, f->proposal, ERR_OUTCOME_UNKNOWN, NULL, NULL, 0);
    forward_free(c, f);
}

static void answer_lost(struct cluster *c, struct forward *f)
{
    if (!receipt_await(c, f))
        give_up(c, f);
}

void forward_settle(struct cluster *c, struct forward *f, const struct proposal *barrier)
{
    f->state = FORWARD_SETTLED;
    f->index = barrier->index;
    if (barrier->err || !c->running)
        give_up(c, f);
}

void forward_own_in_doubt(struct cluster *c, struct proposal *p, bool is_committed, const json_t *result)
{
    struct forward *f = forward_add(c, p, c->options->id);
    if (is_committed) { /* this replica may have applied the entry already */
        f->receipt = RECEIPT_FOUND;
        f->receipt_result = result ? json_dumps(result, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    }
    answer_lost(c, f);
}

bool forward_result(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    size_t name_size, why_size, result_size;
    uint64_t id = cursor_u64(&at), index = cursor_u64(&at);
    const char *name = cursor_blob(&at, &name_size), *why = cursor_blob(&at, &why_size),
               *result = cursor_blob(&at, &result_size);
    if (at.bad)
        return false;
    struct forward *f = forward_find(c, id);
    if (!f || f->to != from || f->state != FORWARD_SENT)
        return true; /* we no longer wait for this answer */
    f->err = err_by_name(name, name_size);
    if (f->err == ERR_NOT_LEADER) {
        take_back(c, f);
        return true;
    }
    if (f->err == ERR_OUTCOME_UNKNOWN && f->receipt != RECEIPT_UNRELIABLE) {
        answer_lost(c, f);
        return true;
    }
    if (why_size >= sizeof f->why.text)
        why_size = sizeof f->why.text - 1;
    memcpy(f->why.text, why, why_size);
    if (f->err && why_size)
        cause_read(&at, &f->why);
    f->result = result_size ? json_loadb(result, result_size, JSON_DECODE_ANY, NULL) : NULL;
    f->index = index;
    f->state = FORWARD_ANSWERED;
    return true;
}

/* A leader that hands over or steps down still answers. One that has been replaced and is silent is cut off
 * or dead, and TCP would need many seconds to notice. */
static bool leader_is_gone(struct cluster *c, const struct forward *f, uint64_t now)
{
    const struct peer *p = peer_find(c, f->to);
    return c->raft.current_term > f->term && (!p || now - p->heard_ms >= c->options->election_ms);
}

/* The lease shows that this replica has applied the same entries as the majority (agreement.c). */
static void settled_step(struct cluster *c, struct forward *f, bool is_late)
{
    if (f->receipt == RECEIPT_UNRELIABLE) {
        give_up(c, f);
    } else if (node_applied(c) < f->index || !cluster_current(c)) {
        if (is_late)
            give_up(c, f);
    } else if (f->receipt == RECEIPT_FOUND) {
        json_t *result = f->receipt_result ? json_loads(f->receipt_result, JSON_DECODE_ANY, NULL) : NULL;
        proposal_finish(c, f->proposal, OK, NULL, result, f->index);
        forward_free(c, f);
    } else {
        take_back(c, f);
    }
}

void forward_step(struct cluster *c)
{
    uint64_t now = c->forwards ? clock_mono_ms() : 0;
    for (struct forward *f = c->forwards, *next; f; f = next) {
        next = f->next;
        bool is_late = now >= f->proposal->deadline_ms;
        switch (f->state) {
        case FORWARD_SENT:
            if (is_late || leader_is_gone(c, f, now))
                answer_lost(c, f);
            break;
        case FORWARD_ANSWERED: /* it has happened, so its result counts even if this replica lags */
            if (is_late || node_applied(c) >= f->index)
                finish(c, f);
            break;
        case FORWARD_IN_DOUBT: break; /* the barrier has the same deadline */
        case FORWARD_SETTLED: settled_step(c, f, is_late); break;
        }
    }
}

void forward_stop(struct cluster *c)
{
    for (struct forward *f = c->forwards, *next; f; f = next) {
        next = f->next;
        if (f->state == FORWARD_ANSWERED)
            finish(c, f);
        else if (f->state == FORWARD_SETTLED)
            give_up(c, f);
    }
}

void forward_never_run(struct cluster *c, int id)
{
    for (struct forward *f = c->forwards, *next; f; f = next) {
        next = f->next;
        if (f->to == id && f->state == FORWARD_SENT)
            take_back(c, f);
    }
}

void forward_peer_down(struct cluster *c, int id)
{
    for (struct forward *f = c->forwards, *next; f; f = next) {
        next = f->next;
        if (f->to == id && f->state == FORWARD_SENT)
            answer_lost(c, f);
    }
}
