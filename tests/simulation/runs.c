/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the clients' operation, setting.put, show how often it is applied. Each run gets the next number,
 * stores it in a row for the written value, and returns it as its result. A run that is not committed leaves
 * no row. So the numbers of the committed runs are in the order of the log. */
#include "storage/meta/internal.h"
#include "tests/simulation/scenario.h"

#define RUN_QUERY "SELECT value FROM counter WHERE name = 'simulated.' || ?"

static int64_t last_run;

static enum err run_record(struct txn *t, int64_t value, json_t **ret_result)
{
    if (sql_exists(t, RUN_QUERY, value))
        violated("the write of value %lld is applied a second time", (long long)value);
    *ret_result = json_integer(++last_run);
    return sql_run(t, "INSERT INTO counter (name, value) VALUES ('simulated.' || ?, ?)", value, last_run);
}

enum err __real_op_setting_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why);
enum err __wrap_op_setting_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why);
enum err __wrap_op_setting_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    enum err e = groups_check_conditions(t, args, why);

    if (e == OK)
        e = __real_op_setting_put(t, args, ret_result, why);
    if (e == OK && json_object_get(args, "is_recorded"))
        e = run_record(t, json_integer_value(json_object_get(args, "value")), ret_result);
    return e;
}

uint64_t runs_find(const struct machine *m, int value)
{
    return (uint64_t)sql_number(m->cluster->reader, RUN_QUERY, value);
}
