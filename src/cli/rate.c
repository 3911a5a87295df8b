/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera rate`: the busiest accounts, and their rate limits. */
#include <errno.h>
#include <stdlib.h>

#include "src/cli/cli.h"

int cli_rate_top(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, cli_query(cli, "/busiest-accounts", (const char *const[]){ "period", NULL }), "items",
                   (const char *const[]){ "ACCOUNT:account", "ANONYMOUS FROM:address", "REQUESTS:requests",
                                          "REJECTED:rejected", "BYTES:bytes", "LIMIT:requests_per_minute",
                                          NULL });
}

int cli_rate_list(struct cli *cli, int argc, char **argv)
{
    return cli_get(
        cli, "/rate-limits", "items",
        (const char *const[]){ "ACCOUNT:account", "REQUESTS PER MINUTE:requests_per_minute", NULL });
}

int cli_rate_set(struct cli *cli, int argc, char **argv)
{
    char *end;

    errno = 0;
    json_int_t per_minute = strtoll(argv[1], &end, 10);
    if (end == argv[1] || *end || errno) {
        cli_say("expected a number of requests per minute, such as 600");
        return CLI_USAGE;
    }
    return cli_do(cli, "PUT", cli_path(cli, "rate-limits", argv[0], ""),
                  json_pack("{s:I}", "requests_per_minute", per_minute));
}

int cli_rate_unset(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "rate-limits", argv[0], ""), NULL);
}
