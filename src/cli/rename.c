/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera repo rename`, which first says who would lose access. */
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
    { "tokens", "tokens", token_text },
};

/* Returns one indented line for each permission that would stop applying. */
static const char *losses_text(struct arena *a, const json_t *preview)
{
    struct strbuf lines = strbuf_in(a);

    for (const struct kind *kind = kinds; kind < kinds + sizeof kinds / sizeof *kinds; kind++) {
        const json_t *items = json_object_get(preview, kind->key);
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
    const char *losses = losses_text(a, cli->result);

    if (*losses)
        cli_say("warning: these refer to '%s' by name, and lose their access with the new name:%s", argv[0],
                losses);
    if (cli_option(cli, "dry-run") || get.status == 0)
        return cli_report(cli, &get, cli->result);
    const char *advice = "To keep a role's access, first add the new name with `pantera role grant`.";
    if (*losses && cli_at_terminal(cli) && !cli_confirm(cli, advice, "yes"))
        return CLI_FAILED;
    return cli_do(cli, "PUT", get.path, json_pack("{s:s}", "new_name", argv[1]));
}
