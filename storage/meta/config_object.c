/* SPDX-License-Identifier: Apache-2.0 */
/* Implements ETags, dry runs and marks for the objects of the configuration. A *tag* is the ETag of an
 * object's state. A *mark* names the source that manages it. See pantera/meta/config_object.h.
 *
 * config_object_change wraps an operation that has the argument `_object`:
 *
 *   1. It reads the object's tag, runs the operation, and compares If-Match with that tag.
 *   2. It reads the object again. change_settle updates the mark, and names the change.
 *   3. It has the operation rolled back after a dry run, or if nothing has changed. */
#include "pantera/meta/config_object.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/text.h"
#include "pantera/meta/audit/webhook.h"
#include "pantera/meta/secret.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"
#include "storage/meta/policy/campaign.h"

#define ACCOUNT_STATE                                                                                        \
    "SELECT json_array(ifnull(email, ''), enabled, provider, must_change, version, ifnull(full_name, ''), "  \
    "(SELECT json_group_object(role, 1) FROM user_role WHERE user = ?1)), created_ms FROM user WHERE name "  \
    "= ?1"

static const struct object_kind {
    const char *name;
    /* Gives everything that a request can change as JSON, and the time of creation, for the name ?1. */
    const char *state;
    const char *assume; /* makes an empty object with the name ?1 and the type ?2, or is NULL */
} object_kinds[] = {
    { "repository", "SELECT config_unseal(config), created_ms FROM repository WHERE name = ?1",
      "INSERT INTO repository (id, name, type, config, created_ms, updated_ms) "
      "SELECT min(ifnull(min(id), 0), 0) - 1, ?1, ?2, '{}', 0, 0 FROM repository" },
    { "storage",
      "SELECT config, created_ms FROM storage_alias WHERE repo = '' AND name = ?1 AND deleted_ms IS NULL",
      "INSERT INTO storage_alias (repo, name, config, created_ms, updated_ms) "
      "VALUES ('', ?1, json_object('type', ?2), 0, 0) ON CONFLICT DO UPDATE SET deleted_ms = NULL" },
    { "repository-storage",
      "SELECT s.config, s.created_ms FROM storage_alias s JOIN repository r ON r.id = s.repo "
      "WHERE r.name || '/' || s.name = ?1 AND s.deleted_ms IS NULL",
      NULL },
    { "role", "SELECT json_array(enabled, json(permissions)), created_ms FROM role WHERE name = ?1",
      "INSERT INTO role (name, permissions, created_ms, updated_ms) SELECT ?1, '{}', 0, 0 WHERE ?2 = ''" },
    { "user", ACCOUNT_STATE, NULL },
    { "service-account", ACCOUNT_STATE " AND provider = 'service'",
      "INSERT INTO user (name, provider, created_ms, updated_ms) SELECT ?1, 'service', 0, 0 WHERE ?2 = ''" },
    { "provider",
      "SELECT json_array(priority, enabled, json(config)), created_ms FROM auth_provider WHERE id = ?1",
      NULL },
    { "trust-rule", "SELECT json_array(account, json(config)), created_ms FROM trust_rule WHERE name = ?1",
      NULL },
    { "webhook",
      "SELECT json_array(url_unseal(url), events, repositories, enabled, secret, " WEBHOOK_FORMAT_SQL
      "), created_ms "
      "FROM webhook WHERE name = ?1",
      NULL },
    { "block", "SELECT json_array(reason, exempt, until_ms), created_ms FROM block WHERE id = ?1", NULL },
    { "exemption", "SELECT '[]', created_ms FROM exception WHERE kind = 'package' AND id = ?1", NULL },
    { "preset",
      "SELECT config_unseal(p.value), 0 FROM setting s, json_each(s.value) p "
      "WHERE s.name = 'presets' AND p.key = ?1",
      NULL },
    { "setting",
      "SELECT ifnull((SELECT nullif(config_unseal(value), '[]') FROM setting "
      "WHERE name = iif(?1 IN ('jwt', 'auth-settings'), 'auth_settings', ?1)), '{}'), 0",
      NULL },
    { 0 },
};

/* An unknown name gets the empty last row. */
static const struct object_kind *kind_find(const char *name)
{
    const struct object_kind *kind = object_kinds;

    while (kind->name && strcmp(kind->name, name) != 0)
        kind++;
    return kind;
}

/* The order of members does not count. An object that was deleted and made again has another tag. */
static const char *tag_make(const struct txn *t, struct arena *a, const char *state, int64_t created_ms)
{
    json_t *value = json_pack("[o?, I]", json_loads(state, 0, NULL), (json_int_t)created_ms);

    if (t->is_preview) /* no secret opens with an empty context, so all get the same mask */
        secrets_mask(a, t->key, "", value);
    char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS), hex[33];
    unsigned char digest[32];

    check(text != NULL);
    sha256(text, strlen(text), digest);
    hex_encode(digest, 16, hex);
    free(text);
    json_decref(value);
    return arena_printf(a, "\"%s\"", hex);
}

/* A kind has one statement for all schemas, so that statement cannot select a block's campaigns. Its
 * parts count too, because a change that keeps the state is dropped. */
static const char *state_complete(struct txn *t, struct arena *a, const struct config_object *object,
                                  const char *state)
{
    if (strcmp(object->kind, "block") != 0)
        return state;
    int64_t id = strtoll(object->name, NULL, 10), parts = block_parts_count(t, id);
    json_t *campaigns = block_campaigns(t, a, id);
    if (parts)
        state = json_text(a, json_pack("[s, I]", state, (json_int_t)parts));
    return json_array_size(campaigns) ? json_text(a, json_pack("[s, O]", state, campaigns)) : state;
}

/* The dialects delete objects without `_object`, so a mark holds only for the same time of creation. */
static struct config_object object_read(struct txn *t, struct arena *a, const char *kind, const char *name)
{
    struct config_object object = { .kind = kind, .name = name };
    struct sql *q = sql_query(t, kind_find(kind)->state, name);

    if (sql_row(q)) {
        object.created_ms = sql_int(q, 1);
        object.tag = tag_make(t, a, state_complete(t, a, &object, sql_str(q, 0, NULL)), object.created_ms);
    }
    sql_end(q);
    if (!object.tag)
        return object;
    q = sql_query(t, "SELECT source, made FROM object_mark WHERE kind = ? AND name = ? AND created_ms = ?",
                  kind, name, object.created_ms);
    if (sql_row(q)) {
        object.source = sql_str(q, 0, a);
        object.was_made = sql_int(q, 1);
    }
    sql_end(q);
    return object;
}

struct config_object config_object_get(struct meta_reader *r, struct arena *a, const char *kind,
                                       const char *name)
{
    struct config_object object = { .kind = kind, .name = name };

    sql_snapshot_begin(r);
    if (kind_find(kind)->name)
        object = object_read(&(struct txn){ .connection = &r->connection }, a, kind, name);
    sql_snapshot_end(r);
    return object;
}

const char *config_object_source(struct meta_reader *r, struct arena *a, const char *kind, const char *name)
{
    bool has_mark = sql_exists(r, "SELECT 1 FROM object_mark WHERE kind = ? AND name = ?", kind, name);

    return has_mark ? config_object_get(r, a, kind, name).source : NULL;
}

json_t *config_objects_marked(struct meta_reader *r, struct arena *a)
{
    struct sql *q = sql_query(r, "SELECT kind, name FROM object_mark ORDER BY kind, name");
    struct txn reading = { .connection = &r->connection };
    json_t *marks = json_array();

    while (sql_row(q)) {
        struct config_object o = object_read(&reading, a, sql_str(q, 0, NULL), sql_str(q, 1, NULL));
        if (o.source)
            json_array_append_new(marks, json_pack("{s:s, s:s, s:s, s:b}", "kind", o.kind, "name", o.name,
                                                   "source", o.source, "made", o.was_made));
    }
    sql_end(q);
    return marks;
}

/* Weak tags fit too, because proxies that compress an answer make its tag weak. */
enum err config_object_matches(const struct config_object *object, const char *if_match, struct why *why)
{
    if (!if_match || (object->tag && (strcmp(if_match, "*") == 0 || strstr(if_match, object->tag))))
        return OK;
    return fail(why, ERR_PRECONDITION, "this %s was changed or deleted after you read it; read it again",
                object->kind);
}

/* --- changes --- */

static void mark_write(struct txn *t, const struct config_object *object, const char *source, bool is_made)
{
    check(
        sql_run(t,
                "INSERT INTO object_mark (kind, name, created_ms, source, made) VALUES (?1, ?2, ?3, ?4, ?5) "
                "ON CONFLICT DO UPDATE SET created_ms = ?3, source = ?4, made = ?5",
                object->kind, object->name, object->created_ms, source, is_made) == OK);
}

void marks_rename(struct txn *t, const char *name, const char *new_name)
{
    /* "0" is the character after the slash. */
    check(sql_run(t,
                  "UPDATE OR REPLACE object_mark SET name = ?2 || substr(name, length(?1) + 1) "
                  "WHERE kind IN ('repository', 'repository-storage') AND name >= ?1 AND name < ?1 || '0' "
                  "AND (name = ?1 OR name > ?1 || '/')",
                  name, new_name) == OK);
}

bool object_is_managed(struct txn *t, const char *kind, const char *name)
{
    return kind_find(kind)->name && object_read(t, &t->arena, kind, name).source;
}

enum err op_object_mark(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *kind = json_get_text(args, "kind");
    struct config_object object = { 0 };

    if (kind_find(kind)->name)
        object = object_read(t, &t->arena, kind, json_get_text(args, "name"));
    if (!object.tag)
        return fail(why, ERR_NOT_FOUND, "object not found");
    mark_write(t, &object, json_get_text(args, "source"), object.was_made || json_flag_at(args, "made"));
    return OK;
}

enum err op_object_unmark(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    check(sql_run(t, "DELETE FROM object_mark WHERE kind = ? AND name = ?", arg_text(args, "kind"),
                  arg_text(args, "name")) == OK);
    return sql_changes(t) ? OK
                          : fail(why, ERR_NOT_FOUND, "this object is not managed by a configuration file");
}

static void assumed_insert(struct txn *t, json_t *assumed)
{
    const char *name;
    json_t *type;

    for (const struct object_kind *kind = object_kinds; kind->name; kind++)
        json_object_foreach (json_object_get(assumed, kind->name), name, type)
            if (kind->assume) /* CONFLICT means that it exists already */
                (void)sql_run(t, kind->assume, name, json_string_value(type));
}

/* Writes or removes the mark, and names the change. */
static const char *change_settle(struct txn *t, const json_t *request, const struct config_object *before,
                                 const struct config_object *after)
{
    const char *source = arg_text(request, "source");
    bool is_marked_anew = source && (!after->source || strcmp(after->source, source) != 0);
    bool stays_made = before->was_made && json_flag_at(request, "hands_over");

    if (!after->tag) {
        if (before->source)
            (void)op_object_unmark(t, request, NULL, NULL);
        return "delete";
    }
    if (is_marked_anew)
        mark_write(t, after, source, !before->tag || stays_made);
    if (!before->tag)
        return "create";
    return is_marked_anew || strcmp(before->tag, after->tag) != 0 ? "update" : "none";
}

enum err config_object_change(struct txn *t, meta_op *run, const json_t *args, json_t **ret_result,
                              struct why *why)
{
    const json_t *request = json_object_get(args, "_object");
    const char *kind = json_get_text(request, "kind"), *name = arg_text(request, "name");
    bool is_dry_run = json_flag_at(request, "dry_run");

    if (!kind_find(kind)->name)
        return run(t, args, ret_result, why);
    struct config_object before = object_read(t, &t->arena, kind, name);
    if (is_dry_run)
        assumed_insert(t, json_object_get(request, "assumed"));
    enum err e = run(t, args, ret_result, why);
    /* A caller who may not see or change the object learns nothing about its tag. */
    if (name && e != ERR_NOT_FOUND && e != ERR_FORBIDDEN &&
        config_object_matches(&before, arg_text(request, "if_match"), why) != OK)
        return ERR_PRECONDITION;
    if (e)
        return e;
    if (!name)
        name = arena_printf(&t->arena, "%lld", (long long)arg_int(*ret_result, "id", 0));
    if (json_flag_at(*ret_result, "replaced"))
        before.tag = ""; /* The object existed, so this is an update and not a creation. */
    struct config_object after = object_read(t, &t->arena, kind, name);
    const char *change = change_settle(t, request, &before, &after);
    t->is_discarded = is_dry_run || (strcmp(change, "none") == 0 && !json_flag_at(*ret_result, "resumed") &&
                                     !t->has_unlisted_change);
    if (!*ret_result)
        *ret_result = json_object();
    json_object_set_new(*ret_result, "_object", json_pack("{s:s, s:s*}", "change", change, "tag", after.tag));
    return OK;
}
