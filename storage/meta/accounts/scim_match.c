/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the account that a SCIM record is about. An ID always wins. A name counts only for an account that
 * has no record, and only once, so that later changes of the name do not matter.
 *
 * A *record* is what a provider has announced about a person, and its *ID* is the attribute externalId. The
 * column scim_user.user has the matched account. Three events can set it:
 *
 *   scim_account_match   a record is stored
 *   scim_signed_in       a user signs in, which may show the account's ID for the first time
 *   scim_relinked        an account gets a new identity at the provider */
#include "pantera/base/json.h"
#include "pantera/meta/accounts/provider.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

static const char *issuer_of(struct txn *t, const char *provider)
{
    struct arena *a = txn_arena(t);
    struct provider_row row;

    if (provider_get(txn_reader(t), a, provider, &row, NULL) != OK)
        return NULL;
    return provider_issuer(a, provider, json_in(a, json_loads(row.config, 0, NULL)));
}

json_t *scim_accounts_with_id(struct txn *t, const struct scim_person *person)
{
    json_t *names = json_in(txn_arena(t), json_array());
    const char *issuer = issuer_of(t, person->provider);
    struct sql *q = sql_query(t,
                              "SELECT user FROM user_link WHERE issuer = ?3 AND subject = ?2 UNION ALL "
                              "SELECT user FROM last_sign_in WHERE provider = ?1 AND external_id = ?2",
                              person->provider, person->external_id, issuer);

    while (sql_row(q))
        if (!json_has_text(names, sql_str(q, 0, NULL)))
            json_array_append_new(names, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return names;
}

/* Gives the account to all records with its ID, and takes it away from those that have only its name. */
static void account_claim(struct txn *t, const char *provider, const char *user, const char *external_id)
{
    check(sql_run(t,
                  "UPDATE scim_user SET user = NULL WHERE user = ? AND provider = ? AND external_id IS NOT ?",
                  user, provider, external_id) == OK);
    check(sql_run(t, "UPDATE scim_user SET user = ? WHERE provider = ? AND external_id = ?", user, provider,
                  external_id) == OK);
}

void scim_record_deleted(struct txn *t, const char *user, const char *external_id)
{
    check(sql_run(t, "UPDATE scim_disabled SET external_id = ? WHERE user = ?", external_id, user) == OK);
}

static bool is_returning(struct txn *t, const struct scim_person *person)
{
    return sql_exists(t, "SELECT 1 FROM scim_disabled WHERE user = ? AND external_id IS ?", person->name_key,
                      person->external_id);
}

/* A disabled account may be that of a leaver, whose record the provider has deleted. */
static bool name_may_match(struct txn *t, const struct scim_person *person)
{
    const char *provider = person->provider, *user = person->name_key;

    if (!scim_manages(txn_reader(t), provider, user))
        return false;
    if (sql_exists(t, "SELECT 1 FROM user WHERE name = ? AND NOT enabled", user) && !is_returning(t, person))
        return false;
    return !sql_exists(t, "SELECT 1 FROM scim_user WHERE user = ? AND provider = ?", user, provider);
}

const char *scim_account_match(struct txn *t, const struct scim_person *person, const char *present)
{
    const char *identified = json_string_value(json_array_get(scim_accounts_with_id(t, person), 0));

    if (identified) {
        account_claim(t, person->provider, identified, person->external_id);
        return identified;
    }
    if (present)
        return present;
    const char *of_same_person =
        sql_text(t, txn_arena(t),
                 "SELECT user FROM scim_user WHERE provider = ? AND external_id = ? AND +user NOT NULL",
                 person->provider, person->external_id);
    if (of_same_person)
        return of_same_person;
    return name_may_match(t, person) ? person->name_key : NULL;
}

/* Matches the record that has the account's name, and any other record of the same person. */
static void namesake_match(struct txn *t, const char *provider, const char *user)
{
    struct scim_person person = { .provider = provider, .name_key = user };
    struct sql *q = sql_query(
        t, "SELECT external_id FROM scim_user WHERE provider = ? AND name_key = ? AND +user IS NULL",
        provider, user);
    bool found = sql_row(q);

    if (found)
        person.external_id = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    if (!found || !name_may_match(t, &person))
        return;
    check(sql_run(t, "UPDATE scim_user SET user = ?2 WHERE provider = ?1 AND name_key = ?2", provider,
                  user) == OK);
    if (person.external_id)
        account_claim(t, provider, user, person.external_id);
}

void scim_signed_in(struct txn *t, const char *user, const char *provider, const char *external_id)
{
    if (!scim_manages(txn_reader(t), provider, user) ||
        !sql_exists(t, "SELECT 1 FROM auth_provider WHERE type = ? AND " SCIM_ACCOUNT " NOT NULL", provider))
        return;
    if (sql_exists(t, "SELECT 1 FROM scim_user WHERE provider = ? AND external_id = ?", provider,
                   external_id))
        account_claim(t, provider, user, external_id);
    else
        namesake_match(t, provider, user);
    (void)scim_account_settle(t, user); /* The last administrator must be able to appoint a successor. */
}

void scim_relinked(struct txn *t, const char *user, const char *provider, const char *subject)
{
    /* The subject also changes with a new app registration. Until a record or a sign-in shows that this is
     * another person, the old records must still be able to end the access. */
    if (!sql_exists(t, "SELECT 1 FROM scim_user WHERE provider = ? AND external_id = ?", provider, subject))
        return;
    check(sql_run(t, "UPDATE last_sign_in SET external_id = ? WHERE user = ? AND provider = ?", subject, user,
                  provider) == OK);
    account_claim(t, provider, user, subject);
}

static bool name_is_taken(struct txn *t, const char *name)
{
    return sql_exists(t, "SELECT 1 FROM user WHERE name = ?", name);
}

/* True if the provider has announced the person as active, and no account is theirs. An account that has
 * another ID was matched only by its name. */
static bool is_newcomer(struct txn *t, const struct scim_person *person)
{
    bool is_active = false, has_account = false;

    if (json_array_size(scim_accounts_with_id(t, person)) > 0)
        return false;
    struct sql *q = sql_query(t, "SELECT active, user FROM scim_user WHERE provider = ? AND external_id = ?",
                              person->provider, person->external_id);
    while (sql_row(q)) {
        const char *user = sql_str(q, 1, NULL);
        is_active |= sql_int(q, 0) != 0;
        has_account |= user && !scim_knows_id(txn_reader(t), person->provider, user);
    }
    sql_end(q);
    return is_active && !has_account;
}

const char *scim_new_account_name(struct txn *t, const json_t *args)
{
    const char *wanted = arg_text(args, "name"), *name = wanted;
    const struct scim_person person = { .provider = arg_text(args, "provider"),
                                        .external_id = arg_text(args, "external_id") };

    /* An account without an identity may be this person's own, which an administrator has yet to link. */
    if (!wanted || !provider_subject_of(txn_reader(t), txn_arena(t), arg_text(args, "issuer"), wanted) ||
        !is_newcomer(t, &person))
        return wanted;
    for (unsigned number = 2; name_is_taken(t, name); number++)
        name = arena_printf(txn_arena(t), "%s-%u", wanted, number);
    return name;
}
