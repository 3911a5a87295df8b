/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of webhooks, and the operations that change them (pantera/meta/audit/webhook.h).
 * webhook_delivery.c has what the leader reports. */
#include "pantera/meta/audit/webhook.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/secret.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sealed_url.h"
#include "storage/meta/sql.h"

const char *webhook_aad(struct arena *a, int64_t id)
{
    return arena_printf(a, "webhook:%lld", (long long)id);
}

/* --- reading --- */

static json_t *list_read(struct sql *q, int column, struct arena *a)
{
    return json_in(a, json_loads(sql_str(q, column, NULL), 0, NULL));
}

unsigned webhook_list(struct meta_reader *r, struct arena *a, const char *name, struct webhook **ret)
{
    unsigned count = 0;

    *ret = NULL;
    struct sql *q = sql_query(r,
                              "SELECT id, name, url_unseal(url), events, repositories, enabled, secret, "
                              "old_secret, "
                              "old_secret_until_ms, position, failures, resume_ms, problem, created_ms, "
                              "(SELECT count(*) FROM webhook_delivery WHERE webhook_id = id "
                              "AND state = 'waiting'), " WEBHOOK_FORMAT_SQL " "
                              "FROM webhook WHERE ?1 IS NULL OR name = ?1 ORDER BY name",
                              name);
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct webhook){ .id = sql_int(q, 0),
                                            .name = sql_str(q, 1, a),
                                            .url = sql_str(q, 2, a),
                                            .events = list_read(q, 3, a),
                                            .repositories = list_read(q, 4, a),
                                            .enabled = sql_int(q, 5) != 0,
                                            .secret = sql_str(q, 6, a),
                                            .old_secret = sql_str(q, 7, a),
                                            .old_secret_until_ms = sql_int(q, 8),
                                            .position = sql_int(q, 9),
                                            .failures = sql_int(q, 10),
                                            .resume_ms = sql_int(q, 11),
                                            .problem = sql_str(q, 12, a),
                                            .created_ms = sql_int(q, 13),
                                            .waiting = sql_int(q, 14),
                                            .format = sql_str(q, 15, a) };
    }
    sql_end(q);
    return count;
}

/* --- operations --- */

static enum err id_find(struct txn *t, const json_t *args, int64_t *ret_id, struct why *why)
{
    const char *name = json_get_text(args, "name");

    struct sql *q = sql_query(t, "SELECT id FROM webhook WHERE name = ?", name);
    *ret_id = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return *ret_id ? OK : fail(why, ERR_NOT_FOUND, "Webhook '%.100s' not found", name);
}

/* A new webhook begins with the events after its creation. */
static enum err row_add(struct txn *t, const char *name, int64_t *ret_id, struct why *why)
{
    struct sql *q = sql_query(t, "SELECT count(*) FROM webhook");
    bool full = sql_row(q) && sql_int(q, 0) >= WEBHOOKS_MAX;

    sql_end(q);
    if (full)
        return fail(why, ERR_BAD_REQUEST, "the limit of %d webhooks has been reached; delete one first",
                    WEBHOOKS_MAX);
    *ret_id = counter_next(t, "webhook");
    return sql_run(t,
                   "INSERT INTO webhook (id, name, url, events, repositories, enabled, secret, position, "
                   "created_ms) SELECT ?, ?, '', '[]', '[]', 0, '', ifnull(max(seq), 0), ? FROM audit",
                   *ret_id, name, txn_now(t));
}

static void secret_set(struct txn *t, int64_t id, const char *secret, int64_t overlap_ms)
{
    struct arena *a = txn_arena(t);

    check(!sql_run(t,
                   "UPDATE webhook SET old_secret = iif(?3 > 0, secret, ''), old_secret_until_ms = ?3, "
                   "secret = ?2 WHERE id = ?1",
                   id, seal(a, txn_seal_key(t), webhook_aad(a, id), secret, strlen(secret)),
                   overlap_ms > 0 ? txn_now(t) + overlap_ms : 0));
}

/* A change may have mended the receiver's address, so the pause after failures ends. */
enum err op_webhook_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *url = arg_text(args, "url"),
               *secret = arg_text(args, "secret");
    json_t *events = json_object_get(args, "events"), *repositories = json_object_get(args, "repositories");
    struct arena *a = txn_arena(t);
    int64_t id = 0;

    if (!name || !url || !secret || !json_is_array(events) || !json_is_array(repositories))
        return fail(why, ERR_BAD_REQUEST, "webhook.put: bad arguments");
    enum err e = id_find(t, args, &id, why);
    bool created = e == ERR_NOT_FOUND;
    if (created)
        e = row_add(t, name, &id, why);
    if (e)
        return e;
    struct sql *q =
        sql_query(t, "SELECT secret, resume_ms, " WEBHOOK_FORMAT_SQL " FROM webhook WHERE id = ?", id);
    check(sql_row(q));
    bool is_same_secret = secret_equals(a, txn_seal_key(t), webhook_aad(a, id), sql_str(q, 0, NULL), secret);
    bool was_paused = sql_int(q, 1) != 0;
    const char *format = arg_text(args, "format") ? arg_text(args, "format") : WEBHOOK_STANDARD;
    bool is_same_format = strcmp(format, sql_str(q, 2, NULL)) == 0;
    sql_end(q);
    if (!is_same_format)
        check(sql_run(t, "UPDATE webhook SET format = ? WHERE id = ?", format, id) == OK);
    if (created || !(is_same_secret || json_flag_at(args, "keep_secret")))
        secret_set(t, id, secret, 0);
    url = url_for_storing(t, url, sql_text(t, a, "SELECT url FROM webhook WHERE id = ?", id));
    *ret_result = json_pack("{s:b, s:b}", "created", created, "resumed", was_paused);
    return sql_run(t,
                   "UPDATE webhook SET url = ?, events = ?, repositories = ?, enabled = ?, resume_ms = 0 "
                   "WHERE id = ?",
                   url, json_text(a, json_incref(events)), json_text(a, json_incref(repositories)),
                   (int64_t)json_is_true(json_object_get(args, "enabled")), id);
}

enum err op_webhook_secret(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *secret = arg_text(args, "secret");
    int64_t id = 0;

    if (!secret)
        return fail(why, ERR_BAD_REQUEST, "webhook.secret: bad arguments");
    enum err e = id_find(t, args, &id, why);
    if (!e)
        secret_set(t, id, secret, arg_int(args, "overlap_ms", 0));
    return e;
}

enum err op_webhook_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = 0;
    enum err e = id_find(t, args, &id, why);

    e = e ? e : sql_run(t, "DELETE FROM webhook_delivery WHERE webhook_id = ?", id);
    return e ? e : sql_run(t, "DELETE FROM webhook WHERE id = ?", id);
}

enum err op_webhook_retry(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = 0, event = arg_int(args, "event", 0);
    enum err e = id_find(t, args, &id, why);

    if (e)
        return e;
    check(!sql_run(t,
                   "UPDATE webhook_delivery SET state = 'waiting', refusals = 0, next_ms = ? "
                   "WHERE webhook_id = ? AND event = ?",
                   txn_now(t), id, event));
    if (!sql_changes(t))
        return fail(why, ERR_NOT_FOUND, "event %lld is not among the recent deliveries", (long long)event);
    return sql_run(t, "UPDATE webhook SET resume_ms = 0 WHERE id = ?", id);
}

static void lists_replace(struct txn *t, const char *repo, const char *new_name)
{
    check(!sql_run(t,
                   "UPDATE webhook SET repositories = (SELECT json_group_array(iif(value = ?1, ?2, value)) "
                   "FROM json_each(repositories)) WHERE ?1 IN (SELECT value FROM json_each(repositories))",
                   repo, new_name));
}

/* The next entry of the audit log is that of the deletion. */
const char *webhooks_deleted_name(struct txn *t, const char *repo)
{
    long long event = sql_number(t, "SELECT ifnull(max(seq), 0) + 1 FROM audit");

    return arena_printf(txn_arena(t), WEBHOOK_DELETED "%s:%lld", repo, event);
}

void webhooks_rename(struct txn *t, const char *repo, const char *new_name)
{
    /* Lists that 0.3.0 stored can still have `new_name` from a deleted repository. */
    const char *deleted = new_name ? new_name : repo;
    lists_replace(t, deleted, webhooks_deleted_name(t, deleted));
    if (new_name)
        lists_replace(t, repo, new_name);
}

/* --- the audit log --- */

static const char *audited_name(struct txn *t, const json_t *args)
{
    return arena_strdup(txn_arena(t), json_get_text(args, "name"));
}

static json_t *audited_state(struct txn *t, const json_t *args, bool after)
{
    json_t *state = NULL;

    struct sql *q =
        sql_query(t,
                  "SELECT json_object('url', url, 'events', json(events), 'repositories', "
                  "json(repositories), 'enabled', json(iif(enabled, 'true', 'false')), "
                  "'secret', secret, 'format', " WEBHOOK_FORMAT_SQL ") FROM webhook WHERE name = ?",
                  json_get_text(args, "name"));
    if (sql_row(q))
        state = audit_parsed(q, 0);
    sql_end(q);
    config_urls_redact(t, state);
    return state;
}

const struct audit_family audit_family_webhook = { audited_name, audited_state };
