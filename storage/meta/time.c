/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/time.c: stores the settled time (pantera/meta/time.h) in rows of `counter`. */
#include "pantera/meta/time.h"

#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define DAY_MS (24ll * 3600 * 1000)
#define READ "SELECT value FROM counter WHERE name = ?"

static int64_t value_of(struct sql *q, const char *name)
{
    int64_t value;

    sql_bind(q, "s", name);
    value = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return value;
}

int64_t time_settled(struct meta_reader *r)
{
    return value_of(sql_read(r, READ), "settled_ms");
}

int64_t txn_settled(struct txn *t)
{
    return value_of(sql_txn(t, READ), "settled_ms");
}

int64_t txn_date(struct txn *t)
{
    struct sql *q =
        sql_txn(t, "SELECT max(value) FROM counter WHERE name IN ('settled_ms', 'date_floor_ms')");
    int64_t floor_ms = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return floor_ms > txn_now(t) ? floor_ms : txn_now(t);
}

static void value_set(struct txn *t, const char *name, int64_t value)
{
    check(!sql_do(t,
                  "INSERT INTO counter (name, value) VALUES (?1, ?2) "
                  "ON CONFLICT (name) DO UPDATE SET value = ?2",
                  "si", name, value));
}

/* The settled time follows a clock that goes back. The floor remembers where it was, for txn_date. */
static void date_floor_update(struct txn *t, int64_t elapsed_ms)
{
    int64_t floor_ms = txn_date(t), lead_ms = floor_ms - txn_now(t);
    int64_t behind_ms = value_of(sql_txn(t, READ), "clock_behind_ms") + elapsed_ms;

    if (lead_ms == 0 || behind_ms >= 7 * DAY_MS) {
        check(sql_do(t, "DELETE FROM counter WHERE name IN ('date_floor_ms', 'clock_behind_ms')", "") == OK);
        return;
    }
    /* A clock that is only a little behind catches up with a floor that stands still. */
    value_set(t, "date_floor_ms", lead_ms > DAY_MS ? floor_ms + elapsed_ms : floor_ms);
    value_set(t, "clock_behind_ms", behind_ms);
}

enum err op_time_settle(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t settled = txn_settled(t), now = txn_now(t), elapsed = arg_int(args, "elapsed_ms", -1);
    /* For how long the clock has been more than a day ahead of the settled time. */
    int64_t ahead = value_of(sql_txn(t, READ), "clock_ahead_ms");

    (void)ret_result;
    if (elapsed < 0 || elapsed > TIME_SETTLE_MS)
        return fail(why, ERR_BAD_REQUEST, "time.settle: elapsed_ms must be from 0 to %d", TIME_SETTLE_MS);
    date_floor_update(t, elapsed);
    ahead = settled && now - settled > DAY_MS ? ahead + elapsed : 0;
    /* Going back is always safe, because it only delays deletions. */
    if (settled && now > settled + 2 * elapsed && ahead < 7 * DAY_MS)
        now = settled + 2 * elapsed;
    else
        ahead = 0; /* the clock is accepted; its next jump is doubted again */
    value_set(t, "settled_ms", now);
    value_set(t, "clock_ahead_ms", ahead);
    return OK;
}
