/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera service ...`: service accounts and their tokens. */
#include "src/cli/cli.h"

static const char *path_of(struct cli *cli, const char *name, const char *rest)
{
    return cli_path(cli, "service-accounts", name, rest);
}

int cli_service_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "NAME:name", "ROLES:roles", "ENABLED:enabled",
                                           "DESCRIPTION:description", NULL };
    int code;
    json_t *rows = cli_pages(cli, "/service-accounts", &code);

    return rows ? cli_show(cli, rows, columns) : code;
}

int cli_service_put(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "PUT", path_of(cli, argv[0], ""),
                  json_pack("{s:o*, s:s*}", "roles", cli_option_list(cli, "role"), "description",
                            cli_option(cli, "description")));
}

int cli_service_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", path_of(cli, argv[0], ""), NULL);
}

int cli_service_tokens(struct cli *cli, int argc, char **argv)
{
    return cli_tokens_show(cli, path_of(cli, argv[0], "/tokens"));
}

int cli_service_token(struct cli *cli, int argc, char **argv)
{
    return cli_token_make(cli, path_of(cli, argv[0], "/tokens"), argc > 1 ? argv[1] : NULL);
}

int cli_service_revoke(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", path_of(cli, argv[0], cli_path(cli, "tokens", argv[1], "")), NULL);
}
