/* SPDX-License-Identifier: Apache-2.0 */
/* The operation repo.quickstart: creates several repositories in one transaction. It never changes one that
 * exists, so it can be repeated. */
#include <string.h>

#include "pantera/base/json.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

/* The key "repo" of a stored configuration, or NULL. The transaction's arena owns it. */
static const json_t *stored_repo(struct txn *t, const char *name)
{
    struct sql *q = sql_query(t, "SELECT config_unseal(config) FROM repository WHERE name = ?", name);
    json_t *config = NULL;

    if (sql_row(q))
        config = json_loads(sql_str(q, 0, NULL), 0, NULL);
    sql_end(q);
    return json_object_get(json_in(txn_arena(t), config), "repo");
}

/* A member is its name, and a remote its URL without a slash at the end. */
static const char *identity_of(struct arena *a, const json_t *item)
{
    const char *text = json_is_string(item) ? json_string_value(item) : json_get_text(item, "url");
    size_t length = strlen(text);

    return arena_strndup(a, text, length - (length && text[length - 1] == '/'));
}

/* The first item of the list `key` in `wanted` that the list in `stored` lacks, or NULL. */
static const char *first_missing(struct arena *a, const json_t *wanted, const json_t *stored, const char *key)
{
    const json_t *item, *other;
    size_t i, k;

    json_array_foreach (json_object_get(wanted, key), i, item) {
        bool found = false;
        json_array_foreach (json_object_get(stored, key), k, other)
            found = found || strcmp(identity_of(a, item), identity_of(a, other)) == 0;
        if (!found)
            return identity_of(a, item);
    }
    return NULL;
}

/* An existing repository is kept if it does what the new one would do. It may do more. */
static enum err stored_check(struct arena *a, const char *name, const json_t *wanted, const json_t *stored,
                             struct why *why)
{
    const char *missing;

    if (strcmp(json_get_text(wanted, "type"), json_get_text(stored, "type")) != 0)
        return fail(why, ERR_CONFLICT,
                    "'%.60s' already exists and is of type %s, not %s: choose another name", name,
                    json_get_text(stored, "type"), json_get_text(wanted, "type"));
    if ((missing = first_missing(a, wanted, stored, "remotes")))
        return fail(
            why, ERR_CONFLICT,
            "'%.60s' already exists without the upstream %.100s: add the upstream, or choose another name",
            name, missing);
    if ((missing = first_missing(a, wanted, stored, "members")))
        return fail(why, ERR_CONFLICT,
                    "'%.60s' already exists without the member '%.60s': choose another name", name, missing);
    return OK;
}

enum err op_repo_quickstart(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    json_t *created = json_in(txn_arena(t), json_array());
    const json_t *put;
    size_t i;

    json_array_foreach (json_object_get(args, "puts"), i, put) {
        const char *name = json_get_text(put, "name");
        const json_t *wanted = json_object_get(json_object_get(put, "config"), "repo"),
                     *stored = stored_repo(t, name);
        json_t *result = NULL;
        enum err e = stored ? stored_check(txn_arena(t), name, wanted, stored, why)
                            : op_repo_put(t, put, &result, why);
        json_decref(result);
        if (e)
            return e;
        if (stored)
            repo_grants_inherit(t, put, sql_number(t, "SELECT id FROM repository WHERE name = ?", name));
        if (!stored)
            json_array_append_new(created, json_string(name));
    }
    *ret_result = json_pack("{s:O}", "created", created);
    return OK;
}

/* --- for the audit log: the repositories by name --- */

static const char *audited_name(struct txn *t, const json_t *args)
{
    return arena_strdup(txn_arena(t), json_get_text(args, "name"));
}

static json_t *audited_state(struct txn *t, const json_t *args, bool after)
{
    json_t *all = NULL, *one;
    const json_t *put;
    size_t i;

    json_array_foreach (json_object_get(args, "puts"), i, put)
        if ((one = audit_family_repository.read(t, put, after))) {
            all = all ? all : json_object();
            json_object_set_new(all, json_get_text(put, "name"), one);
        }
    return all;
}

const struct audit_family audit_family_quickstart = { audited_name, audited_state };
