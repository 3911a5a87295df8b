/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera webhook ...`: receivers of events. Only a secret goes to standard output, for scripts. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

static const char *path_of(struct cli *cli, const char *name, const char *rest)
{
    return cli_path(cli, "webhooks", name, rest);
}

/* Sends a request whose answer may have a secret. Takes `body`. */
static int secret_show(struct cli *cli, const char *method, const char *path, json_t *body)
{
    int code;
    const json_t *answer = json_in(&cli->arena, cli_must(cli, method, path, body, &code));

    if (answer && cli->json) {
        cli_print_json(answer);
    } else if (json_object_get(answer, "secret")) {
        cli_say("the receiver verifies signatures with this secret, which is shown only once:");
        cli_print_line(json_get_text(answer, "secret"));
    }
    return code;
}

/* The members of the webhook that exists, or an empty object. NULL: the error was printed. */
static json_t *current_of(struct cli *cli, const char *name, int *ret_code)
{
    json_t *all = json_in(&cli->arena, cli_must(cli, "GET", "/webhooks", NULL, ret_code)), *hook;
    size_t i;

    json_array_foreach (json_object_get(all, "items"), i, hook)
        if (strcmp(json_get_text(hook, "name"), name) == 0)
            return hook;
    return all ? json_in(&cli->arena, json_object()) : NULL;
}

int cli_webhook_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "NAME:name",       "URL:url",
                                           "EVENTS:events",   "REPOSITORIES:repositories",
                                           "ENABLED:enabled", "WAITING:waiting",
                                           "PROBLEM:problem", NULL };

    return cli_get(cli, "/webhooks", "items", columns);
}

/* "*" empties a list. An option may be repeated, or have commas. */
static void list_set(struct cli *cli, json_t *hook, const char *key, const char *option)
{
    json_t *given = json_in(&cli->arena, cli_option_list(cli, option)), *item;
    size_t i;

    if (given)
        json_object_set_new(hook, key, json_array());
    json_array_foreach (given, i, item)
        for (char *rest = arena_strdup(&cli->arena, json_string_value(item)), *name;
             (name = strsep(&rest, ","));)
            if (strcmp(name, "*") != 0)
                json_array_append_new(json_object_get(hook, key), json_string(name));
}

/* Changes only what is given. */
int cli_webhook_put(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *hook = current_of(cli, argv[0], &code);

    if (!hook)
        return code;
    if (argc > 1)
        json_object_set_new(hook, "url", json_string(argv[1]));
    if (cli_option(cli, "format"))
        json_object_set_new(hook, "format", json_string(cli_option(cli, "format")));
    list_set(cli, hook, "events", "event");
    list_set(cli, hook, "repositories", "repo");
    return secret_show(cli, "PUT", path_of(cli, argv[0], ""), json_incref(hook));
}

static int enabled_set(struct cli *cli, const char *name, bool enabled)
{
    int code;
    json_t *hook = cli_must(cli, "GET", path_of(cli, name, ""), NULL, &code);

    json_object_set_new(hook, "enabled", json_boolean(enabled));
    return hook ? cli_do(cli, "PUT", path_of(cli, name, ""), hook) : code;
}

int cli_webhook_enable(struct cli *cli, int argc, char **argv)
{
    return enabled_set(cli, argv[0], true);
}

int cli_webhook_disable(struct cli *cli, int argc, char **argv)
{
    return enabled_set(cli, argv[0], false);
}

int cli_webhook_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", path_of(cli, argv[0], ""), NULL);
}

int cli_webhook_secret(struct cli *cli, int argc, char **argv)
{
    return secret_show(cli, "POST", path_of(cli, argv[0], "/secret"),
                       json_pack("{s:s*}", "overlap", cli_option(cli, "overlap")));
}

int cli_webhook_test(struct cli *cli, int argc, char **argv)
{
    int code = cli_do(cli, "POST", path_of(cli, argv[0], "/test"), NULL);
    const json_t *answer = cli->result;

    if (code)
        return code;
    bool delivered = json_is_true(json_object_get(answer, "delivered"));
    char *message = arena_strdup(&cli->arena, json_get_text(answer, "message"));
    cli_tame(message);
    cli_say("%s", delivered ? "the receiver accepted the event" : message);
    return delivered ? CLI_OK : CLI_FAILED;
}

int cli_webhook_deliveries(struct cli *cli, int argc, char **argv)
{
    static const char *const query[] = { "state", NULL };
    static const char *const columns[] = { "ID:id",
                                           "TYPE:type",
                                           "STATE:state",
                                           "ATTEMPTS:attempts",
                                           "LAST:last_attempt",
                                           "NEXT:next_attempt",
                                           "MESSAGE:message",
                                           NULL };

    return cli_get(cli, cli_query(cli, path_of(cli, argv[0], "/deliveries"), query), "items", columns);
}

int cli_webhook_retry(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", path_of(cli, argv[0], cli_path(cli, "deliveries", argv[1], "/retry")), NULL);
}
