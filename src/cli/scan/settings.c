/* SPDX-License-Identifier: Apache-2.0 */
/* Carries over what a scanner needs from the user's own settings, such as the mirror of its database. Files
 * in the current folder are never read: they belong to a project, which must not choose what it is checked
 * against. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/config/yaml.h"
#include "src/cli/scan/scan.h"

/* NULL: the user has none. */
static const char *user_file_find(struct arena *a, const struct scan_tool *tool)
{
    const char *variable = arena_printf(a, "%sCONFIG", tool->variable_prefix);
    const char *named = getenv(variable), *home = getenv("HOME");

    if (named && *named) {
        named = arena_strdup(a, named);
        unsetenv(variable);
        return named;
    }
    for (const char *const *name = tool->home_files; home && *name; name++) {
        const char *path = arena_printf(a, "%s/%s", home, *name);
        if (access(path, F_OK) == 0)
            return path;
    }
    return NULL;
}

/* The arena owns the result, which is NULL without a readable file. */
static const json_t *user_settings_read(struct cli *cli, const struct scan_tool *tool)
{
    const char *path = user_file_find(&cli->arena, tool), *text;
    json_t *settings = NULL;
    struct why why;

    if (path && (cli_file_text(cli, path, &text, &why) != OK ||
                 yaml_to_json(text, strlen(text), &settings, &why) != OK))
        cli_say("warning: %s will run without its settings from %s: %s", tool->name, path, why.text);
    return json_in(&cli->arena, settings);
}

const char *scan_settings_take(struct cli *cli, const struct scan_tool *tool)
{
    const json_t *settings = user_settings_read(cli, tool);
    json_t *kept = json_object();

    for (const char *const *key = tool->kept_settings; *key; key++) {
        json_t *value = json_object_get(settings, *key);
        if (value)
            json_object_set(kept, *key, value);
    }
    return json_text(&cli->arena, kept); /* JSON is YAML too */
}
