/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the user if the server is older than the previous release, which is the oldest that commands support.
 * That takes a request, so it is checked only at `login`, before a dry run, and after a rejected request. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "src/cli/cli.h"

/* The OpenAPI document needs no sign-in, and every release has it. False if the version is unknown. */
static bool server_predates(struct cli *cli, const char *release)
{
    if (!cli->server_version) {
        struct cli_request r = { .method = "GET", .path = "/openapi.json", .quiet = true };
        const json_t *document = json_in(&cli->arena, cli_send(cli, &r));
        cli->server_version = json_get_text(json_object_get(document, "info"), "version");
    }
    return *cli->server_version && strverscmp(cli->server_version, release) < 0;
}

bool cli_server_is_supported(struct cli *cli)
{
    const char *oldest = release_for_schema(SCHEMA_FLOOR);

    if (!server_predates(cli, oldest))
        return true;
    if (!cli->has_reported_version)
        cli_say_tamed(
            "%s runs Pantera %.40s, but this command line needs %s or later. Upgrade the server, or "
            "use the `pantera` command of its release",
            cli->url, cli->server_version, oldest);
    cli->has_reported_version = true;
    return false;
}
