/* SPDX-License-Identifier: Apache-2.0 */
/* Settings: a JSON value by name. Values are validated before they are proposed; only checks that
 * depend on other rows are here. */
#include "pantera/meta/setting.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/advisories/advisory.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"
#include "storage/meta/sealed_url.h"
#include "storage/meta/sql.h"

json_t *setting_get(struct meta_reader *r, const char *name)
{
    json_t *value = NULL;
    struct arena a;
    arena_init(&a);
    struct sql *q = sql_read(r, "SELECT value FROM setting WHERE name = ?");
    sql_bind(q, "s", name);
    if (sql_row(q))
        value = json_loads(sql_str(q, 0, &a), JSON_DECODE_ANY, NULL);
    sql_end(q);
    arena_release(&a);
    return value;
}

int64_t setting_updated_ms(struct meta_reader *r, const char *name)
{
    return sql_number(r, "SELECT updated_ms FROM setting WHERE name = ?", name);
}

const json_t *setting_now(struct meta_reader *r, const char *name)
{
    /* Take the stamp first, so that the values are at least as new as the stamp. */
    uint64_t stamp = gen_get(GEN_POLICY, 0) + 1;
    if (r->settings_stamp != stamp) {
        json_decref(r->settings);
        r->settings = json_object();
        struct sql *q = sql_read(r, "SELECT name, value FROM setting");
        while (sql_row(q))
            json_object_set_new(r->settings, sql_str(q, 0, NULL),
                                json_loads(sql_str(q, 1, NULL), JSON_DECODE_ANY, NULL));
        sql_end(q);
        r->settings_stamp = stamp;
    }
    return json_object_get(r->settings, name);
}

enum err op_setting_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name");
    const json_t *value = json_object_get(args, "value");
    if (!name || !value)
        return fail(why, ERR_BAD_REQUEST, "a setting requires 'name' and 'value'");
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    check(text != NULL);
    enum err e = sql_do(t,
                        "INSERT INTO setting (name, value, updated_ms, updated_by)"
                        " VALUES (?, ?, ?, ?) ON CONFLICT (name) DO UPDATE SET"
                        " value = excluded.value, updated_ms = excluded.updated_ms,"
                        " updated_by = excluded.updated_by",
                        "ssis", name, text, txn_now(t), arg_text(args, "by"));
    free(text);
    return e;
}

json_t *setting_of(struct txn *t, const char *name)
{
    struct sql *q = sql_txn(t, "SELECT value FROM setting WHERE name = ?");
    json_t *value = NULL;

    sql_bind(q, "s", name);
    if (sql_row(q))
        value = json_loads(sql_str(q, 0, NULL), JSON_DECODE_ANY, NULL);
    sql_end(q);
    return value;
}

/* Merges a patch: a missing key keeps its value, null deletes it. The leader does this, because no
 * other write can come between. */
enum err op_setting_merge(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name");
    json_t *patch = json_object_get(args, "patch"), *value, *put, *item;
    const char *key;
    enum err e;

    if (!name || !json_is_object(patch))
        return fail(why, ERR_BAD_REQUEST, "setting.merge: bad arguments");
    value = setting_of(t, name);
    if (!json_is_object(value)) {
        json_decref(value);
        value = json_object();
    }
    if (strcmp(name, ADVISORIES_SETTING) == 0) {
        patch = json_in(txn_arena(t), json_deep_copy(patch));
        config_urls_seal(t, patch, value);
    }
    json_object_foreach (patch, key, item) {
        if (strcmp(name, COMPONENTS_SETTING) == 0)
            dormant_grants_drop(t, HOLDER_COMPONENT, key);
        if (json_is_null(item))
            (void)json_object_del(value, key);
        else
            json_object_set(value, key, item);
    }
    put = json_pack("{s:s, s:o, s:s?}", "name", name, "value", value, "by", arg_text(args, "by"));
    e = op_setting_put(t, put, ret_result, why);
    json_decref(put);
    return e;
}

bool prefix_taken(struct txn *t, const char *name)
{
    json_t *prefixes = setting_of(t, "prefixes");
    const json_t *prefix;
    size_t i;
    bool found = false;

    json_array_foreach (prefixes, i, prefix)
        if (json_is_string(prefix))
            found = found || strcmp(json_string_value(prefix), name) == 0;
    json_decref(prefixes);
    return found;
}

/* Refuses a prefix that would hide a repository of the same name. */
enum err op_prefixes_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    json_t *prefixes = json_object_get(args, "prefixes"), *put;
    const json_t *prefix;
    enum err e;
    size_t i;

    if (!json_is_array(prefixes))
        return fail(why, ERR_BAD_REQUEST, "prefixes.put: bad arguments");
    json_array_foreach (prefixes, i, prefix) {
        const char *name = json_string_value(prefix);
        if (!name || !name_valid(name))
            return fail(why, ERR_BAD_REQUEST, "prefixes.put: bad arguments");
        if (sql_exists(t, "SELECT 1 FROM repository WHERE name = ?", name))
            return fail(why, ERR_CONFLICT, "'%s' is already the name of a repository", name);
    }
    put = json_pack("{s:s, s:O, s:s?}", "name", "prefixes", "value", prefixes, "by", arg_text(args, "by"));
    e = op_setting_put(t, put, ret_result, why);
    json_decref(put);
    return e;
}
