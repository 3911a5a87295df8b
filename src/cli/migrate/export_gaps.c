/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of the state of a repository that its exported files do not carry. The operator needs to know it
 * while the source still exists, which may be a spare node that was restored only for this export. */
#include "src/cli/migrate/export_gaps.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/format/index_state.h"
#include "src/cli/cli.h"

/* Returns false if some versions could not be read. */
static bool package_yanks_say(struct cli *cli, const char *packages, const char *name)
{
    const char *path = arena_printf(&cli->arena, "%s/%s", packages, cli_escape(cli, name));
    int code;
    json_t *package = cli_must(cli, "GET", path, NULL, &code), *version;
    bool is_whole = package && !json_flag_at(package, "hasMore");
    size_t i;

    json_array_foreach (json_object_get(package, "versions"), i, version) {
        if (strcmp(json_get_text(version, "state"), "yanked") != 0)
            continue;
        char *release = arena_printf(&cli->arena, "%s %s", name, json_get_text(version, "version"));
        cli_tame(release);
        cli_say("warning: %s is yanked; after an import, yank it again with `pantera package yank`", release);
    }
    json_decref(package);
    return is_whole;
}

/* Returns false if some packages or versions could not be read. */
static bool yanks_say(struct cli *cli, const char *repo)
{
    const char *packages = cli_path(cli, "repositories", repo, "/packages"), *name = "";
    const json_t *page, *item;
    bool is_whole = true;
    int code;
    size_t i;

    do {
        const char *path = arena_printf(&cli->arena, "%s?after=%s", packages, cli_escape(cli, name));
        page = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));
        json_array_foreach (json_object_get(page, "items"), i, item) {
            name = json_get_text(item, "name");
            is_whole &= package_yanks_say(cli, packages, name);
        }
    } while (i > 0 && json_flag_at(page, "hasMore"));
    return is_whole && page && !json_flag_at(page, "hasMore");
}

void export_gaps_say(struct cli *cli, const char *repo, const char *type)
{
    struct index_state state = format_index_state(type);
    const char *path = cli_path(cli, "repositories", repo, "/signing-keys");
    int status;
    const json_t *keys = json_in(&cli->arena, cli_call(cli, "GET", path, NULL, &status));

    if (json_array_size(json_object_get(keys, "items")) > 0)
        cli_say("warning: the signing key is not exported, so after an import, clients will need the new "
                "repository's key");
    if (state.text)
        cli_say("warning: the export does not include: %s", state.text);
    if (state.has_yanks && !yanks_say(cli, repo))
        cli_say("warning: some versions were not checked, so the list of yanked versions may be incomplete");
}
