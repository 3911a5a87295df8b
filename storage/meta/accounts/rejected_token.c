/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up the uses of API tokens that are no longer valid. */
#include "pantera/meta/accounts/rejected_token.h"

#include "pantera/base/json.h"
#include "storage/meta/sql.h"

#define KEEP_MS (REJECTED_TOKEN_DAYS * 24LL * 3600 * 1000)

void rejected_tokens_each(struct meta_reader *r, const char *id,
                          void (*each)(const struct rejected_token *token, void *arg), void *arg)
{
    struct sql *q =
        sql_query(r,
                  "SELECT x.id, x.user, x.state, x.client, x.address, t.label, x.count, x.first_ms, "
                  "x.last_ms FROM rejected_token x LEFT JOIN token t ON t.user = x.user AND t.id = x.id "
                  "WHERE ?1 IS NULL OR x.id = ?1 ORDER BY x.last_ms DESC, x.id, x.address",
                  id);

    while (sql_row(q))
        each(&(struct rejected_token){ .id = sql_str(q, 0, NULL),
                                       .user = sql_str(q, 1, NULL),
                                       .state = sql_str(q, 2, NULL),
                                       .client = sql_str(q, 3, NULL),
                                       .address = sql_str(q, 4, NULL),
                                       .label = sql_str(q, 5, NULL),
                                       .count = sql_int(q, 6),
                                       .first_ms = sql_int(q, 7),
                                       .last_ms = sql_int(q, 8) },
             arg);
    sql_end(q);
}

static void rejection_add(struct txn *t, const json_t *rejection)
{
    int64_t count = json_integer_value(json_object_get(rejection, "count"));

    check(sql_run(t,
                  "INSERT INTO rejected_token (id, address, user, state, client, count, first_ms, last_ms) "
                  "VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?7) "
                  "ON CONFLICT DO UPDATE SET state = ?4, client = ?5, count = count + ?6, last_ms = ?7",
                  json_get_text(rejection, "id"), json_get_text(rejection, "address"),
                  json_get_text(rejection, "user"), json_get_text(rejection, "state"),
                  json_get_text(rejection, "client"), count, txn_now(t)) == OK);
}

void rejected_tokens_store(struct txn *t, const json_t *rejections)
{
    size_t count = json_array_size(rejections);

    for (size_t i = 0; i < count && i < REJECTED_TOKENS_PER_FLUSH; i++)
        rejection_add(t, json_array_get(rejections, i));
    if (count > 0)
        check(sql_run(t,
                      "DELETE FROM rejected_token WHERE (id, address) IN "
                      "(SELECT id, address FROM rejected_token ORDER BY last_ms DESC LIMIT -1 OFFSET ?)",
                      (int64_t)REJECTED_TOKENS_MAX) == OK);
    check(sql_run(t, "DELETE FROM rejected_token WHERE last_ms < ?", txn_settled(t) - KEEP_MS) == OK);
}
