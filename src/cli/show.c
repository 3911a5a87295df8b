/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera NOUN show` for the kinds of objects that need no layout of their own. Like `repo show`, these
 * commands print the whole object. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

static int object_show(struct cli *cli, const char *collection, const char *name)
{
    return cli_get(cli, cli_path(cli, collection, name, ""), NULL, NULL);
}

/* For objects that the API has only in a list. `key` is the field that identifies one. */
static int row_show(struct cli *cli, const json_t *rows, const char *key, const char *wanted)
{
    const json_t *row;
    size_t i;

    json_array_foreach (rows, i, row) {
        const json_t *value = json_object_get(row, key);
        const char *text = json_is_integer(value)
                               ? arena_printf(&cli->arena, "%lld", json_integer_value(value))
                               : json_get_text(row, key);
        if (strcmp(text, wanted) == 0) {
            cli_print_object(cli, row);
            return CLI_OK;
        }
    }
    cli_say("no entry found with the %s '%s'", key, wanted);
    return CLI_NOT_FOUND;
}

static int listed_show(struct cli *cli, const char *path, const char *field, const char *key,
                       const char *wanted)
{
    int code;
    const json_t *answer = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));

    return answer ? row_show(cli, json_object_get(answer, field), key, wanted) : code;
}

int cli_preset_show(struct cli *cli, int argc, char **argv)
{
    return object_show(cli, "presets", argv[0]);
}

int cli_service_show(struct cli *cli, int argc, char **argv)
{
    return object_show(cli, "service-accounts", argv[0]);
}

int cli_webhook_show(struct cli *cli, int argc, char **argv)
{
    return object_show(cli, "webhooks", argv[0]);
}

int cli_provider_show(struct cli *cli, int argc, char **argv)
{
    return object_show(cli, "auth-providers", argv[0]);
}

int cli_storage_show(struct cli *cli, int argc, char **argv)
{
    return object_show(cli, "storages", argv[0]);
}

int cli_block_show(struct cli *cli, int argc, char **argv)
{
    return object_show(cli, "blocks", argv[0]);
}

int cli_file_show(struct cli *cli, int argc, char **argv)
{
    const char *rest = arena_printf(&cli->arena, "/artifact?path=%s", cli_escape(cli, argv[1]));

    return cli_get(cli, cli_path(cli, "repositories", argv[0], rest), NULL, NULL);
}

int cli_session_show(struct cli *cli, int argc, char **argv)
{
    return listed_show(cli, "/auth/sessions", "sessions", "id", argv[0]);
}

int cli_rate_show(struct cli *cli, int argc, char **argv)
{
    return listed_show(cli, "/rate-limits", "items", "account", argv[0]);
}

int cli_backup_show(struct cli *cli, int argc, char **argv)
{
    const char *path = arena_printf(&cli->arena, "/backups?storage=%s", cli_escape(cli, argv[0]));

    return listed_show(cli, path, "items", "name", argv[1]);
}
