/* SPDX-License-Identifier: Apache-2.0 */
/* Prints what the credentials that downloaded a version did afterwards. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/affected.h"

enum { ROWS_SHOWN = 20 };

const char *credential_text(struct cli *cli, const json_t *credential)
{
    const char *kind = json_get_text(credential, "kind"), *name = json_get_text(credential, "name");
    const char *label = json_get_text(credential, "token_label");
    const json_t *job = json_object_get(credential, "job");
    struct arena *a = &cli->arena;

    if (strcmp(kind, "account") == 0)
        return arena_printf(a, "account %s", name);
    if (strcmp(kind, "trust_rule") == 0)
        return arena_printf(a, "trust rule %s", name);
    if (json_is_object(job))
        return arena_printf(a, "job %s %s", json_get_text(job, "subject"), json_get_text(job, "run"));
    return *label ? arena_printf(a, "token '%s' of %s", label, name) : arena_printf(a, "token of %s", name);
}

static const char *exposure_text(struct cli *cli, const json_t *credential)
{
    const char *reason = json_get_text(credential, "reason");
    const json_t *source = json_object_get(credential, "source");

    if (!source)
        return json_flag_at(credential, "shared") ? "downloaded it; shared" : "downloaded it";
    if (strcmp(reason, "same_run") == 0)
        return "same CI run";
    if (strcmp(reason, "same_address") == 0)
        return arena_printf(&cli->arena, "same address as %s", credential_text(cli, source));
    return arena_printf(&cli->arena, "%s by %s", reason, credential_text(cli, source));
}

/* Adds the column `who` to copies of the items, so that --json shows only the server's fields. */
static json_t *rows_describe(struct cli *cli, const json_t *items)
{
    json_t *rows = json_in(&cli->arena, json_deep_copy(items)), *row;
    size_t i;

    json_array_foreach (rows, i, row) {
        const json_t *by = json_object_get(row, "by");
        json_object_set_new(row, "who", json_string(credential_text(cli, by ? by : row)));
    }
    return rows;
}

void credentials_print(struct cli *cli, const json_t *items)
{
    json_t *rows = rows_describe(cli, items), *row;
    size_t i;

    json_array_foreach (rows, i, row) {
        json_object_set_new(row, "why", json_string(exposure_text(cli, row)));
        if (json_flag_at(row, "own"))
            json_object_set_new(row, "who", json_sprintf("%s (yours)", json_get_text(row, "who")));
    }
    cli_table(rows, (const char *const[]){ "CREDENTIAL:who", "TOKEN ID:token_id", "EXPOSED:certainty",
                                           "WHY:why", "SINCE:since", "STATE:state", NULL });
}

void releases_print(struct cli *cli, const json_t *items)
{
    json_t *rows = rows_describe(cli, items), *row;
    size_t i;

    json_array_foreach (rows, i, row) {
        json_object_set_new(row, "blocked", json_string(json_flag_at(row, "blocked") ? "yes" : "no"));
        if (!json_string_at(row, "repository"))
            json_object_set_new(row, "repository", json_string("(deleted)"));
    }
    cli_table(rows, (const char *const[]){ "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                           "TAGS:tags", "BY:who", "EXPOSED:certainty", "TIME:time",
                                           "BLOCKED:blocked", NULL });
}

void changes_print(struct cli *cli, const json_t *items)
{
    cli_table(rows_describe(cli, items),
              (const char *const[]){ "ACTION:action", "RESOURCE:resource", "BY:who", "EXPOSED:certainty",
                                     "TIME:time", NULL });
}

static void section_print(struct cli *cli, const json_t *list, const char *title,
                          void (*print)(struct cli *cli, const json_t *items))
{
    json_t *items = json_in(&cli->arena, json_copy(json_object_get(list, "items")));
    long long total = json_integer_value(json_object_get(list, "total"));
    bool shows_all = cli_option(cli, "details") || cli_option(cli, "page") || cli_option(cli, "size");

    while (!shows_all && json_array_size(items) > ROWS_SHOWN)
        json_array_remove(items, json_array_size(items) - 1);
    printf("\n%s: %lld", title, total);
    if ((long long)json_array_size(items) < total)
        printf(" (%zu shown%s)", json_array_size(items), shows_all ? "" : "; use --details to list all");
    putchar('\n');
    if (json_array_size(items) > 0)
        print(cli, items);
}

void spread_print(struct cli *cli, const json_t *answer)
{
    if (json_integer_value(json_get_nested(answer, "credentials.total")) == 0)
        return;
    section_print(cli, json_object_get(answer, "credentials"), "Exposed credentials", credentials_print);
    section_print(cli, json_object_get(answer, "published"), "Published afterwards", releases_print);
    section_print(cli, json_object_get(answer, "changes"), "Changed afterwards", changes_print);
    puts("If this is malware, `pantera contain` revokes these credentials and blocks these releases.");
}
