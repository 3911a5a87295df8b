/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what one credential has done (pantera/meta/audit/trail.h). The times in the log never decrease, so a
 * walk from the newest entry backwards can stop at the first one that is too old. */
#include "pantera/meta/audit/trail.h"

#include "storage/meta/sql.h"

enum {
    SEQ,
    TIME,
    ADDRESS,
    ACTION,
    BEFORE,
    AFTER,
    EFFECT,
    RESOURCE,
    REPOSITORY,
    PACKAGE,
    VERSION,
    TAG,
    WANTED
};
#define STEPS(is_wanted)                                                                                     \
    "SELECT a.seq, time_ms, address, action, old_value, new_value, ifnull(effect, action), "                 \
    "ifnull(c.resource, a.resource), repository, package, version, tag, " is_wanted " "
#define CHANGES " LEFT JOIN audit_change c ON c.seq = a.seq "

static void walk(struct sql *q, struct trail *t)
{
    while (sql_row(q) && sql_int(q, TIME) >= t->from_ms) {
        if (t->budget-- <= 0) {
            t->is_cut = true;
            break;
        }
        if (sql_int(q, WANTED) == 0)
            continue;
        const struct trail_step step = { .seq = sql_int(q, SEQ),
                                         .time_ms = sql_int(q, TIME),
                                         .address = sql_str(q, ADDRESS, NULL),
                                         .action = sql_str(q, ACTION, NULL),
                                         .before = sql_str(q, BEFORE, NULL),
                                         .after = sql_str(q, AFTER, NULL),
                                         .change = { .effect = sql_str(q, EFFECT, NULL),
                                                     .resource = sql_str(q, RESOURCE, NULL),
                                                     .repository = sql_str(q, REPOSITORY, NULL),
                                                     .package = sql_str(q, PACKAGE, NULL),
                                                     .version = sql_str(q, VERSION, NULL),
                                                     .tag = sql_str(q, TAG, NULL) } };
        t->each(&step, t->arg);
    }
    sql_end(q);
}

void trail_of_token(struct meta_reader *r, struct trail *t, const char *token_id)
{
    walk(sql_query(r,
                   STEPS("true") "FROM audit_token k INDEXED BY audit_token_by_id "
                                 "CROSS JOIN audit a ON a.seq = k.seq" CHANGES
                                 "WHERE token_id = ? ORDER BY k.seq DESC",
                   token_id),
         t);
}

/* Sessions and docker's tokens have ids too. An API token's row is deleted soon after it expires, but the
 * download history and the entry for its first use still know its id. */
#define HAS_NO_API_TOKEN                                                                                     \
    "NOT EXISTS (SELECT 1 FROM audit_token k WHERE k.seq = a.seq AND ("                                      \
    "EXISTS (SELECT 1 FROM token WHERE user = a.actor AND id = k.token_id AND type = 'api') "                \
    "OR EXISTS (SELECT 1 FROM downloader WHERE user = a.actor AND token = k.token_id) "                      \
    "OR EXISTS (SELECT 1 FROM audit used WHERE used.resource = k.token_id)))"

void trail_of_account(struct meta_reader *r, struct trail *t, const char *user)
{
    walk(sql_query(r,
                   STEPS(HAS_NO_API_TOKEN) "FROM audit a INDEXED BY audit_by_actor" CHANGES
                                           "WHERE actor = ? ORDER BY a.seq DESC",
                   user),
         t);
}

void trail_of_exchanges(struct meta_reader *r, struct trail *t, int64_t to_ms)
{
    int64_t end_seq = to_ms ? audit_seq_at(r, to_ms + 1) : INT64_MAX;

    walk(sql_query(r,
                   STEPS("true") "FROM audit a INDEXED BY audit_by_action" CHANGES
                                 "WHERE action = 'trust.exchange' AND a.seq < ? ORDER BY a.seq DESC",
                   end_seq),
         t);
}

const char *trail_file_sha256(struct meta_reader *r, struct arena *a, const struct trail_step *step,
                              int64_t repo_id, const char *path)
{
    return sql_text(r, a,
                    "SELECT lower(hex(sha256)) FROM artifact f CROSS JOIN blob b ON b.id = f.blob_id "
                    "WHERE repo_id = ?1 AND path = ?2 "
                    "AND NOT EXISTS (SELECT 1 FROM audit_change WHERE resource = ?3 AND seq > ?4) "
                    "AND NOT EXISTS (SELECT 1 FROM audit INDEXED BY audit_by_resource WHERE resource = ?3 "
                    "AND seq > ?4 AND action IN ('artifact.put', 'artifact.commit', 'import.put'))",
                    repo_id, path, step->change.resource, step->seq);
}

#define ENTRIES_OF_USER                                                                                      \
    "SELECT seq, actor, address, resource_type FROM audit INDEXED BY audit_by_actor WHERE actor = ?1 "
#define USES_IN_LOG                                                                                          \
    "SELECT address, iif(" HAS_NO_API_TOKEN ", '', (SELECT token_id FROM audit_token WHERE seq = a.seq)) "   \
    "FROM (" ENTRIES_OF_USER "AND seq >= ?2 UNION ALL "                                                      \
    "SELECT * FROM (" ENTRIES_OF_USER "AND seq < ?2 ORDER BY seq DESC LIMIT 1000)) a "                       \
    "WHERE resource_type = 'artifact'"

void credential_uses_each(struct meta_reader *r, const char *user, int64_t from_ms,
                          void (*each)(const struct credential_use *use, void *arg), void *arg)
{
    enum { USED_FROM, TOKEN_ID, LABEL, CREATED, ENDED };
    struct sql *q =
        sql_query(r,
                  "SELECT address, t.id, t.label, t.created_ms, coalesce(revoked_ms, expires_ms, ?3) "
                  "FROM (SELECT address, token FROM downloader WHERE user = ?1 AND origin IS NULL "
                  "UNION " USES_IN_LOG ") u LEFT JOIN token t ON t.user = ?1 AND t.id = u.token "
                  "WHERE u.token = '' OR (t.type = 'api' AND t.origin IS NULL)",
                  user, audit_seq_at(r, from_ms), (int64_t)INT64_MAX);

    while (sql_row(q)) {
        const struct credential_use use = { .address = sql_str(q, USED_FROM, NULL),
                                            .token_id = sql_str(q, TOKEN_ID, NULL),
                                            .token_label = sql_str(q, LABEL, NULL),
                                            .created_ms = sql_int(q, CREATED),
                                            .ended_ms = sql_int(q, ENDED) };
        each(&use, arg);
    }
    sql_end(q);
}

int64_t account_reset_ms(struct meta_reader *r, const char *user, int64_t after_ms, bool trusts_owner)
{
    return sql_number(r,
                      "SELECT time_ms FROM audit INDEXED BY audit_by_resource WHERE resource = ?1 "
                      "AND seq >= ?2 AND action GLOB 'user.*' AND actor <> 'system' AND (?3 OR actor <> ?1) "
                      "AND (action = 'user.delete' "
                      "OR new_value ->> 'password_version' <> old_value ->> 'password_version' "
                      "OR (new_value ->> 'enabled' > old_value ->> 'enabled' "
                      "AND new_value ->> 'provider' NOT IN ('local', 'ldap'))) ORDER BY seq LIMIT 1",
                      user, audit_seq_at(r, after_ms + 1), (int64_t)trusts_owner);
}

int64_t trust_rule_reset_ms(struct meta_reader *r, const char *rule, int64_t after_ms)
{
    return sql_number(r,
                      "SELECT time_ms FROM audit INDEXED BY audit_by_resource WHERE resource = ? "
                      "AND seq >= ? AND action IN ('trust.put', 'trust.delete') ORDER BY seq LIMIT 1",
                      rule, audit_seq_at(r, after_ms + 1));
}

int64_t audit_expired_ms(struct meta_reader *r)
{
    return sql_number(r, "SELECT time_ms FROM audit_anchor");
}

int64_t audit_restored_ms(struct meta_reader *r)
{
    return sql_number(r, "SELECT time_ms FROM audit WHERE seq = ?", audit_last_restore(r));
}
