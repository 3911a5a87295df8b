/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera explain`: why a URL is answered as it is. */
#include <stdio.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/cli.h"

static int fix_apply(struct cli *cli, const json_t *fix)
{
    json_t *body = json_object_get(fix, "body");
    struct cli_request r = { .method = json_get_text(fix, "method"),
                             .path = json_get_text(fix, "path"),
                             .text = body ? json_text(&cli->arena, json_incref(body)) : NULL };
    json_t *answer = json_in(&cli->arena, cli_send(cli, &r));
    int code = cli_report(cli, &r, answer);

    if (code == CLI_OK)
        return code;
    enum cause cause = cause_by_name(json_string_at(answer, "cause"));
    if (cause == CAUSE_BLOCKED || cause == CAUSE_MALWARE)
        cli_say("--fix never overrides a block. To do that, use `pantera allow` with --override-blocks.");
    return code;
}

/* Shows what would help, or does it with --fix. */
static int fixes(struct cli *cli, const json_t *steps)
{
    int code = CLI_OK;
    const json_t *step;
    size_t i;

    json_array_foreach ((json_t *)steps, i, step) {
        json_t *fix = json_object_get(step, "fix");
        const char *text = json_string_value(json_object_get(fix, "text"));
        if (!fix)
            continue;
        if (cli_option(cli, "fix") && !code)
            code = fix_apply(cli, fix);
        if (!code && !cli->json)
            printf("%s %s in '%s'\n", cli_option(cli, "fix") ? "done:" : "With --fix, this command would",
                   text, json_string_value(json_object_get(step, "repository")));
    }
    return code;
}

int cli_explain(struct cli *cli, int argc, char **argv)
{
    int code;
    const char *first = cli_escape(cli, argv[0]);
    const char *path = argc == 1 ? arena_printf(&cli->arena, "/explain?url=%s", first)
                                 : arena_printf(&cli->arena, "/explain?repository=%s&package=%s", first,
                                                cli_escape(cli, argv[1]));
    static const struct {
        const char *option, *parameter;
    } passed[] = { { "method", "method" }, { "as", "user" }, { "token-id", "token_id" } };
    struct strbuf full = strbuf_in(&cli->arena);
    strbuf_puts(&full, path);
    for (size_t i = 0; i < sizeof passed / sizeof *passed; i++)
        if (cli_option(cli, passed[i].option))
            strbuf_printf(&full, "&%s=%s", passed[i].parameter,
                          cli_escape(cli, cli_option(cli, passed[i].option)));
    json_t *told = cli_must(cli, "GET", full.text, NULL, &code);
    const json_t *steps = json_object_get(told, "steps");
    const char *error = json_string_value(json_object_get(told, "error"));

    if (!told)
        return code;
    if (cli->json) {
        cli_print_json(told);
    } else {
        if (json_is_string(json_object_get(told, "summary")))
            cli_print_line(json_string_value(json_object_get(told, "summary")));
        cli_table(steps, (const char *const[]){ "STEP:step", "REPOSITORY:repository", "VERDICT:verdict",
                                                "WHY:text", NULL });
        const char *index = argc > 1 ? json_string_value(json_object_get(told, "url")) : NULL;
        char *text = arena_printf(&cli->arena, "%s%s%s%s", index ? " for the index " : "", index ? index : "",
                                  error ? ": " : "", error ? error : "");
        cli_tame(text);
        int status = (int)json_integer_value(json_object_get(told, "status"));
        if (status)
            printf("The response is %d%s\n", status, text);
        else
            puts("The response depends on the request body");
    }
    code = fixes(cli, steps);
    json_decref(told);
    return code;
}
