/* SPDX-License-Identifier: Apache-2.0 */
/* Makes output easier to read at a terminal. Pipes and --json get exact numbers and JSON. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/config/yaml.h"
#include "src/cli/cli.h"

bool cli_at_terminal(const struct cli *cli)
{
    return !cli->json && isatty(STDOUT_FILENO);
}

const char *cli_size_text(struct arena *a, double bytes)
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
    size_t unit = 0;

    for (; bytes >= 1024 && unit + 1 < sizeof units / sizeof *units; unit++)
        bytes /= 1024;
    return arena_printf(a, "%.*f %s", unit ? 1 : 0, bytes, units[unit]);
}

const char *cli_readable_size(struct arena *a, const char *key, const json_t *value)
{
    bool counts_bytes = strcmp(key, "size") == 0 || strcmp(key, "bytes") == 0 ||
                        strcmp(key, "transferred") == 0 || strcmp(key, "deleted_size") == 0 ||
                        strcmp(key, "freed_bytes") == 0 || strcmp(key, "quota") == 0;

    if (!counts_bytes || !json_is_integer(value) || !isatty(STDOUT_FILENO))
        return NULL;
    return cli_size_text(a, json_number_value(value));
}

void cli_print_object(struct cli *cli, const json_t *object)
{
    const char *key;
    json_t *value;

    if (!cli_at_terminal(cli)) {
        cli_print_json(object);
        return;
    }
    json_t *shown = json_in(&cli->arena, json_deep_copy(object));
    json_object_foreach (shown, key, value) {
        const char *size = cli_readable_size(&cli->arena, key, value);
        if (size)
            json_object_set_new(shown, key, json_string(size));
    }
    (void)yaml_file_write(stdout, shown); /* cli_main looks for errors */
}
