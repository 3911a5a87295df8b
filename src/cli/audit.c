/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera audit` lists the audit log; `pantera audit verify` checks that nobody has changed it. */
#include <stdio.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

/* For a mistyped id, an empty table would look like good news. Entries outlive their tokens. */
static bool token_is_unknown(struct cli *cli, const char *id)
{
    const char *path = arena_printf(&cli->arena, "/audit?size=1&token_id=%s", cli_escape(cli, id));
    int status;
    json_t *entries = json_in(&cli->arena, cli_call(cli, "GET", path, NULL, &status));

    if (status != 200 || json_array_size(json_object_get(entries, "items")) > 0)
        return false;
    json_decref(cli_call(cli, "GET", cli_path(cli, "tokens", id, ""), NULL, &status));
    return status == 404;
}

int cli_audit_list(struct cli *cli, int argc, char **argv)
{
    static const char *const names[] = {
        "actor", "action", "resource", "resource-type=resource_type", "repo=repository", "package", "version",
        "page",  "size",   NULL
    };
    int code;
    int64_t from = 0, to = 0;
    if (!cli_option_time(cli, "since", &from) || !cli_option_time(cli, "until", &to))
        return CLI_USAGE;
    const char *path = arena_printf(&cli->arena, "/audit?from=%lld&to=%lld", (long long)from, (long long)to);
    const char *token_id = cli_option(cli, "token-id");
    if (token_id && token_is_unknown(cli, token_id)) {
        cli_say("no token or audit entry has this ID. Use the full ID, as printed by `pantera token id`");
        return CLI_NOT_FOUND;
    }
    if (token_id)
        path = arena_printf(&cli->arena, "%s&token_id=%s", path, cli_escape(cli, token_id));
    /* Only the newest page, because the log may have millions of rows. */
    json_t *found = cli_must(cli, "GET", cli_query(cli, path, names), NULL, &code);
    if (!found)
        return code;
    if (cli->json) {
        cli_print_json(found);
    } else {
        json_t *rows = cli_rows_prefer(json_object_get(found, "items"), "effect", "action");
        cli_table(cli_rows_prefer(rows, "resource_name", "resource"),
                  (const char *const[]){ "SEQ:seq", "TIME:time", "ACTOR:actor", "FROM:address",
                                         "ACTION:action", "WHAT:resource_type", "NAME:resource",
                                         "PACKAGE:summary", NULL });
        cli_page_say(found);
    }
    json_decref(found);
    return CLI_OK;
}

static long long number(const json_t *object, const char *key)
{
    return (long long)json_integer_value(json_object_get(object, key));
}

/* Exit code 0: the log is intact. 1: a row was changed or is missing. */
int cli_audit_verify(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *result = cli_must(cli, "GET", "/audit/verify", NULL, &code);
    if (!result)
        return code;
    bool ok = json_is_true(json_object_get(result, "ok"));
    const json_t *bad = json_object_get(result, "first_bad");
    if (cli->json)
        cli_print_json(result);
    else if (ok)
        printf("ok: %lld rows, %lld to %lld, head %s\n", number(result, "count"), number(result, "first_seq"),
               number(result, "last_seq"), json_string_value(json_object_get(result, "head")));
    else
        printf("BROKEN at row %lld: %s\n", number(bad, "seq"),
               json_string_value(json_object_get(bad, "reason")));
    json_decref(result);
    return ok ? CLI_OK : CLI_FAILED;
}
