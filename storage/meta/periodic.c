/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the leader's reports about the periodic work. */
#include "pantera/meta/periodic.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define COLUMNS "succeeded_ms, failed_ms, failures, backoff_ms, hangs, error"

bool periodic_state_get(struct meta_reader *r, const char *name, struct periodic_state *ret)
{
    *ret = (struct periodic_state){ .failures = 0 };
    struct sql *q = sql_query(r, "SELECT " COLUMNS " FROM periodic_work WHERE name = ?", name);
    bool found = sql_row(q);
    if (found) {
        *ret = (struct periodic_state){ .succeeded_ms = sql_int(q, 0),
                                        .failed_ms = sql_int(q, 1),
                                        .failures = sql_int(q, 2),
                                        .backoff_ms = sql_int(q, 3),
                                        .hangs = sql_int(q, 4) != 0 };
        snprintf(ret->error.text, sizeof ret->error.text, "%s", sql_str(q, 5, NULL));
    }
    sql_end(q);
    return found;
}

json_t *periodic_state_json(const char *name, const struct periodic_state *state)
{
    return json_pack("{s:s, s:I, s:I, s:I, s:I, s:b, s:o}", "name", name, "succeeded_ms",
                     (json_int_t)state->succeeded_ms, "failed_ms", (json_int_t)state->failed_ms, "failures",
                     (json_int_t)state->failures, "backoff_ms", (json_int_t)state->backoff_ms, "hangs",
                     state->hangs, "error", json_text_foreign(state->error.text, strlen(state->error.text)));
}

enum err op_periodic_report(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *row;
    size_t i;

    json_array_foreach (json_object_get(args, "rows"), i, row) {
        const char *name = arg_text(row, "name");
        if (!name)
            return fail(why, ERR_BAD_REQUEST, "periodic.report: each row must have a 'name'");
        check(sql_run(t,
                      "INSERT INTO periodic_work (name, " COLUMNS ") VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7) "
                      "ON CONFLICT DO UPDATE SET (" COLUMNS ") = (?2, ?3, ?4, ?5, ?6, ?7)",
                      name, arg_int(row, "succeeded_ms", 0), arg_int(row, "failed_ms", 0),
                      arg_int(row, "failures", 0), arg_int(row, "backoff_ms", 0), json_flag_at(row, "hangs"),
                      json_get_text(row, "error")) == OK);
    }
    return OK;
}
