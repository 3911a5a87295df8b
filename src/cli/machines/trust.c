/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera trust ...`: which jobs may act as a service account. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

static const char *path_of(struct cli *cli, const char *name)
{
    return cli_path(cli, "trust-rules", name, "");
}

int cli_trust_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = {
        "NAME:name", "ISSUER:issuer", "ACCOUNT:service_account", "CLAIMS:claims", "REPOSITORIES:repositories",
        NULL
    };

    return cli_get(cli, "/trust-rules", "items", columns);
}

int cli_trust_get(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, path_of(cli, argv[0]), NULL, NULL);
}

/* A claim that is named twice may have either value. False: the error was printed. */
static bool claims_add(struct cli *cli, json_t *rule, int count, char **words)
{
    json_t *claims = json_in(&cli->arena, json_object());

    for (int i = 0; i < count; i++) {
        char *value = arena_strdup(&cli->arena, words[i]), *name = strsep(&value, "=");
        if (!value) {
            cli_say("'%s' must have the form CLAIM=VALUE, such as repository_id=4711", words[i]);
            return false;
        }
        if (!json_object_get(claims, name))
            json_object_set_new(claims, name, json_array());
        json_array_append_new(json_object_get(claims, name), json_string(value));
    }
    return json_object_update_recursive(rule, json_in(&cli->arena, json_pack("{s:O}", "claims", claims))) ==
           0;
}

/* The rule in --file, changed by the other options and the words. */
int cli_trust_put(struct cli *cli, int argc, char **argv)
{
    const char *file = cli_option(cli, "file"), *keys_file = cli_option(cli, "keys");
    json_t *rule = file ? cli_file_object(cli, file) : json_in(&cli->arena, json_object());
    json_t *keys = keys_file ? cli_file_object(cli, keys_file) : NULL;

    if (!rule || (keys_file && !keys) || !claims_add(cli, rule, argc - 1, argv + 1))
        return CLI_USAGE;
    json_object_update_new(
        rule, json_pack("{s:s*, s:o*, s:s*, s:o*, s:s*, s:O*}", "issuer", cli_option(cli, "issuer"),
                        "audience", cli_option_list(cli, "audience"), "service_account",
                        cli_option(cli, "account"), "repositories", cli_option_list(cli, "repo"), "lifetime",
                        cli_option(cli, "lifetime"), "keys", keys));
    return cli_do(cli, "PUT", path_of(cli, argv[0]), json_incref(rule));
}

int cli_trust_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", path_of(cli, argv[0]), NULL);
}
