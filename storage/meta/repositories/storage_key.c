/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the history of the keys of the storage `default`, so that an outdated key in a node's settings does
 * not replace a newer one. A *key* is the storage's credentials. The table has only their sealed digests, and
 * a higher id means a newer key. */
#include "storage/meta/repositories/storage_key.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

/* For each source, so that frequent rotations through the API never push out a key of the settings. */
enum { KEYS_KEPT = 100 };

/* The digest covers the secret too, because some servers rotate a secret and keep its id. */
static const char *credentials_digest(struct arena *a, const json_t *credentials)
{
    char *text =
        json_dumps(credentials ? credentials : json_null(), JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    unsigned char digest[32];
    char *hex = arena_alloc(a, 2 * sizeof digest + 1);

    check(text != NULL);
    sha256(text, strlen(text), digest);
    free(text);
    hex_encode(digest, sizeof digest, hex);
    return hex;
}

/* Secrets that cannot be opened, as after a restore without the cluster key, count as some unknown key. */
static const char *config_digest(struct txn *t, const json_t *sealed)
{
    struct arena *a = txn_arena(t);
    json_t *config = json_in(a, json_deep_copy(sealed));

    (void)secrets_unseal(a, txn_seal_key(t), alias_aad(a, DEFAULT_STORAGE), config, NULL);
    return credentials_digest(a, json_object_get(config, "credentials"));
}

/* Returns the id of the key's row, or 0. */
static int64_t key_find(struct txn *t, const char *digest)
{
    struct sql *q = sql_query(t, "SELECT id, digest FROM storage_key");
    int64_t id = 0;

    while (!id && sql_row(q))
        if (secret_equals(txn_arena(t), txn_seal_key(t), STORAGE_KEY_AAD, sql_str(q, 1, NULL), digest))
            id = sql_int(q, 0);
    sql_end(q);
    return id;
}

/* Adds the key as the newest one, unless it is known. Returns the id of its row. */
static int64_t key_remember(struct txn *t, const char *digest)
{
    int64_t id = key_find(t, digest);

    if (id)
        return id;
    check(sql_run(t,
                  "DELETE FROM storage_key AS k WHERE ?1 <= (SELECT count(*) FROM storage_key "
                  "WHERE id > k.id AND is_from_settings = k.is_from_settings)",
                  KEYS_KEPT) == OK);
    check(sql_run(t, "INSERT INTO storage_key (digest, is_from_settings) VALUES (?, 0)",
                  seal(txn_arena(t), txn_seal_key(t), STORAGE_KEY_AAD, digest, strlen(digest))) == OK);
    return sql_last_id(t);
}

static void key_make_newest(struct txn *t, const char *digest)
{
    int64_t id = key_remember(t, digest);

    check(sql_run(t,
                  "INSERT INTO storage_key (digest, is_from_settings) "
                  "SELECT digest, is_from_settings FROM storage_key WHERE id = ?",
                  id) == OK);
    check(sql_run(t, "DELETE FROM storage_key WHERE id = ?", id) == OK);
}

void storage_key_replaced(struct txn *t, const char *store, const json_t *before, const json_t *after,
                          bool is_from_settings)
{
    if (!before || strcmp(store, DEFAULT_STORAGE) != 0)
        return;
    const char *old_digest = config_digest(t, before), *new_digest = config_digest(t, after);
    if (strcmp(old_digest, new_digest) == 0)
        return;
    key_remember(t, old_digest);
    /* A key from the settings keeps its place, so that keys which were offered later can still follow. */
    if (!is_from_settings)
        key_make_newest(t, new_digest);
}

enum err op_storage_offer_key(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    struct sql *q = sql_txn(t, "SELECT config, updated_ms <> created_ms FROM storage_alias "
                               "WHERE repo = '' AND name = '" DEFAULT_STORAGE "'");

    if (!sql_row(q)) {
        sql_end(q);
        return fail(why, ERR_NOT_FOUND, "storage '" DEFAULT_STORAGE "' not found");
    }
    const char *in_use = config_digest(t, json_in(a, json_loads(sql_str(q, 0, NULL), 0, NULL)));
    bool was_edited = sql_int(q, 1) != 0;
    sql_end(q);
    /* If the storage was edited before its history began, the settings may have the key that this edit
     * replaced. The key in use then counts as the newer one. */
    if (!was_edited)
        key_remember(t, in_use);
    int64_t id = key_remember(t, credentials_digest(a, json_object_get(args, "credentials")));
    int64_t in_use_id = key_remember(t, in_use);
    check(sql_run(t, "UPDATE storage_key SET is_from_settings = 1 WHERE id = ? AND NOT is_from_settings",
                  id) == OK);
    *ret_result = json_pack("{s:b}", "is_outdated", id < in_use_id);
    return OK;
}
