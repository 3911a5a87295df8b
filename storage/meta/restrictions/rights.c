/* SPDX-License-Identifier: Apache-2.0 */
/* Compares roles. Only auth understands permissions, so this file takes a role apart into single rights, and
 * asks auth about each one. */
#include "storage/meta/restrictions/rights.h"

#include <stdlib.h>

#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "storage/meta/accounts/grant_holder.h"

enum { KEYS_MAX = 3 }; /* the type of permissions, the repository, the image */

static meta_rights_lost *judge_loss;

void meta_set_rights_lost(meta_rights_lost *judge)
{
    judge_loss = judge;
}

static bool rights_are_lost(json_t *before, json_t *after)
{
    json_t *had = json_pack("[O*]", before);
    json_t *has = json_is_array(after) ? json_incref(after) : json_pack("[O*]", after);

    check(judge_loss != NULL);
    bool lost = judge_loss(had, has);
    json_decref(had);
    json_decref(has);
    return lost;
}

struct intersection {
    json_t *one, *other, *shared;
    const char *keys[KEYS_MAX]; /* the way to the list of actions that is being read */
    unsigned depth;
};

static void right_add(json_t *role, const struct intersection *in, const char *action)
{
    for (unsigned i = 0; i < in->depth; i++) {
        if (!json_object_get(role, in->keys[i]))
            json_object_set_new(role, in->keys[i], i + 1 < in->depth ? json_object() : json_array());
        role = json_object_get(role, in->keys[i]);
    }
    json_array_append_new(role, json_string(action));
}

static void right_keep_if_shared(struct intersection *in, const char *action)
{
    json_t *right = json_object();

    right_add(right, in, action);
    bool is_shared = !rights_are_lost(right, in->one) && !rights_are_lost(right, in->other);
    if (is_shared && rights_are_lost(right, in->shared))
        right_add(in->shared, in, action);
    json_decref(right);
}

/* NOLINTNEXTLINE(misc-no-recursion): KEYS_MAX limits the depth */
static void rights_visit(struct intersection *in, json_t *value)
{
    /* These are tried everywhere, because the other role may grant only a part of "*". */
    static const char *const plain_actions[] = { "read", "write", "delete", "pull", "push" };
    const char *key;
    json_t *member;
    size_t i;

    json_array_foreach (value, i, member)
        right_keep_if_shared(in, json_string_value(member));
    for (i = 0; json_is_array(value) && i < sizeof plain_actions / sizeof *plain_actions; i++)
        right_keep_if_shared(in, plain_actions[i]);
    if (in->depth == KEYS_MAX)
        return;
    json_object_foreach (value, key, member) {
        in->keys[in->depth++] = key;
        rights_visit(in, member);
        in->depth--;
    }
}

static json_t *argument_json(sqlite3_value *value)
{
    return json_loads((const char *)sqlite3_value_text(value), 0, NULL);
}

static void sql_rights_lost(sqlite3_context *context, int count, sqlite3_value **values)
{
    json_t *before = argument_json(values[0]), *after = argument_json(values[1]);

    sqlite3_result_int(context, rights_are_lost(before, after));
    json_decref(before);
    json_decref(after);
}

static void sql_rights_shared(sqlite3_context *context, int count, sqlite3_value **values)
{
    struct intersection in = { .one = argument_json(values[0]),
                               .other = argument_json(values[1]),
                               .shared = json_object() };

    rights_visit(&in, in.other);
    rights_visit(&in, in.one);
    sqlite3_result_text(context, json_dumps(in.shared, JSON_COMPACT), -1, free);
    json_decref(in.one);
    json_decref(in.other);
    json_decref(in.shared);
}

/* Arguments: a kind of holder, its document, {name: other name}, and {name: dormant grants}. */
static void sql_grants_translated(sqlite3_context *context, int count, sqlite3_value **values)
{
    const struct holder_kind *kind = holder_kind_find((const char *)sqlite3_value_text(values[0]));
    const char *name;
    json_t *value;
    struct arena a;

    arena_init(&a);
    json_t *document = json_in(&a, argument_json(values[1])),
           *renames = json_in(&a, argument_json(values[2]));
    json_t *moving = json_in(&a, argument_json(values[3]));
    /* All grants leave before any returns, because repositories can have swapped names. */
    json_object_foreach (renames, name, value) {
        json_t *grants = json_array();
        kind->take(document, name, grants);
        json_object_set_new(moving, json_string_value(value), grants);
    }
    json_object_foreach (document ? moving : NULL, name, value)
        kind->give(&a, document, name, value);
    sqlite3_result_text(context, json_dumps(document, JSON_COMPACT), -1, free);
    arena_release(&a);
}

static void sql_json_same(sqlite3_context *context, int count, sqlite3_value **values)
{
    json_t *one = argument_json(values[0]), *other = argument_json(values[1]);

    sqlite3_result_int(context, json_equal(one, other));
    json_decref(one);
    json_decref(other);
}

void rights_functions_add(sqlite3 *db)
{
    check(sqlite3_create_function(db, "grants_translated", 4, SQLITE_UTF8, NULL, sql_grants_translated, NULL,
                                  NULL) == SQLITE_OK);
    check(sqlite3_create_function(db, "json_same", 2, SQLITE_UTF8, NULL, sql_json_same, NULL, NULL) ==
          SQLITE_OK);
    check(sqlite3_create_function(db, "rights_lost", 2, SQLITE_UTF8, NULL, sql_rights_lost, NULL, NULL) ==
          SQLITE_OK);
    check(sqlite3_create_function(db, "rights_shared", 2, SQLITE_UTF8, NULL, sql_rights_shared, NULL, NULL) ==
          SQLITE_OK);
}
