/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera repo access`, and `pantera repo rename`, which first says whose clients need the new name. */
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/cli.h"

enum { SHOWN_OF_A_KIND = 20 };

static const char *role_text(struct arena *a, const json_t *role)
{
    const json_t *users = json_object_get(role, "users"), *user;
    long long more =
        json_integer_value(json_object_get(role, "user_count")) - (long long)json_array_size(users);
    struct strbuf text = strbuf_in(a);
    size_t i;

    strbuf_printf(&text, "the role '%s'", json_get_text(role, "name"));
    json_array_foreach (users, i, user)
        strbuf_printf(&text, "%s%s", i ? ", " : ", which applies to ", json_get_text(user, "name"));
    if (more > 0)
        strbuf_printf(&text, " and %lld more", more);
    return text.text;
}

static const char *trust_rule_text(struct arena *a, const json_t *rule)
{
    return arena_printf(a, "the trust rule '%s'", json_get_text(rule, "name"));
}

static const char *component_text(struct arena *a, const json_t *component)
{
    return arena_printf(a, "the component '%s'", json_get_text(component, "name"));
}

static const char *provider_text(struct arena *a, const json_t *provider)
{
    return arena_printf(a, "the sign-in provider '%s'", json_get_text(provider, "name"));
}

static const char *member_text(struct arena *a, const json_t *member)
{
    return arena_printf(a, "the project member '%s'", json_get_text(member, "name"));
}

static const char *token_text(struct arena *a, const json_t *token)
{
    const char *label = json_get_text(token, "label");

    return arena_printf(a, "the token '%s' of %s", *label ? label : json_get_text(token, "id"),
                        json_get_text(token, "user"));
}

static const struct kind {
    const char *key, *plural;
    const char *(*text)(struct arena *a, const json_t *item);
} kinds[] = {
    { "roles", "roles", role_text },
    { "trust_rules", "trust rules", trust_rule_text },
    { "components", "components", component_text },
    { "providers", "sign-in providers", provider_text },
    { "members", "project members", member_text },
    { "tokens", "tokens", token_text },
};

/* Returns one indented line for each holder of a grant. */
static const char *holders_text(struct arena *a, const json_t *grants)
{
    struct strbuf lines = strbuf_in(a);

    for (const struct kind *kind = kinds; kind < kinds + sizeof kinds / sizeof *kinds; kind++) {
        const json_t *items = json_object_get(grants, kind->key);
        size_t shown = 0;
        for (; shown < SHOWN_OF_A_KIND && json_is_object(json_array_get(items, shown)); shown++) {
            char *line = arena_strdup(a, kind->text(a, json_array_get(items, shown)));
            cli_tame(line);
            strbuf_printf(&lines, "\n  %s", line);
        }
        if (shown < json_array_size(items))
            strbuf_printf(&lines, "\n  %s that are not shown: %zu", kind->plural,
                          json_array_size(items) - shown);
    }
    return lines.text;
}

int cli_repo_rename(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    struct cli_request get = { .method = "GET",
                               .path = cli_path(cli, "repositories", argv[0], "/move"),
                               .precedes_change = true };
    cli->result = json_in(a, cli_send(cli, &get));
    const char *holders = holders_text(a, cli->result);

    if (*holders && json_is_false(json_object_get(cli->result, "grants_follow")))
        cli_say("until the upgrade is finalized, grants keep the old name. Except for project members, these "
                "lose "
                "their access to '%s':%s",
                argv[0], holders);
    else if (*holders)
        cli_say("these keep their access to '%s', but their clients will need its new URL:%s", argv[0],
                holders);
    if (cli_option(cli, "dry-run") || get.status == 0)
        return cli_report(cli, &get, cli->result);
    const char *advice = "The old URL will stop working.";
    if (*holders && cli_at_terminal(cli) && !cli_confirm(cli, advice, "yes"))
        return CLI_FAILED;
    return cli_do(cli, "PUT", get.path, json_pack("{s:s}", "new_name", argv[1]));
}

/* --- the access list --- */

static void words_print(struct strbuf *text, const char *before, const json_t *words)
{
    const json_t *word;
    size_t i;

    json_array_foreach (words, i, word)
        strbuf_printf(text, "%s%s", i ? "," : before,
                      json_is_string(word) ? json_string_value(word) : "(hidden)");
}

static const char *allowed_text(struct arena *a, const json_t *holder)
{
    struct strbuf text = strbuf_in(a);

    words_print(&text, "", json_object_get(holder, "actions"));
    words_print(&text, text.length ? ", read through " : "read through ", json_object_get(holder, "groups"));
    return text.text;
}

static const char *callers_text(struct arena *a, const json_t *holder)
{
    const json_t *users = json_object_get(holder, "users"), *user;
    long long more =
        json_integer_value(json_object_get(holder, "user_count")) - (long long)json_array_size(users);
    struct strbuf text = strbuf_in(a);
    size_t i;

    if (json_flag_at(holder, "everybody"))
        return "everyone";
    if (json_object_get(holder, "visibility"))
        return "subscription keys";
    if (json_object_get(holder, "service_account"))
        return arena_printf(a, "jobs, as %s", json_get_text(holder, "service_account"));
    json_array_foreach (users, i, user)
        strbuf_printf(&text, "%s%s", i ? ", " : "", json_get_text(user, "name"));
    if (more > 0)
        strbuf_printf(&text, " and %lld more", more);
    return text.text;
}

static void rows_add(struct arena *a, json_t *rows, const char *kind, const json_t *holders)
{
    const json_t *holder;
    size_t i;

    json_array_foreach (holders, i, holder) {
        const char *name = json_string_at(holder, "name");
        json_array_append_new(rows, json_pack("{s:s, s:s, s:s, s:s}", "kind", kind, "name",
                                              name ? name : "(hidden)", "allows", allowed_text(a, holder),
                                              "for", callers_text(a, holder)));
    }
}

int cli_repo_access(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "KIND:kind", "NAME:name", "ALLOWS:allows", "FOR:for", NULL };
    struct arena *a = &cli->arena;
    int code;
    const json_t *access =
        json_in(a, cli_must(cli, "GET", cli_path(cli, "repositories", argv[0], "/access"), NULL, &code));

    if (!access)
        return code;
    if (cli->json) {
        cli_print_json(access);
        return CLI_OK;
    }
    json_t *rows = json_in(a, json_array());
    rows_add(a, rows, "role", json_object_get(access, "roles"));
    rows_add(a, rows, "trust rule", json_object_get(access, "trust_rules"));
    rows_add(a, rows, "component", json_object_get(access, "components"));
    cli_table(rows, columns);
    const char *dormant = holders_text(a, json_object_get(access, "dormant"));
    if (*dormant)
        cli_say("these had access to a deleted repository with this name. To revive their grants, run "
                "`pantera repo "
                "edit %s --revive-grants`:%s",
                argv[0], dormant);
    return CLI_OK;
}
