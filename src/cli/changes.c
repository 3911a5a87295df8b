/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that update an object, and where the API shows that object. Both states come from the server,
 * so the difference includes whatever a command removes or resets without being told to. */
#include "src/cli/changes.h"

#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/cli/config/differences.h"

static const struct watched_object {
    const char *noun, *verbs[6];
    const char *path;     /* {1} and {2} are the command's arguments */
    const char *field;    /* the part of the response to compare; NULL: all of it */
    const char *name_key; /* if that part is a list: the key whose value is the first argument */
} watched_objects[] = {
    { "repo", { "create", "edit", "offline", "online" }, "/repositories/{1}", .field = "repo" },
    { "preset", { "put" }, .path = "/presets/{1}" },
    { "file", { "properties" }, "/repositories/{1}/properties?path={2}", .field = "properties" },
    { "user", { "roles", "enable", "disable" }, .path = "/users/{1}" },
    { "role", { "put", "grant", "revoke", "enable", "disable" }, .path = "/roles/{1}" },
    { "service", { "put" }, .path = "/service-accounts/{1}" },
    { "trust", { "put" }, .path = "/trust-rules/{1}" },
    { "webhook", { "put", "enable", "disable" }, .path = "/webhooks/{1}" },
    { "provider", { "set", "enable", "disable" }, .path = "/auth-providers/{1}" },
    { "storage", { "put" }, .path = "/storages/{1}" },
    { "settings", { "set" }, .path = "/settings/{1}" },
    { "cooldown", { "set" }, .path = "/cooldown/config" },
    { "rate", { "set", "unset" }, "/rate-limits", .field = "items", .name_key = "account" },
};

/* The server changes these fields by itself. */
static const char *const status_fields[] = { "updated", "updated_at", "waiting", "problem", NULL };

static const struct watched_object *watched_object_find(const struct cli_command *command)
{
    for (size_t i = 0; i < sizeof watched_objects / sizeof *watched_objects; i++) {
        const struct watched_object *object = &watched_objects[i];
        for (const char *const *verb = object->verbs; *verb; verb++)
            if (command_find(object->noun, *verb) == command)
                return object;
    }
    return NULL;
}

/* A missing row counts as an empty one. */
static json_t *row_find(struct arena *a, const json_t *rows, const char *name_key, const char *name)
{
    json_t *row;
    size_t i;

    json_array_foreach (rows, i, row)
        if (strcmp(json_get_text(row, name_key), name) == 0)
            return row;
    return json_in(a, json_pack("{s:s}", name_key, name));
}

/* Returns NULL unless *ret_status is 200. */
static json_t *state_read(struct cli *cli, const struct change *change, int *ret_status)
{
    const struct watched_object *object = change->object;
    char **words = change->arguments->words;
    struct arena *a = &cli->arena;
    struct cli_request get = {
        .method = "GET", .path = object->path, .quiet = true, .precedes_change = true
    };

    for (int i = 0; i < change->arguments->count; i++)
        get.path =
            text_replace(a, get.path, arena_printf(a, "{%d}", i + 1), percent_encode(a, words[i], true));
    json_t *state = json_in(a, cli_send(cli, &get));
    *ret_status = get.status;
    if (get.status != 200)
        return NULL;
    for (const char *const *field = status_fields; *field; field++)
        json_object_del(state, *field);
    if (object->field)
        state = json_object_get(state, object->field);
    return object->name_key ? row_find(a, state, object->name_key, words[0]) : state;
}

int change_begin(struct cli *cli, const struct cli_command *command, const struct arguments *arguments,
                 struct change *ret)
{
    int status;

    *ret = (struct change){ .arguments = arguments };
    if (!cli->json && !cli->only_creates && !cli_option(cli, "dry-run"))
        ret->object = watched_object_find(command);
    if (!ret->object)
        return CLI_OK;
    ret->before = state_read(cli, ret, &status);
    if (status == 404) /* The command creates the object, or fails. */
        ret->object = NULL;
    return status ? CLI_OK : CLI_UNAVAILABLE;
}

void change_show(struct cli *cli, const struct change *change)
{
    bool is_logged = !isatty(STDERR_FILENO);
    int status;

    if (!change->object)
        return;
    json_t *after = change->before ? state_read(cli, change, &status) : NULL;
    if (after)
        differences_print(&cli->arena, differences_between(&cli->arena, change->before, after, is_logged),
                          stderr);
    else
        cli_done(cli, "The difference is not shown, because the settings could not be read.");
}
