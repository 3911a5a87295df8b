/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera allow` and `pantera exception ...`. The server chooses the kind of an exception. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "src/cli/cli.h"

/* "left-pad 1.3.1" */
static const char *subject_text(struct arena *a, const json_t *exception)
{
    const char *subject = json_get_text(exception, "subject"),
               *version = json_string_at(exception, "version");

    return version ? arena_printf(a, "%s %s", subject, version) : subject;
}

/* --- allow --- */

static const char *effect_text(const struct cli *cli, const char *kind)
{
    if (strcmp(kind, "advisory") == 0)
        return "It no longer causes rejections, but the cooldown and blocks still apply";
    if (cli_option(cli, "override-blocks"))
        return "This overrides the cooldown and the version's current blocks";
    return "This overrides the cooldown, but not blocks or advisories";
}

static void allowed_tell(struct cli *cli, json_t *exception)
{
    struct arena *a = &cli->arena;
    const char *repo = json_string_at(exception, "repo");

    cli->result = exception;
    cli_tell(cli, "Allowed %s in %s. %s.", subject_text(a, exception),
             repo ? arena_printf(a, "'%s'", repo) : "all repositories",
             effect_text(cli, json_get_text(exception, "kind")));
}

static void override_advise(const json_t *error)
{
    enum cause cause = cause_by_name(json_string_at(error, "cause"));

    if (cause == CAUSE_BLOCKED || cause == CAUSE_MALWARE)
        cli_say("Nothing was changed. To let everyone who can read the repository install %s, add "
                "--override-blocks.",
                cause == CAUSE_MALWARE ? "this malware" : "this version");
}

/* "esbuild-linux 1.1.0" */
static const char *pin_text(struct arena *a, const json_t *pin)
{
    return arena_printf(a, "%s %s", json_get_text(pin, "package"), json_get_text(pin, "version"));
}

static bool pins_are_wanted(struct cli *cli, const json_t *exception)
{
    const json_t *pin;
    size_t i;

    if (cli_option(cli, "with-pins"))
        return true;
    cli_say_tamed("%s stays out of the index while these dependencies are in cooldown:",
                  subject_text(&cli->arena, exception));
    json_array_foreach (json_object_get(exception, "pins"), i, pin)
        cli_say_tamed("  %s", pin_text(&cli->arena, pin));
    if (cli_ask(cli, "Allow them too?", false))
        return true;
    cli_say("to allow them too, run the command again with --with-pins");
    return false;
}

/* `wish` is the request that made `exception`. Its permission to override blocks does not extend to pins. */
static int pins_allow(struct cli *cli, json_t *wish, const json_t *exception)
{
    const json_t *pin;
    size_t i;
    int code = CLI_OK;

    json_object_del(wish, "override_blocks");
    json_object_set(wish, "repo", json_object_get(exception, "repo"));
    json_array_foreach (json_object_get(exception, "pins"), i, pin) {
        json_object_set(wish, "subject", json_object_get(pin, "package"));
        json_object_set(wish, "version", json_object_get(pin, "version"));
        if (!json_in(&cli->arena, cli_must(cli, "POST", "/exceptions", json_incref(wish), &code)))
            return code;
        if (!cli->json)
            cli_print_line(arena_printf(&cli->arena, "Allowed %s.", pin_text(&cli->arena, pin)));
    }
    return CLI_OK;
}

int cli_allow(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    const char *reason = cli_option(cli, "reason");

    if (!reason || !*typed_trim(a, reason)) {
        cli_say("--reason is required, so that others can see why this is allowed");
        return CLI_USAGE;
    }
    json_t *body = json_in(a, json_pack("{s:s, s:s*, s:s*, s:s, s:s*, s:b, s:b}", "subject", argv[0],
                                        "version", argc > 1 ? argv[1] : NULL, "repo", cli_option(cli, "repo"),
                                        "reason", reason, "expires", cli_option(cli, "expires"),
                                        "override_blocks", cli_option(cli, "override-blocks") != NULL,
                                        "finding", cli_option(cli, "finding") != NULL));
    struct cli_request r = { .method = "POST",
                             .path = "/exceptions",
                             .text = json_text(a, json_incref(body)) };
    json_t *answer = json_in(a, cli_send(cli, &r));
    int code = cli_report(cli, &r, answer);

    if (code != CLI_OK) {
        override_advise(answer);
        return code;
    }
    allowed_tell(cli, answer);
    if (cli_option(cli, "with-pins") && !json_is_array(json_object_get(answer, "pins"))) {
        cli_say("its pins could not be looked up; for that, specify one package without a pattern, and "
                "--repo");
        return CLI_FAILED;
    }
    if (json_array_size(json_object_get(answer, "pins")) > 0 && pins_are_wanted(cli, answer))
        return pins_allow(cli, body, answer);
    return CLI_OK;
}

/* --- exception --- */

/* ["cooldown", "block 7"] */
static json_t *overrides_names(const json_t *overrides)
{
    json_t *names = json_array(), *id;
    size_t i;

    if (json_flag_at(overrides, "cooldown"))
        json_array_append_new(names, json_string("cooldown"));
    if (json_string_at(overrides, "advisory"))
        json_array_append_new(names, json_string("advisory"));
    json_array_foreach (json_object_get(overrides, "blocks"), i, id)
        json_array_append_new(names, json_sprintf("block %lld", (long long)json_integer_value(id)));
    return names;
}

static void row_make_readable(struct arena *a, json_t *row)
{
    json_object_set_new(row, "subject", json_string(subject_text(a, row)));
    json_object_set_new(row, "overrides", overrides_names(json_object_get(row, "overrides")));
    if (!json_string_at(row, "repo"))
        json_object_set_new(row, "repo", json_string("*"));
    if (!json_flag_at(row, "active"))
        json_object_set_new(row, "expires", json_sprintf("%s (expired)", json_get_text(row, "expires")));
}

int cli_exception_list(struct cli *cli, int argc, char **argv)
{
    static const char *const names[] = { "search", "page", "size", NULL };
    static const char *const columns[] = { "ID:id",           "SUBJECT:subject",
                                           "REPOSITORY:repo", "OVERRIDES:overrides",
                                           "BY:created_by",   "UNTIL:expires",
                                           "REASON:reason",   NULL };
    int code;
    json_t *rows = cli_pages(cli, cli_query(cli, "/exceptions", names), &code), *row;
    size_t i;

    if (!cli->json)
        json_array_foreach (rows, i, row)
            row_make_readable(&cli->arena, row);
    return rows ? cli_show(cli, rows, columns) : code;
}

/* The arena's. NULL: the error was printed. */
static json_t *exception_find(struct cli *cli, const char *id, int *ret_exit)
{
    json_t *rows = json_in(&cli->arena, cli_pages(cli, "/exceptions", ret_exit)), *row;
    size_t i;

    if (!rows)
        return NULL;
    json_array_foreach (rows, i, row)
        if (strcmp(json_get_text(row, "id"), id) == 0)
            return row;
    cli_say("no exception has the ID '%s'; `pantera exception list` shows the IDs", id);
    *ret_exit = CLI_NOT_FOUND;
    return NULL;
}

int cli_exception_show(struct cli *cli, int argc, char **argv)
{
    int code;
    const json_t *exception = exception_find(cli, argv[0], &code);

    if (exception)
        cli_print_object(cli, exception);
    return code;
}

int cli_exception_remove(struct cli *cli, int argc, char **argv)
{
    int code;
    const json_t *exception = exception_find(cli, argv[0], &code);

    if (!exception)
        return code;
    const json_t *request = json_object_get(exception, "remove");
    return cli_do(cli, json_get_text(request, "method"), json_get_text(request, "path"),
                  json_incref(json_object_get(request, "body")));
}
