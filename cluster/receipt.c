/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether an operation was applied when the leader's answer is lost (ADR 0037).
 *
 * A log entry carries a receipt for each operation that succeeded in it: the attempt's ID and the result.
 * The node that made the attempt applies the same log, so it sees the receipt even if the leader dies.
 *
 * To be sure that no receipt will come, that node sends a barrier, an operation that changes nothing, to
 * whoever leads now. An attempt can never run after its barrier:
 *
 *   in a later term           the leader refuses attempts that were sent in another term (forward.c)
 *   over an older connection  the leader refuses attempts that a later one has overtaken (forward.c)
 *   from the leader's queue   the barrier removes it
 *
 * The barrier is answered like any write, when all nodes that serve requests have applied everything before
 * it. So an operation with a receipt may then be acknowledged, and one without may be sent again. */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"

#define BARRIER_OP "node.barrier"

/* The last receipt of an entry may begin just below this size and be as large, with its head. */
enum { RESULT_BYTES_MAX = ENTRY_RECEIPTS_MAX / 4 };

/* --- in the log: u64 attempt, u8 whether the result follows, the result as a blob --- */

bool receipt_append(struct buf *receipts, uint64_t attempt_id, const json_t *result)
{
    char *text = result ? json_dumps(result, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    size_t size = text ? strlen(text) : 0;
    bool is_whole = !result || (text && size <= RESULT_BYTES_MAX);

    buf_u64(receipts, attempt_id);
    buf_u8(receipts, is_whole);
    buf_blob(receipts, text ? text : "", is_whole ? size : 0);
    free(text);
    check(!buf_err(receipts));
    return receipts->length < RESULT_BYTES_MAX;
}

void receipts_collect(struct cluster *c, const void *receipts, size_t size)
{
    if (!c->forwards || size == 0)
        return;
    for (struct cursor at = cursor_of(receipts, size); cursor_left(&at) > 0;) {
        size_t result_size;
        uint64_t attempt_id = cursor_u64(&at);
        bool is_whole = cursor_u8(&at);
        const char *result = cursor_blob(&at, &result_size);
        check(!at.bad);
        struct forward *f = forward_find(c, attempt_id);
        if (!f || f->state == FORWARD_ANSWERED || f->receipt != RECEIPT_NONE)
            continue;
        f->receipt = is_whole ? RECEIPT_FOUND : RECEIPT_UNRELIABLE;
        f->receipt_result = result_size ? strndup(result, result_size) : NULL;
        check(f->receipt_result || !result_size);
    }
}

/* --- barriers --- */

static void on_barrier(struct proposal *barrier)
{
    forward_settle(barrier->cluster, barrier->arg, barrier);
    proposal_discard(barrier);
}

bool receipt_await(struct cluster *c, struct forward *f)
{
    const struct proposal *p = f->proposal;
    uint64_t now_ms = clock_mono_ms();

    if (f->receipt == RECEIPT_UNRELIABLE || c->stopping || now_ms >= p->deadline_ms)
        return false;
    struct proposal *barrier = malloc(sizeof *barrier);
    check(barrier != NULL);
    *barrier = (struct proposal){
        .op = BARRIER_OP,
        .args = json_pack("{s:I}", "attempt", (json_int_t)p->attempt_id),
        .home = &c->loop,
        .on_done = on_barrier,
        .arg = f,
        .timeout_ms = (unsigned)(p->deadline_ms - now_ms),
    };
    f->state = FORWARD_IN_DOUBT;
    cluster_propose(c, barrier);
    return true;
}

/* Background operations yield to others, so a barrier can overtake one. */
void receipt_barrier_admit(struct cluster *c, const struct proposal *p)
{
    if (strcmp(p->op, BARRIER_OP) != 0)
        return;
    uint64_t attempt_id = (uint64_t)json_integer_value(json_object_get(p->args, "attempt"));
    struct proposal *overtaken = proposal_queue_withdraw(c, attempt_id);
    if (overtaken)
        proposal_finish(c, overtaken, ERR_NOT_LEADER, NULL, NULL, 0);
}
