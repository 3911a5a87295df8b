/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera preset`: the named upstreams that the quick start offers. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

int cli_preset_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "NAME:name", "FORMAT:format", "URL:url", "DESCRIPTION:description",
                                           NULL };
    int code;
    const json_t *answer = json_in(&cli->arena, cli_must(cli, "GET", "/presets", NULL, &code));
    json_t *rows = json_object_get(answer, "presets");

    if (!rows)
        return code;
    if (!cli->json) /* Scripts expect the presets that they can change. */
        json_array_extend(rows, json_object_get(answer, "built_in"));
    return cli_show(cli, json_incref(rows), columns);
}

int cli_preset_put(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "PUT", cli_path(cli, "presets", argv[0], ""),
                  json_pack("{s:s, s:s, s:s*}", "format", argv[1], "url", argv[2], "description",
                            cli_option(cli, "description")));
}

int cli_preset_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "presets", argv[0], ""), NULL);
}

/* --- testing --- */

/* {name: preset}. A saved preset hides the built-in one of its name. */
static json_t *presets_by_name(struct arena *a, const json_t *answer)
{
    static const char *const lists[] = { "presets", "built_in" };
    json_t *presets = json_in(a, json_object()), *preset;
    size_t i;

    for (size_t list = 0; list < sizeof lists / sizeof *lists; list++)
        json_array_foreach (json_object_get(answer, lists[list]), i, preset)
            if (!json_object_get(presets, json_get_text(preset, "name")))
                json_object_set(presets, json_get_text(preset, "name"), preset);
    return presets;
}

/* Adds the test's `status` and `message` to the preset. Returns the exit code if the server did not test. */
static int preset_test(struct cli *cli, json_t *preset)
{
    json_t *body = json_pack("{s:s, s:[{s:s}]}", "type", json_get_text(preset, "format"), "remotes", "url",
                             json_get_text(preset, "url"));
    int code;
    const json_t *report = json_in(&cli->arena, cli_must(cli, "POST", "/remotes/test", body, &code));
    const json_t *result = json_array_get(json_object_get(report, "remotes"), 0);

    json_object_set(preset, "status", json_object_get(result, "status"));
    json_object_set(preset, "message", json_object_get(result, "message"));
    return code;
}

int cli_preset_test(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "NAME:name", "STATUS:status", "MESSAGE:message", NULL };
    int code;
    const json_t *answer = json_in(&cli->arena, cli_must(cli, "GET", "/presets", NULL, &code));
    json_t *all = presets_by_name(&cli->arena, answer), *chosen = json_in(&cli->arena, json_array()), *preset;
    const char *name;
    bool all_work = true;
    size_t i;

    if (!answer)
        return code;
    for (int k = 0; k < argc; k++)
        if (json_array_append(chosen, json_object_get(all, argv[k])) != 0) {
            cli_say("preset '%s' not found; `pantera preset list` shows the names", argv[k]);
            return CLI_NOT_FOUND;
        }
    if (argc == 0)
        json_object_foreach (all, name, preset)
            json_array_append(chosen, preset);
    json_array_foreach (chosen, i, preset) {
        if ((code = preset_test(cli, preset)))
            return code;
        all_work &= strcmp(json_get_text(preset, "status"), "ok") == 0;
    }
    code = cli_show(cli, json_incref(chosen), columns);
    return code || all_work ? code : CLI_DIFFERS;
}
