/* SPDX-License-Identifier: Apache-2.0 */
/* Trust rules and the tokens of jobs (pantera/meta/accounts/trust.h). The tokens of one rule are a family,
 * so that they end together. */
#include "pantera/meta/accounts/trust.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/token_limit.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/accounts/sessions.h"
#include "storage/meta/accounts/token_end.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define PUBLISHED "trust.publish"
enum { RULES_MAX = 5000, JOB_TOKENS_MAX = 20000 };

/* --- reading --- */

unsigned trust_rule_list(struct meta_reader *r, struct arena *a, const char *name, const char *issuer,
                         struct trust_rule **ret)
{
    unsigned count = 0;

    *ret = NULL;
    struct sql *q = sql_query(r,
                              "SELECT name, account, version, created_ms, config FROM trust_rule "
                              "WHERE (?1 IS NULL OR name = ?1) AND (?2 IS NULL "
                              "OR config ->> 'issuer' = rtrim(?2, '/')) ORDER BY name",
                              name, issuer);
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] =
            (struct trust_rule){ .name = sql_str(q, 0, a),
                                 .account = sql_str(q, 1, a),
                                 .version = sql_int(q, 2),
                                 .created_ms = sql_int(q, 3),
                                 .config = json_in(a, json_loads(sql_str(q, 4, NULL), 0, NULL)) };
    }
    sql_end(q);
    return count;
}

json_t *trust_origin_of(struct meta_reader *r, struct arena *a, const char *account, const char *repo,
                        const char *path, const unsigned char sha256[32])
{
    enum { PUBLICATIONS_MAX = 200 };
    char hex[65];

    hex_encode(sha256, 32, hex);
    struct audit_query query = { .actor = account,
                                 .action = PUBLISHED,
                                 .resource = arena_printf(a, "sha256:%s", hex),
                                 .limit = PUBLICATIONS_MAX };
    struct audit_search search = { .query = query };
    audit_search_step(r, a, &search); /* One step reads far more entries than one digest has. */
    const struct audit_row *row = search.rows;
    /* Newest first. A file that was promoted or renamed goes back to the first upload of its bytes. */
    json_t *publication = NULL;
    for (unsigned i = 0; i < search.count; i++) {
        publication = json_in(a, json_loads(row[i].after ? row[i].after : "{}", 0, NULL));
        if (strcmp(json_get_text(publication, "repository"), repo) == 0 &&
            strcmp(json_get_text(publication, "path"), path) == 0)
            break;
    }
    return json_object_get(publication, "origin");
}

/* --- rules --- */

static const char *family_of(struct txn *t, const char *rule)
{
    return arena_printf(txn_arena(t), "trust/%s", rule);
}

static void rule_tokens_end(struct txn *t, const char *rule)
{
    const char *account = sql_text(t, txn_arena(t), "SELECT account FROM trust_rule WHERE name = ?", rule);

    if (account)
        tokens_end(t, account, family_of(t, rule));
}

bool is_service_account(struct txn *t, const char *name)
{
    return sql_exists(t, "SELECT 1 FROM user WHERE name = ? AND provider = '" PROVIDER_SERVICE "'", name);
}

/* A tool that saves the same rule again must not end the tokens of running jobs. */
enum err op_trust_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *account = arg_text(args, "account");
    json_t *config = json_object_get(args, "config");

    if (!name || !account || !json_is_object(config))
        return fail(why, ERR_BAD_REQUEST, "trust.put: bad arguments");
    if (!is_service_account(t, account))
        return fail_input(why, "service_account", "'service_account': service account '%.100s' not found",
                          account);
    const char *text = json_text(txn_arena(t), json_incref(config));
    struct sql *q = sql_query(t, "SELECT 1 + (account = ? AND config = ?) FROM trust_rule WHERE name = ?",
                              account, text, name);
    enum { NEW, CHANGED, SAME } state = sql_first_number(q);
    if (state == NEW && sql_number(t, "SELECT count(*) FROM trust_rule") >= RULES_MAX)
        return fail(why, ERR_BAD_REQUEST, "the limit of %d trust rules has been reached; delete one first",
                    RULES_MAX);
    *ret_result = json_pack("{s:b}", "created", state == NEW);
    /* The tokens of running jobs would get a dormant grant back with an undo. */
    bool revokes_dormant = dormant_grants_replace(t, args, HOLDER_TRUST_RULE, name);
    if (state == SAME && !revokes_dormant)
        return OK;
    rule_tokens_end(t, name);
    return sql_run(
        t,
        "INSERT INTO trust_rule (name, version, account, config, created_ms) VALUES (?1, ?2, ?3, ?4, ?5) "
        "ON CONFLICT DO UPDATE SET version = ?2, account = ?3, config = ?4",
        name, counter_next(t, "trust_rule"), account, text, txn_now(t));
}

enum err op_trust_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = json_get_text(args, "name");

    rule_tokens_end(t, name);
    dormant_grants_drop(t, HOLDER_TRUST_RULE, name);
    check(!sql_run(t, "DELETE FROM trust_rule WHERE name = ?", name));
    return sql_changes(t) ? OK : fail(why, ERR_NOT_FOUND, "Trust rule '%.100s' not found", name);
}

void trust_rules_forget(struct txn *t, const char *account)
{
    struct sql *q = sql_query(t, "SELECT name FROM trust_rule WHERE account = ?", account);

    while (sql_row(q))
        dormant_grants_drop(t, HOLDER_TRUST_RULE, sql_str(q, 0, NULL));
    sql_end(q);
    check(!sql_run(t, "DELETE FROM trust_rule WHERE account = ?", account));
}

/* --- tokens --- */

int64_t job_tokens_count_valid(struct txn *t, const char *account)
{
    int64_t count = 0;

    struct sql *q = sql_query(t, "SELECT name FROM trust_rule WHERE account = ?", account);
    while (sql_row(q))
        count += tokens_count_valid(t, account, family_of(t, sql_str(q, 0, NULL)));
    sql_end(q);
    return count;
}

enum err op_trust_exchange(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *rule = json_get_text(args, "rule"), *user = json_get_text(args, "user"),
               *id = json_get_text(args, "id");
    const char *family = family_of(t, rule);

    struct sql *q = sql_txn(t, "SELECT 1 FROM trust_rule r JOIN user u ON u.name = r.account "
                               "WHERE r.name = ?1 AND r.version = ?2 AND u.name = ?3 AND u.enabled "
                               "AND u.epoch_ms = ?4 AND NOT EXISTS (SELECT 1 FROM current_token "
                               "WHERE user = ?3 AND id = ?5 AND revoked_ms IS NOT NULL)");
    sql_with(q, rule, arg_int(args, "version", 0), user, arg_int(args, "epoch_ms", -1), id);
    if (!sql_has_row(q))
        return fail(why, ERR_UNAUTHORIZED,
                    "the token was revoked, or its trust rule or service account has changed");
    if (tokens_count_valid(t, user, family) >= JOB_TOKENS_MAX)
        return fail(why, ERR_TOO_MANY, "this trust rule has reached the limit of %d active job tokens",
                    JOB_TOKENS_MAX);
    enum err e = sql_run(
        t,
        "INSERT OR IGNORE INTO token (user, id, type, label, family, created_ms, expires_ms, scope, origin) "
        "VALUES (?, ?, 'api', ?, ?, ?, ?, ?, ?)",
        user, id, rule, family, txn_now(t), arg_int(args, "expires_ms", 1),
        scope_pin(txn_reader(t), txn_arena(t), json_get_text(args, "scope")),
        json_text(txn_arena(t), json_incref(json_object_get(args, "origin"))));
    if (e == OK && sql_changes(t))
        token_set_generation(t, user, id);
    return e;
}

enum err op_trust_end(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    enum err e =
        sql_run(t,
                "UPDATE token SET revoked_ms = ifnull(revoked_ms, ?) WHERE user = ? AND id = ? AND origin "
                "IS NOT NULL",
                txn_now(t), json_get_text(args, "user"), json_get_text(args, "id"));
    return e || sql_changes(t) ? e
                               : fail(why, ERR_FORBIDDEN, "this endpoint can only revoke a CI job's token");
}

/* --- the audit log --- */

static const char *rule_name(struct txn *t, const json_t *args)
{
    return arena_strdup(txn_arena(t), json_get_text(args, "name"));
}

static json_t *rule_state(struct txn *t, const json_t *args, bool after)
{
    json_t *state = NULL;

    struct sql *q =
        sql_query(t, "SELECT json_set(config, '$.service_account', account) FROM trust_rule WHERE name = ?",
                  json_get_text(args, "name"));
    if (sql_row(q))
        state = json_loads(sql_str(q, 0, NULL), 0, NULL);
    sql_end(q);
    return state;
}
const struct audit_family audit_family_trust_rule = { rule_name, rule_state };

static const char *job_name(struct txn *t, const json_t *args)
{
    return arena_strdup(txn_arena(t), json_get_text(args, "user"));
}

static json_t *job_state(struct txn *t, const json_t *args, bool after)
{
    return after ? json_pack("{s:s, s:s*, s:O*}", "id", json_get_text(args, "id"), "scope",
                             arg_text(args, "scope"), "origin", json_object_get(args, "origin"))
                 : NULL;
}
const struct audit_family audit_family_job_token = { job_name, job_state };

/* The row is named after the bytes, so that it is found after a rename or a promotion too. */
static void publication_note(struct txn *t, const struct audit_entry *change, const char *path,
                             const json_t *file, json_t *origin)
{
    struct audit_entry row = *change;
    const char *repo = arena_strndup(txn_arena(t), change->resource, strcspn(change->resource, "/"));

    row.action = PUBLISHED;
    row.resource = arena_printf(txn_arena(t), "sha256:%s", json_get_text(file, "sha256"));
    row.before = NULL;
    row.change_count = 0;
    row.after = json_in(txn_arena(t),
                        json_pack("{s:s, s:s, s:O}", "repository", repo, "path", path, "origin", origin));
    audit_append(t, &row);
}

void trust_audit_publication(struct txn *t, const struct audit_entry *change)
{
    const char *path, *slash = strchr(change->resource, '/');
    json_t *origin = NULL, *file;

    if (!slash)
        return;
    struct sql *q = sql_query(t, "SELECT origin FROM token WHERE user = ? AND id = ? AND origin IS NOT NULL",
                              change->actor, change->token_id);
    if (sql_row(q))
        origin = json_in(txn_arena(t), json_loads(sql_str(q, 0, NULL), 0, NULL));
    sql_end(q);
    if (origin && arg_text(change->after, "sha256"))
        publication_note(t, change, slash + 1, change->after, origin);
    json_object_foreach (origin ? (json_t *)change->after : NULL, path, file)
        if (json_is_object(file) && !json_equal(file, json_object_get(change->before, path)))
            publication_note(t, change, path, file, origin);
}
