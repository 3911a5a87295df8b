/* SPDX-License-Identifier: Apache-2.0 */
/* Reads providers, linked identities, second factors, members and
 * cooldown for the audit log. Never shows a secret, like audit_state.c. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/policy/cooldown.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/policy/campaign.h"
#include "storage/meta/sql.h"

static const char *text_of(struct txn *t, const json_t *args, const char *key)
{
    const char *text = arg_text(args, key);
    return text ? arena_strdup(txn_arena(t), text) : "";
}

/* --- settings with their own operations --- */

static const char *prefixes_name(struct txn *t, const json_t *args)
{
    return "prefixes";
}

static json_t *prefixes_read(struct txn *t, const json_t *args, bool after)
{
    return audit_setting(t, "prefixes");
}
const struct audit_family audit_family_prefixes = { prefixes_name, prefixes_read };

static const char *cooldown_name(struct txn *t, const json_t *args)
{
    return COOLDOWN_SETTING;
}

static json_t *cooldown_read(struct txn *t, const json_t *args, bool after)
{
    return audit_setting(t, COOLDOWN_SETTING);
}
const struct audit_family audit_family_cooldown = { cooldown_name, cooldown_read };

/* --- resources without a state to show --- */

static json_t *plain_read(struct txn *t, const json_t *args, bool after)
{
    return NULL;
}

static const char *plain_name(struct txn *t, const json_t *args)
{
    return "";
}
const struct audit_family audit_family_plain = { plain_name, plain_read };

/* --- read-only mode --- */

static const char *read_only_name(struct txn *t, const json_t *args)
{
    const char *name = arg_text(args, "name");
    return name ? arena_strdup(txn_arena(t), name) : "all repositories";
}

static json_t *read_only_read(struct txn *t, const json_t *args, bool after)
{
    return after ? json_pack("{s:s?}", "reason", arg_text(args, "reason")) : NULL;
}
const struct audit_family audit_family_read_only = { read_only_name, read_only_read };

/* --- jobs: a new one is named by its kind, a canceled one by its number --- */

static const char *job_name(struct txn *t, const json_t *args)
{
    const char *kind = arg_text(args, "kind");
    return kind ? arena_strdup(txn_arena(t), kind)
                : arena_printf(txn_arena(t), "%lld", (long long)arg_int(args, "id", 0));
}

static json_t *job_read(struct txn *t, const json_t *args, bool after)
{
    json_t *asked = after ? json_deep_copy(json_object_get(args, "args")) : NULL;
    audit_redact(asked);
    return asked;
}
const struct audit_family audit_family_job = { job_name, job_read };

static const char *member_name(struct txn *t, const json_t *args)
{
    return arena_printf(txn_arena(t), "%lld", (long long)arg_int(args, "id", 0));
}
const struct audit_family audit_family_member = { member_name, plain_read };

/* --- sign-ins of devices --- */

static const char *device_name(struct txn *t, const json_t *args)
{
    const char *user = arg_text(args, "user");
    return user ? arena_strdup(txn_arena(t), user) : "";
}

static json_t *device_read(struct txn *t, const json_t *args, bool after)
{
    return after ? json_pack("{s:O?}", "device_allowed", json_object_get(args, "allow")) : NULL;
}
const struct audit_family audit_family_device = { device_name, device_read };

/* --- members of projects --- */

static const char *project_name(struct txn *t, const json_t *args)
{
    const char *project = arg_text(args, "project"), *user = arg_text(args, "user");
    return arena_printf(txn_arena(t), "%s/%s", project ? project : "", user ? user : "");
}

static json_t *project_read(struct txn *t, const json_t *args, bool after)
{
    return after ? json_pack("{s:s?}", "role", arg_text(args, "role")) : NULL;
}
const struct audit_family audit_family_project = { project_name, project_read };

/* --- a key that signs indexes: "REPOSITORY/FINGERPRINT" --- */

static const char *repo_key_name(struct txn *t, const json_t *args)
{
    const char *id = arg_text(args, "id"), *repo = NULL;
    struct sql *q = sql_txn(t, "SELECT name FROM repository WHERE id = ?");
    sql_bind(q, "i", arg_int(args, "repo_id", 0));
    if (sql_row(q))
        repo = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    return arena_printf(txn_arena(t), "%s/%s", repo ? repo : "?", id ? id : "");
}
const struct audit_family audit_family_repo_key = { repo_key_name, plain_read };

/* --- a blocked version; with unblock_all a package or a whole repository --- */

static const char *block_name(struct txn *t, const json_t *args)
{
    const char *repo = arg_text(args, "repo"), *package = arg_text(args, "package");
    const char *version = arg_text(args, "version");
    struct sql *q = sql_txn(t, "SELECT name FROM repository WHERE id = ?");
    sql_bind(q, "i", arg_int(args, "repo_id", 0));
    if (!repo && sql_row(q))
        repo = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    return arena_printf(txn_arena(t), "%s%s%s%s%s", repo ? repo : "?", package ? "/" : "",
                        package ? package : "", version ? "@" : "", version ? version : "");
}

/* The new state is in the arguments. */
static json_t *block_read(struct txn *t, const json_t *args, bool after)
{
    const char *reason = arg_text(args, "reason");
    return after && reason ? json_pack("{s:s, s:I}", "reason", reason, "until_ms",
                                       (json_int_t)arg_int(args, "until_ms", 0))
                           : NULL;
}
const struct audit_family audit_family_block = { block_name, block_read };

static const char *waiver_name(struct txn *t, const json_t *args)
{
    const char *repo = arg_text(args, "repo"), *advisory = text_of(t, args, "advisory");

    return repo ? arena_printf(txn_arena(t), "%s/%s", repo, advisory) : advisory;
}
const struct audit_family audit_family_waiver = { waiver_name, block_read };

/* cooldown.exempt names a package, cooldown.unexempt only the id of the exemption. */
static const char *exemption_name(struct txn *t, const json_t *args)
{
    if (!arg_text(args, "package"))
        return arena_printf(txn_arena(t), "exemption %lld", (long long)arg_int(args, "id", 0));
    if (!arg_text(args, "repo"))
        return arena_printf(txn_arena(t), "%s@%s", arg_text(args, "package"), text_of(t, args, "version"));
    return block_name(t, args);
}

static json_t *exemption_read(struct txn *t, const json_t *args, bool after)
{
    json_t *row = NULL;
    if (arg_text(args, "package")) /* the new state is in the arguments */
        return after
                   ? json_pack("{s:s*, s:s*, s:s*, s:s*, s:I}", "repo", arg_text(args, "repo"), "package",
                               arg_text(args, "package"), "version", arg_text(args, "version"), "reason",
                               arg_text(args, "reason"), "until_ms", (json_int_t)arg_int(args, "until_ms", 0))
                   : NULL;
    struct sql *q = sql_txn(t, "SELECT r.name, e.subject, e.version, e.reason, e.until_ms FROM "
                               "exception e LEFT JOIN repository r ON r.id = e.repo_id "
                               "WHERE e.kind = 'package' AND e.id = ?");
    sql_bind(q, "i", arg_int(args, "id", 0));
    if (sql_row(q))
        row = json_pack("{s:s*, s:s, s:s, s:s, s:I}", "repo", sql_str(q, 0, NULL), "package",
                        sql_str(q, 1, NULL), "version", sql_str(q, 2, NULL), "reason", sql_str(q, 3, NULL),
                        "until_ms", (json_int_t)sql_int(q, 4));
    sql_end(q);
    return row;
}
const struct audit_family audit_family_exemption = { exemption_name, exemption_read };

/* --- a block of a package, a file or an upstream: block.add names it, the others have its id --- */

static const char *policy_block_name(struct txn *t, const json_t *args)
{
    static const char *const subjects[] = { "package", "digest", "upstream" };
    const char *found = NULL;
    for (size_t i = 0; i < sizeof subjects / sizeof *subjects; i++)
        if (arg_text(args, subjects[i]))
            return arena_strdup(txn_arena(t), arg_text(args, subjects[i]));
    struct sql *q = sql_txn(t, "SELECT package FROM block WHERE id = ?");
    sql_bind(q, "i", arg_int(args, "id", 0));
    if (sql_row(q))
        found = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    return found ? found : arena_printf(txn_arena(t), "block %lld", (long long)arg_int(args, "id", 0));
}

static json_t *policy_block_read(struct txn *t, const json_t *args, bool after)
{
    json_t *row = NULL;
    struct sql *q = sql_txn(t, "SELECT id, kind, versions, reason, exempt, until_ms FROM block WHERE id = "
                               "iif(?1, ?1, (SELECT max(+id) FROM block WHERE package = ?2 AND " NOT_OF_FEED
                               " AND " NOT_A_PART "))");
    sql_bind(q, "is", arg_int(args, "id", 0), policy_block_name(t, args));
    if (sql_row(q))
        row = json_pack("{s:I, s:s, s:s, s:s, s:s, s:I}", "id", (json_int_t)sql_int(q, 0), "kind",
                        sql_str(q, 1, NULL), "versions", sql_str(q, 2, NULL), "reason", sql_str(q, 3, NULL),
                        "exempt", sql_str(q, 4, NULL), "until_ms", (json_int_t)sql_int(q, 5));
    sql_end(q);
    json_t *campaigns = block_campaigns(t, txn_arena(t), arg_int(row, "id", 0));
    if (json_array_size(campaigns))
        json_object_set(row, "campaigns", campaigns);
    return row;
}
const struct audit_family audit_family_policy_block = { policy_block_name, policy_block_read };

/* --- feeds and threats: the log has what was asked for --- */

static json_t *feed_read(struct txn *t, const json_t *args, bool after)
{
    const json_t *record;
    size_t i;
    if (!after)
        return NULL;
    json_t *ids = json_array();
    json_array_foreach (json_object_get(args, "records"), i, record)
        json_array_append(ids, json_object_get(record, "id"));
    return json_pack("{s:o}", "records", ids);
}
const struct audit_family audit_family_feed = { plain_name, feed_read };

static const char *threat_name(struct txn *t, const json_t *args)
{
    const json_t *first = json_array_get(json_object_get(args, "reports"), 0);
    return text_of(t, first ? first : args, "value");
}

static json_t *threat_read(struct txn *t, const json_t *args, bool after)
{
    return after ? json_deep_copy(args) : NULL;
}
const struct audit_family audit_family_threat = { threat_name, threat_read };

/* --- providers: provider.create has the type, the other operations have the id --- */

static const char *provider_name(struct txn *t, const json_t *args)
{
    const char *type = arg_text(args, "type"), *found = NULL;
    if (type)
        return text_of(t, args, "type");
    struct sql *q = sql_txn(t, "SELECT type FROM auth_provider WHERE id = ?");
    sql_bind(q, "i", arg_int(args, "id", 0));
    if (sql_row(q))
        found = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    return found ? found : "";
}

static json_t *provider_read(struct txn *t, const json_t *args, bool after)
{
    json_t *provider = NULL;
    const char *type = provider_name(t, args);
    if (!*type)
        return NULL;
    struct sql *q = sql_txn(t, "SELECT priority, enabled, config FROM auth_provider WHERE type = ?");
    sql_bind(q, "s", type);
    if (sql_row(q))
        provider = json_pack("{s:I, s:b, s:o}", "priority", (json_int_t)sql_int(q, 0), "enabled",
                             (int)sql_int(q, 1), "config", audit_parsed(q, 2));
    sql_end(q);
    return provider;
}
const struct audit_family audit_family_provider = { provider_name, provider_read };

/* --- identities: a sign-in has issuer and subject; user_link knows the user --- */

static const char *identity_user(struct txn *t, const json_t *args)
{
    const char *issuer = arg_text(args, "issuer"), *subject = arg_text(args, "subject"), *user = NULL;
    if (issuer && subject) {
        struct sql *q = sql_txn(t, "SELECT user FROM user_link WHERE issuer = ? AND subject = ?");
        sql_bind(q, "ss", issuer, subject);
        if (sql_row(q))
            user = sql_str(q, 0, txn_arena(t));
        sql_end(q);
        if (!user)
            user = scim_new_account_name(t, args);
    }
    return user ? arena_strdup(txn_arena(t), user) : text_of(t, args, "name");
}

static json_t *sign_in_read(struct txn *t, const json_t *args, bool after)
{
    json_t *user = audit_user(t, identity_user(t, args));
    if (user)
        json_object_set_new(user, "identity",
                            json_pack("{s:s*, s:s*}", "issuer", arg_text(args, "issuer"), "subject",
                                      arg_text(args, "subject")));
    struct sql *q = sql_txn(t, "SELECT group_names FROM user_link WHERE issuer = ? AND subject = ?"
                               " AND group_names IS NOT NULL");
    sql_bind(q, "ss", arg_text(args, "issuer"), arg_text(args, "subject"));
    if (user && sql_row(q))
        json_object_set_new(user, "groups", json_loads(sql_str(q, 0, NULL), 0, NULL));
    sql_end(q);
    return user;
}
const struct audit_family audit_family_sign_in = { identity_user, sign_in_read };

static const char *link_name(struct txn *t, const json_t *args)
{
    return text_of(t, args, "name");
}

static json_t *link_read(struct txn *t, const json_t *args, bool after)
{
    json_t *links = json_array();
    struct sql *q = sql_txn(t, "SELECT provider, issuer, subject FROM user_link"
                               " WHERE user = ? AND provider = ?");
    sql_bind(q, "ss", arg_text(args, "name"), arg_text(args, "provider"));
    while (sql_row(q))
        json_array_append_new(links, json_pack("{s:s, s:s, s:s}", "provider", sql_str(q, 0, NULL), "issuer",
                                               sql_str(q, 1, NULL), "subject", sql_str(q, 2, NULL)));
    sql_end(q);
    return links;
}
const struct audit_family audit_family_link = { link_name, link_read };

/* --- second factors: whether there is one, and how many backup codes are left --- */

static const char *factor_name(struct txn *t, const json_t *args)
{
    return text_of(t, args, "user");
}

static json_t *factor_read(struct txn *t, const json_t *args, bool after)
{
    json_t *factor = NULL;
    struct sql *q = sql_txn(t, "SELECT confirmed, (SELECT count(*) FROM user_mfa_code c"
                               " WHERE c.user = m.user) FROM user_mfa m WHERE user = ?");
    sql_bind(q, "s", arg_text(args, "user"));
    if (sql_row(q))
        factor = json_pack("{s:b, s:I}", "confirmed", (int)sql_int(q, 0), "backup_codes_left",
                           (json_int_t)sql_int(q, 1));
    sql_end(q);
    return factor;
}
const struct audit_family audit_family_factor = { factor_name, factor_read };
