/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a plan against this server: which names exist, and what dry runs say. Nothing is written. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

/* NULL: it does not exist, or the request failed; that error was printed and counted. */
static json_t *here_get(struct migration *m, const char *collection, const char *name)
{
    struct arena *a = &m->cli->arena;
    struct answer r = api_ask(m->cli, a, NULL, cli_path(m->cli, collection, name, ""), NULL);
    json_t *found = answer_json(a, &r);

    if (!found && r.status != 404)
        migration_fail(m, "%s/%s: %s", collection, name, answer_error(a, &r));
    return found;
}

/* Takes `body`. `assumed` names the objects of the plan that this one needs. */
static void dry_run(struct migration *m, const char *collection, const char *name, json_t *body,
                    struct strbuf assumed)
{
    struct arena *a = &m->cli->arena;
    struct cli_request r = {
        .method = "PUT",
        .path = cli_path(m->cli, collection, name, "?dry_run=true"),
        .headers = { assumed.length ? assumed.text : NULL },
        .text = json_text(a, body),
        .quiet = true, /* `run` prints the warnings, when all repositories exist */
    };
    const json_t *answer = json_in(a, cli_send(m->cli, &r));

    if (r.status != 200)
        migration_fail(m, "%s: %s", name,
                       answer ? json_get_text(answer, "message")
                              : "the server could not validate this plan entry");
}

static void repository_check_here(struct migration *m, const json_t *entry)
{
    struct arena *a = &m->cli->arena;
    const char *name = json_get_text(entry, "name");
    const json_t *found = here_get(m, "repositories", name), *other;
    const char *clash = found ? entry_type_clash(a, entry, found) : NULL;
    struct strbuf assumed = strbuf_in(a);
    size_t i;

    if (clash) {
        migration_fail(m, "%s", clash);
        return;
    }
    if (found)
        difference_say(entry_difference(a, entry, found));
    json_array_foreach (json_object_get(m->plan, "repositories"), i, other)
        if (other != entry &&
            texts_have(json_get_nested(entry, "repo.members"), json_get_text(other, "name")))
            cli_assume(&assumed, "repository", json_get_text(other, "name"), entry_type(other));
    dry_run(m, "repositories", name, json_pack("{s:O}", "repo", json_object_get(entry, "repo")), assumed);
}

static void account_check_here(struct migration *m, const char *collection, const json_t *account)
{
    const char *name = json_get_text(account, "name");
    struct strbuf assumed = strbuf_in(&m->cli->arena);
    const json_t *role;
    size_t i;

    if (!name_valid(name)) /* `run` leaves out only this account */
        return;
    const json_t *found = here_get(m, collection, name);
    json_array_foreach (json_object_get(account, "roles"), i, role)
        if (json_object_get(json_object_get(m->plan, "roles"), json_string_value(role)))
            cli_assume(&assumed, "role", json_string_value(role), NULL);
    if (found)
        difference_say(account_difference(&m->cli->arena, collection, account, found));
    else
        dry_run(m, collection, name, account_body(collection, account), assumed);
}

void plan_check_here(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    const char *name;
    json_t *value;
    size_t i;

    json_array_foreach (json_object_get(m->plan, "repositories"), i, value)
        repository_check_here(m, value);
    json_object_foreach (json_object_get(m->plan, "roles"), name, value) {
        const json_t *found = here_get(m, "roles", name);
        /* Each run adds to the role anonymous, so a difference there is no news. */
        if (found && strcmp(name, "anonymous") != 0)
            difference_say(role_difference(a, name, value, found));
        if (!found)
            dry_run(m, "roles", name, json_pack("{s:O}", "permissions", value), strbuf_in(a));
    }
    json_array_foreach (json_object_get(m->plan, "users"), i, value)
        account_check_here(m, "users", value);
    json_array_foreach (json_object_get(m->plan, "service_accounts"), i, value)
        account_check_here(m, "service-accounts", value);
}
