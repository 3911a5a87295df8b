/* SPDX-License-Identifier: Apache-2.0 */
/* Notes what became of the attempts to deliver events, and decides when to try again
 * (pantera/meta/audit/webhook.h).
 *
 * A receiver that is unavailable says nothing about the event: the event stays first in line, for as long as
 * it takes. A receiver that refuses an event must not hold up the others: that event waits for longer and
 * longer, and fails in the end. After every failure the whole webhook pauses, so that events stay in the log
 * and do not pile up here. */
#include "pantera/base/json.h"
#include "pantera/meta/audit/webhook.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

enum {
    PAUSE_FIRST_MS = 500, /* of the webhook; it doubles with each failure in a row */
    PAUSE_MAX_MS = 5 * 60 * 1000,
    ASKED_PAUSE_MAX_MS = 3600 * 1000, /* by Retry-After */
    WAIT_FIRST_MS = 2000,             /* of a refused event; it triples with each refusal */
    WAIT_MAX_MS = 24 * 3600 * 1000,
    REFUSALS_MAX = 14, /* so the last attempt is about four days after the first */
    DELIVERED_KEPT = 100,
    FAILED_KEPT = 1000,
};

/* --- reading --- */

unsigned webhook_deliveries(struct meta_reader *r, struct arena *a, int64_t id, const char *state,
                            unsigned limit, struct webhook_delivery **ret)
{
    unsigned count = 0;
    struct sql *q = sql_query(r,
                              "SELECT event, type, state, attempts, status, message, last_ms, next_ms "
                              "FROM webhook_delivery WHERE webhook_id = ?1 AND (?2 IS NULL OR state = ?2) "
                              "ORDER BY event DESC LIMIT ?3",
                              id, state, limit);

    *ret = NULL;
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct webhook_delivery){ .event = sql_int(q, 0),
                                                     .type = sql_str(q, 1, a),
                                                     .state = sql_str(q, 2, a),
                                                     .attempts = sql_int(q, 3),
                                                     .status = (int)sql_int(q, 4),
                                                     .message = sql_str(q, 5, a),
                                                     .last_ms = sql_int(q, 6),
                                                     .next_ms = sql_int(q, 7) };
    }
    sql_end(q);
    return count;
}

bool webhook_is_paused(const struct webhook *hook, int64_t now_ms)
{
    return hook->resume_ms > now_ms && hook->resume_ms - now_ms < 2LL * ASKED_PAUSE_MAX_MS;
}

/* An attempt is also due if only a wrong clock can have put it so far into the future. */
unsigned webhook_due(struct meta_reader *r, int64_t id, int64_t now_ms, unsigned limit, int64_t *ret_events)
{
    unsigned count = 0;
    struct sql *q =
        sql_query(r,
                  "SELECT event FROM webhook_delivery WHERE webhook_id = ? "
                  "AND state = 'waiting' AND (next_ms <= ? OR next_ms > ?) ORDER BY event LIMIT ?",
                  id, now_ms, now_ms + 2LL * WAIT_MAX_MS, (int64_t)limit);

    while (sql_row(q))
        ret_events[count++] = sql_int(q, 0);
    sql_end(q);
    return count;
}

/* --- one attempt --- */

static int64_t at_most(int64_t value, int64_t most)
{
    return value < most ? value : most;
}

/* first, first × factor, ... up to `most`, plus up to a tenth, so that retries spread. */
static int64_t backoff(struct txn *t, int64_t first, int64_t factor, int64_t steps, int64_t most)
{
    int64_t ms = first;

    for (; steps > 1 && ms < most; steps--)
        ms = at_most(ms * factor, most);
    return ms + ms * (txn_now(t) % 100) / 1000;
}

static bool is_success(int64_t status)
{
    return status >= 200 && status <= 299;
}

static bool is_refusal(int64_t status)
{
    bool unavailable = !status || status == 408 || status == 429 || (status >= 502 && status <= 504);

    return !is_success(status) && !unavailable;
}

static void delivery_note(struct txn *t, int64_t id, const json_t *attempt)
{
    int64_t event = arg_int(attempt, "event", 0), status = arg_int(attempt, "status", 0);
    struct sql *q =
        sql_query(t, "SELECT refusals FROM webhook_delivery WHERE webhook_id = ? AND event = ?", id, event);

    int64_t refusals = (sql_row(q) ? sql_int(q, 0) : 0) + is_refusal(status);
    sql_end(q);
    bool hopeless = refusals >= REFUSALS_MAX || json_is_true(json_object_get(attempt, "lost"));
    int64_t wait_ms = is_refusal(status) ? backoff(t, WAIT_FIRST_MS, 3, refusals, WAIT_MAX_MS) : 0;
    const char *state = hopeless ? "failed" : "waiting";

    if (is_success(status))
        state = "delivered";
    check(!sql_run(
        t,
        "INSERT INTO webhook_delivery (webhook_id, event, type, state, attempts, refusals, status, "
        "message, last_ms, next_ms) VALUES (?1, ?2, ?3, ?4, 1, ?5, ?6, ?7, ?8, ?9) "
        "ON CONFLICT DO UPDATE SET state = ?4, attempts = attempts + 1, refusals = ?5, status = ?6, "
        "message = ?7, last_ms = ?8, next_ms = ?9",
        id, event, json_get_text(attempt, "type"), state, refusals, status, json_get_text(attempt, "message"),
        txn_now(t), is_success(status) || hopeless ? 0 : txn_now(t) + wait_ms));
}

/* Standard Webhooks: "410 Gone" says that the receiver wants no more. */
static void webhook_note(struct txn *t, int64_t id, const json_t *attempt)
{
    int64_t status = arg_int(attempt, "status", 0);
    struct sql *q = sql_query(t, "SELECT failures FROM webhook WHERE id = ?", id);

    int64_t failures = sql_row(q) && !is_success(status) ? sql_int(q, 0) + 1 : 0;
    sql_end(q);
    int64_t own_ms = backoff(t, PAUSE_FIRST_MS, 2, failures, PAUSE_MAX_MS);
    int64_t asked_ms = at_most(arg_int(attempt, "wait_ms", 0), ASKED_PAUSE_MAX_MS);
    check(!sql_run(t,
                   "UPDATE webhook SET failures = ?, resume_ms = ?, problem = ?, enabled = enabled AND ? "
                   "WHERE id = ?",
                   failures, failures ? txn_now(t) + (asked_ms > own_ms ? asked_ms : own_ms) : 0,
                   json_get_text(attempt, "message"), status != 410, id));
}

static void forget_old(struct txn *t, int64_t id, const char *state, int64_t kept)
{
    check(!sql_run(t,
                   "DELETE FROM webhook_delivery WHERE webhook_id = ?1 AND event IN (SELECT event "
                   "FROM webhook_delivery WHERE webhook_id = ?1 AND state = ?2 "
                   "ORDER BY last_ms DESC, event DESC LIMIT -1 OFFSET ?3)",
                   id, state, kept));
}

/* A former leader can report late. That only repeats a delivery, and never moves the position back. */
enum err op_webhook_report(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);
    const json_t *attempt;
    size_t i;

    enum err e = sql_run(t, "UPDATE webhook SET position = max(position, ?) WHERE id = ?",
                         arg_int(args, "position", 0), id);
    if (e || !sql_changes(t)) /* somebody has deleted the webhook */
        return e;
    json_array_foreach (json_object_get(args, "attempts"), i, attempt) {
        delivery_note(t, id, attempt);
        webhook_note(t, id, attempt);
    }
    forget_old(t, id, "delivered", DELIVERED_KEPT);
    forget_old(t, id, "failed", FAILED_KEPT);
    return OK;
}
