/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the checks of `pantera status`, and prints one line for each. */
#include "src/cli/status/status.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { DETAIL_BYTES = 1024 };

static const char *const state_names[STATUS_STATES] = { "ok", "unknown", "warning", "failing" };

void status_note(struct status_run *run, enum status_state state, const char *fmt, ...)
{
    char text[DETAIL_BYTES];
    size_t position = json_array_size(run->details);
    va_list arguments;

    va_start(arguments, fmt);
    (void)vsnprintf(text, sizeof text, fmt, arguments);
    va_end(arguments);
    if (state == STATUS_UNKNOWN)
        run->is_incomplete = true;
    if (state > run->state) {
        run->state = state;
        position = 0;
    }
    if (!json_has_text(run->details, text))
        json_array_insert_new(run->details, position, json_text_foreign(text, strlen(text)));
}

/* Returns a new entry for run->responses. */
static json_t *response_fetch(struct status_run *run, const char *path)
{
    char *text = NULL;
    size_t size = 0;
    struct cli_request get = {
        .method = "GET", .path = path, .to = open_memstream(&text, &size), .quiet = true
    };

    check(get.to != NULL);
    json_decref(cli_send(run->cli, &get));
    (void)fclose(get.to);
    run->is_unavailable = get.status == 0;
    json_t *response = get.status == 200 ? json_loadb(text, size, 0, NULL) : json_integer(get.status);
    if (!response)
        response = json_text_foreign(text, size);
    free(text);
    return response;
}

const json_t *status_get(struct status_run *run, const char *path)
{
    if (!json_object_get(run->responses, path) && !run->is_unavailable)
        json_object_set_new(run->responses, path, response_fetch(run, path));
    const json_t *response = json_object_get(run->responses, path);
    if (response && !json_is_integer(response))
        return response;
    json_int_t status = json_integer_value(response);
    if (status == 0 || status == 503) {
        run->is_unavailable = true;
        status_note(run, STATUS_UNKNOWN, "Not checked: the server is unavailable");
    } else if (status == 403) {
        status_note(run, STATUS_UNKNOWN, "Not checked: you do not have permission");
    } else {
        status_note(run, STATUS_UNKNOWN, "Not checked: the server returned HTTP %lld", status);
    }
    return NULL;
}

static void check_run(struct status_run *run, const struct status_check *row)
{
    run->state = STATUS_OK;
    run->is_incomplete = false;
    run->details = json_in(&run->cli->arena, json_array());
    row->evaluate(run);
    if (json_array_size(run->details) == 0)
        status_note(run, STATUS_OK, "%s", row->all_clear);
}

static void results_print(struct cli *cli, const json_t *results, enum status_state worst)
{
    static const char *const verdicts[STATUS_STATES] = {
        [STATUS_OK] = "All checks passed.",
        [STATUS_UNKNOWN] = "The server's health is only partly known.",
        [STATUS_WARNING] = "No failures were found, but there are warnings.",
        [STATUS_FAILING] = "Some checks are failing.",
    };
    const json_t *result;
    size_t incomplete = 0, i;

    printf("Status of %s\n\n", cli->url);
    json_array_foreach (results, i, result) {
        const json_t *details = json_object_get(result, "details");
        size_t others = json_array_size(details) - 1;
        const char *more = others ? arena_printf(&cli->arena, " (and %zu more; see --json)", others) : "";
        cli_tell(cli, "  %-13s %-8s %s%s", json_get_text(result, "name"), json_get_text(result, "state"),
                 json_string_value(json_array_get(details, 0)), more);
        incomplete += !json_flag_at(result, "complete");
    }
    printf("\n%s\n", verdicts[worst]);
    if (incomplete)
        printf("%zu of %zu checks could not be completed.\n", incomplete, json_array_size(results));
}

int cli_status(struct cli *cli, int argc, char **argv)
{
    struct status_run run = { .cli = cli, .responses = json_in(&cli->arena, json_object()) };
    json_t *results = json_in(&cli->arena, json_array());
    enum status_state worst = STATUS_OK;
    int code = cli_sign_in(cli);

    if (code == CLI_OK) /* Signing in does not verify a token. */
        code = cli_do(cli, "GET", "/auth/me", NULL);
    if (code == CLI_UNAVAILABLE && cli->was_answered)
        cli_say("to see why this node is not serving requests, run `pantera cluster status`");
    if (code != CLI_OK)
        return code;
    for (const struct status_check *row = status_checks; row->name; row++) {
        check_run(&run, row);
        if (run.state > worst)
            worst = run.state;
        json_array_append_new(results, json_pack("{s:s, s:s, s:b, s:O}", "name", row->name, "state",
                                                 state_names[run.state], "complete", !run.is_incomplete,
                                                 "details", run.details));
    }
    if (cli->json)
        cli_print_json(json_in(&cli->arena, json_pack("{s:s, s:s, s:O}", "server", cli->url, "state",
                                                      state_names[worst], "checks", results)));
    else
        results_print(cli, results, worst);
    if (run.is_unavailable)
        return CLI_UNAVAILABLE;
    return worst == STATUS_FAILING ? CLI_DIFFERS : CLI_OK;
}
