/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/reseal.c: seals all secrets of the replica again, with the first of the cluster's keys
 * (cluster/keys.c). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/meta/accounts/mfa.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/signing_key.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/audit/webhook.h"
#include "pantera/meta/job.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/repo_key.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/meta/secret.h"
#include "storage/meta/ops.h"
#include "storage/meta/sealed_url.h"
#include "storage/meta/sql.h"

static const char *aad_of_signing_key(struct arena *a, int64_t number, const char *name)
{
    return signing_key_aad(a, name);
}
static const char *aad_of_mfa(struct arena *a, int64_t number, const char *name)
{
    return mfa_aad(a, name);
}
static const char *aad_of_alias(struct arena *a, int64_t number, const char *name)
{
    return alias_aad(a, alias_store(a, number, name));
}
static const char *aad_of_repository(struct arena *a, int64_t number, const char *name)
{
    return repository_aad(a, number);
}
static const char *aad_of_provider(struct arena *a, int64_t number, const char *name)
{
    return provider_aad(a, number);
}
static const char *aad_of_token(struct arena *a, int64_t number, const char *name)
{
    return token_aad(a, name);
}
static const char *aad_of_job(struct arena *a, int64_t number, const char *name)
{
    return JOB_AAD;
}
static const char *aad_of_webhook(struct arena *a, int64_t number, const char *name)
{
    return webhook_aad(a, number);
}
static const char *aad_of_storage_key(struct arena *a, int64_t number, const char *name)
{
    return STORAGE_KEY_AAD;
}

#define BEHIND_ID "id > ?1 AND ?2 = '' ORDER BY id"

/* The columns with secrets. `read` gives a number and a name, which identify the row, and the value,
 * in order and behind the number ?1 and the name ?2. */
static const struct place {
    const char *read, *write;
    const char *(*aad)(struct arena *a, int64_t number, const char *name);
    bool json; /* a configuration with secrets in it, not a sealed text */
} places[] = {
    { "SELECT 0, kid, private FROM signing_key WHERE kid > ?2 ORDER BY kid",
      "UPDATE signing_key SET private = ?3 WHERE ?1 = 0 AND kid = ?2", aad_of_signing_key, false },
    { "SELECT 0, user, secret FROM user_mfa WHERE user > ?2 ORDER BY user",
      "UPDATE user_mfa SET secret = ?3 WHERE ?1 = 0 AND user = ?2", aad_of_mfa, false },
    { "SELECT 0, id, secret FROM token WHERE secret <> '' AND id > ?2 ORDER BY id",
      "UPDATE token SET secret = ?3 WHERE ?1 = 0 AND id = ?2 AND secret <> ''", aad_of_token, false },
    { "SELECT repo_id, id, private FROM repo_key WHERE (repo_id, id) > (?1, ?2) ORDER BY 1, 2",
      "UPDATE repo_key SET private = ?3 WHERE repo_id = ?1 AND id = ?2", repo_key_aad, false },
    { "SELECT CAST(repo AS INTEGER), name, config FROM storage_alias "
      "WHERE (CAST(repo AS INTEGER), name) > (?1, ?2) ORDER BY 1, 2",
      "UPDATE storage_alias SET config = ?3 WHERE CAST(repo AS INTEGER) = ?1 AND name = ?2", aad_of_alias,
      true },
    { "SELECT id, '', config FROM repository WHERE " BEHIND_ID,
      "UPDATE repository SET config = ?3 WHERE id = ?1 AND ?2 = ''", aad_of_repository, true },
    { "SELECT id, '', config FROM auth_provider WHERE " BEHIND_ID,
      "UPDATE auth_provider SET config = ?3 WHERE id = ?1 AND ?2 = ''", aad_of_provider, true },
    { "SELECT id, '', args FROM job WHERE " BEHIND_ID, "UPDATE job SET args = ?3 WHERE id = ?1 AND ?2 = ''",
      aad_of_job, true },
    { "SELECT id, '', secret FROM webhook WHERE " BEHIND_ID,
      "UPDATE webhook SET secret = ?3 WHERE id = ?1 AND ?2 = ''", aad_of_webhook, false },
    { "SELECT id, '', old_secret FROM webhook WHERE old_secret <> '' AND " BEHIND_ID,
      "UPDATE webhook SET old_secret = ?3 WHERE id = ?1 AND ?2 = ''", aad_of_webhook, false },
    { "SELECT id, '', url FROM webhook WHERE " BEHIND_ID,
      "UPDATE webhook SET url = ?3 WHERE id = ?1 AND ?2 = ''", aad_of_webhook, false },
    { "SELECT 0, name, value FROM setting WHERE name IN ('advisories', 'presets') AND name > ?2 ORDER BY "
      "name",
      "UPDATE setting SET value = ?3 WHERE ?1 = 0 AND name = ?2", aad_of_repository, true },
    { "SELECT id, '', digest FROM storage_key WHERE " BEHIND_ID,
      "UPDATE storage_key SET digest = ?3 WHERE id = ?1 AND ?2 = ''", aad_of_storage_key, false },
};

struct position {
    size_t place;
    int64_t number;
    const char *name;
};

/* Moves on to the next secret and returns it. Returns NULL after the last secret. */
static const char *secret_next(struct txn *t, struct position *at)
{
    for (; at->place < sizeof places / sizeof *places; *at = (struct position){ at->place + 1, 0, "" }) {
        const struct place *p = &places[at->place];
        const char *value = NULL;
        struct sql *q = sql_txn(t, p->read);
        sql_bind(q, "is", at->number, at->name);
        if (sql_row(q)) {
            at->number = sql_int(q, 0);
            at->name = sql_str(q, 1, txn_arena(t));
            value = sql_str(q, 2, txn_arena(t));
        }
        sql_end(q);
        if (value)
            return value;
    }
    return NULL;
}

static const char *resealed_json(struct txn *t, const char *aad, const char *value)
{
    json_t *config = json_loads(value, 0, NULL);
    secrets_reseal(txn_arena(t), txn_seal_key(t), aad, config);
    config_urls_reseal(t, config);
    char *text = json_dumps(config, JSON_COMPACT);
    const char *ret = text ? arena_strdup(txn_arena(t), text) : value;
    free(text);
    json_decref(config);
    return ret;
}

/* Cached files are too many for the operator to wait for, so rewrites seal their origins again. */
static void origins_order_reseal(struct txn *t)
{
    if (meta_reader_schema(txn_reader(t)) <= SCHEMA_FLOOR || !sql_exists(t, "SELECT 1 FROM upstream"))
        return;
    check(sql_run(t, "DELETE FROM rewrite WHERE name IN ('keys of origins', 'keys of index entries')") == OK);
    check(sql_run(t,
                  "INSERT INTO rewrite (name, subject, statement, condition) VALUES "
                  "('keys of origins', 'upstream', 'UPDATE upstream SET remote = url_seal(remote), "
                  "url = url_seal(url), asked = url_seal(asked)', 'remote <> url_unseal(remote)'), "
                  "('keys of index entries', 'served_entry', "
                  "'UPDATE served_entry SET entry = url_seal(entry)', 'entry <> url_unseal(entry)')") == OK);
}

/* A secret that no key opens stays as it is: after a restore without the old key, it has to be entered
 * again anyway. The argument `after` is {} at first, and then comes from the last result. */
enum err op_secrets_reseal(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    const json_t *after = json_object_get(args, "after");
    struct position at = { (size_t)arg_int(after, "place", 0), arg_int(after, "number", 0),
                           json_get_text(after, "name") };

    for (const char *old; (old = secret_next(t, &at));) {
        const struct place *p = &places[at.place];
        const char *aad = p->aad(a, at.number, at.name);
        const char *value =
            p->json ? resealed_json(t, aad, old) : url_reseal(t, secret_reseal(a, txn_seal_key(t), aad, old));
        if (strcmp(value, old) != 0)
            check(!sql_do(t, p->write, "iss", at.number, at.name, value));
        if (txn_spent(t)) {
            *ret_result = json_pack("{s:b, s:{s:I, s:I, s:s}}", "more", true, "after", "place",
                                    (json_int_t)at.place, "number", (json_int_t)at.number, "name", at.name);
            return OK;
        }
    }
    origins_order_reseal(t);
    *ret_result = json_pack("{s:b}", "more", false);
    return OK;
}
