/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera advisory ...`, except the import (feed.c). */
#include "pantera/base/json.h"
#include "src/cli/cli.h"

int cli_advisory_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = {
        "ID:id", "SEVERITY:severity", "FORMAT:format", "PACKAGE:package", "FIXED:fixed", "SUMMARY:summary",
        NULL
    };
    const char *path =
        argc ? arena_printf(&cli->arena, "/advisories?package=%s", cli_escape(cli, argv[0])) : "/advisories";
    int code;
    const json_t *answer = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));

    if (!answer)
        return code;
    if (!json_flag_at(answer, "has_data"))
        cli_say("warning: the server has no advisories%s; see `pantera help advisory`",
                argc ? " for this format" : "");
    return cli_show(cli, json_incref(json_object_get(answer, "items")), columns);
}

int cli_advisory_show(struct cli *cli, int argc, char **argv)
{
    static const char *const about[] = { "ID:id", "ALIASES:aliases", "MODIFIED:modified", "SOURCE:source",
                                         NULL };
    static const char *const columns[] = { "FORMAT:format",
                                           "PACKAGE:package",
                                           "SEVERITY:severity",
                                           "SCORE:score",
                                           "FIXED:fixed",
                                           "VERSIONS:versions",
                                           NULL };
    int code;
    json_t *answer =
        json_in(&cli->arena, cli_must(cli, "GET", cli_path(cli, "advisories", argv[0], ""), NULL, &code));
    json_t *findings = json_object_get(answer, "findings"), *first = json_array_get(findings, 0);

    if (!answer)
        return code;
    if (cli->json || !first) {
        cli_print_json(answer);
        return CLI_OK;
    }
    cli_print_line(json_get_text(first, "summary"));
    cli_print_line(json_get_text(first, "link"));
    cli_print_line("");
    cli_table(json_in(&cli->arena, json_pack("[O]", first)), about);
    cli_print_line("");
    cli_table(findings, columns);
    return CLI_OK;
}

int cli_advisory_sources(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "SOURCE:name",          "FOLLOWED:followed",
                                           "RECORDS:records",      "COVERS:covers",
                                           "NEWEST RECORD:newest", "UPDATED:updated",
                                           "PROBLEM:problem",      NULL };

    return cli_get(cli, "/advisory-sources", "items", columns);
}

static json_t *match_relations(const json_t *match)
{
    static const char *const relations[] = { "stored", "downloaded", "contained", "hosted", NULL };
    json_t *list = json_array();

    for (const char *const *relation = relations; *relation; relation++)
        if (json_flag_at(match, *relation))
            json_array_append_new(list, json_string(*relation));
    return list;
}

int cli_advisory_matches(struct cli *cli, int argc, char **argv)
{
    static const char *const names[] = { "page", "size", NULL };
    static const char *const columns[] = { "TIME:time",         "ADVISORY:advisory",     "BLOCK:block",
                                           "SEVERITY:severity", "PACKAGE:package",       "VERSIONS:versions",
                                           "FIXED:fixed",       "REPOSITORY:repository", "IN:name",
                                           "HOW:how",           "ARRIVED:arrived",       NULL };
    int code;
    json_t *rows = cli_pages(cli, cli_query(cli, "/advisory-matches", names), &code), *row;
    size_t i;

    if (!cli->json)
        json_array_foreach (rows, i, row)
            json_object_set_new(row, "how", match_relations(row));
    return rows ? cli_show(cli, rows, columns) : code;
}
