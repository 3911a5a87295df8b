/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera block ...`: what the cluster serves to nobody. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"
#include "pantera/format.h"
#include "src/cli/list/list.h"

static void problems_say(struct cli *cli, const json_t *rows)
{
    const json_t *row;
    size_t i;

    json_array_foreach (rows, i, row) {
        char *problem = arena_strdup(&cli->arena, json_get_text(row, "problem"));
        cli_tame(problem);
        if (*problem)
            cli_say("warning: block %lld does not work as written: %s. Remove it and add it again.",
                    (long long)json_integer_value(json_object_get(row, "id")), problem);
    }
}

int cli_block_list(struct cli *cli, int argc, char **argv)
{
    int code;
    size_t i;
    json_t *row;
    static const char *const names[] = { "search", "page", "size", NULL };
    json_t *rows = cli_pages(cli, cli_query(cli, "/blocks", names), &code);
    if (!rows)
        return code;
    problems_say(cli, rows);
    if (!cli->json)
        json_array_foreach (rows, i, row) /* one column for what is blocked */
            for (const char *const *key = (const char *const[]){ "digest", "upstream", NULL }; *key; key++)
                if (json_is_string(json_object_get(row, *key)))
                    json_object_set(row, "package", json_object_get(row, *key));
    return cli_show(cli, rows,
                    (const char *const[]){ "ID:id", "FORMAT:format", "WHAT:package", "VERSIONS:versions",
                                           "UNTIL:expires", "EXEMPT:exempt", "REASON:reason",
                                           "MATCHES:matches", "RELEASED:released", "CAMPAIGNS:campaigns",
                                           NULL });
}

/* Says what the block reaches under other names. */
static void parts_say(struct cli *cli, const json_t *block)
{
    const json_t *binaries = json_object_get(block, "binaries"), *name;
    struct strbuf names = strbuf_in(&cli->arena);
    size_t i;

    json_array_foreach (binaries ? binaries : json_object_get(block, "images"), i, name)
        strbuf_printf(&names, "%s%s", i ? ", " : "", json_string_value(name));
    char *text = arena_strdup(&cli->arena, names.text);
    cli_tame(text);
    if (binaries)
        printf("It also covers everything that was built from the source package of that name%s%s.\n",
               *text ? ", such as " : "", text);
    else if (*text)
        printf("It also covers these images, under any name or tag: %s\n", text);
}

/* Says how the server understood the block. */
static void understood(struct cli *cli, const json_t *block)
{
    const json_t *matches = json_object_get(block, "matches"), *id = json_object_get(block, "id");
    const char *versions = json_get_text(block, "versions");
    bool is_all = strcmp(versions, "*") == 0;

    if (cli->json) {
        cli_print_json(block);
    } else if (matches) {
        char *what = arena_printf(&cli->arena, "%s package %s, %s%s", json_get_text(block, "format"),
                                  json_get_text(block, "package"), is_all ? "all versions" : "versions ",
                                  is_all ? "" : versions);
        cli_tame(what);
        if (id)
            printf("Block %lld: ", (long long)json_integer_value(id));
        printf("%s%s. It matches %lld stored version%s%s.\n", id ? "" : "Would block ", what,
               (long long)json_integer_value(matches), json_integer_value(matches) == 1 ? "" : "s",
               json_object_get(block, "binaries") ? " under that name" : "");
        parts_say(cli, block);
    } else if (!id) {
        puts("The block is valid.");
    } else {
        cli_done(cli, "Created block %lld.", (long long)json_integer_value(id));
    }
}

static const char *blocks_path(const struct cli *cli)
{
    return cli_option(cli, "dry-run") ? "/blocks?dry_run=true" : "/blocks";
}

/* All values of --versions as one range, or NULL. */
static const char *versions_joined(struct cli *cli)
{
    const json_t *ranges = json_in(&cli->arena, cli_option_list(cli, "versions")), *range;
    struct strbuf all = strbuf_in(&cli->arena);
    size_t i;

    json_array_foreach (ranges, i, range)
        strbuf_printf(&all, "%s%s", i ? " || " : "", json_string_value(range));
    return ranges ? all.text : NULL;
}

static json_t *block_body(struct cli *cli, const char *versions)
{
    return json_pack("{s:s*, s:s*, s:s*, s:s*, s:o*}", "campaign", cli_option(cli, "campaign"), "reason",
                     cli_option(cli, "reason"), "versions", versions, "expires", cli_option(cli, "expires"),
                     "exempt", cli_option_list(cli, "exempt"));
}

/* Adds the block to `blocks`, or names the line's mistake. Any other failure gives its exit code. */
static int entry_block(struct package_list *list, const struct list_entry *entry, json_t *blocks)
{
    struct cli *cli = list->cli;

    if (list->has_versions && !entry->has_versions) { /* it may be a heading, or have lost its cell */
        package_list_problem(list, entry->line,
                             "this line has no version, but other lines do; use * to block all versions");
        return CLI_OK;
    }
    const char *fix = list_entry_included_fix(&cli->arena, entry);
    if (fix) {
        package_list_problem(
            list, entry->line,
            arena_printf(&cli->arena,
                         "this would also block the fixed version %s; use a range that excludes it", fix));
        return CLI_OK;
    }
    json_t *body = block_body(cli, entry->versions);
    json_object_set_new(body, "package", json_string(entry->package));
    struct cli_request r = { .method = "POST",
                             .path = blocks_path(cli),
                             .text = json_text(&cli->arena, body) };
    json_t *answer = json_in(&cli->arena, cli_send(cli, &r));
    if (r.status == 400)
        package_list_problem(list, entry->line, json_get_text(answer, "message"));
    else if (cli_exit_code(r.status) == CLI_OK)
        json_array_append(blocks, answer);
    else
        return cli_report(cli, &r, answer);
    return CLI_OK;
}

/* In an incident, one unreadable line must not keep the other packages from being blocked. An ambiguous list
 * blocks nothing, because its readable lines may be wrong too. */
static int list_block(struct cli *cli)
{
    json_t *blocks = json_in(&cli->arena, json_array()), *block;
    struct package_list list;
    size_t i;

    if (!cli_option(cli, "reason")) {
        cli_say("--reason is required; developers will see it when a download is blocked");
        return CLI_USAGE;
    }
    int code = package_list_read(cli, LISTS_ONLY, &list);
    if (code != CLI_OK)
        return code;
    if (list.is_ambiguous) {
        cli_say("nothing was blocked, because the list is ambiguous");
        return CLI_FAILED;
    }
    meta_set_formats(format_rules); /* for list_entry_included_fix */
    bool is_dry_run = cli_option(cli, "dry-run") != NULL;
    for (i = 0; code == CLI_OK && i < list.count; i++)
        code = entry_block(&list, &list.entries[i], blocks);
    if (cli->json) {
        cli_print_json(blocks);
    } else {
        json_array_foreach (blocks, i, block)
            if (is_dry_run || json_integer_value(json_object_get(block, "matches")) ||
                json_object_get(block, "images") || json_array_size(json_object_get(block, "binaries")))
                understood(cli, block);
        printf("Lines %s: %zu. Lines that could not be parsed: %u.\n",
               is_dry_run ? "that would be blocked" : "blocked", json_array_size(blocks), list.problems);
    }
    return code == CLI_OK && list.problems ? CLI_FAILED : code;
}

/* WHAT is FORMAT:PACKAGE, a package URL, sha256:DIGEST or the URL of an upstream. */
int cli_block_add(struct cli *cli, int argc, char **argv)
{
    if (!package_list_options_fit(cli, argc))
        return CLI_USAGE;
    if (!argc)
        return list_block(cli);
    const char *what = argv[0] + strspn(argv[0], " "), *colon = strchr(what, ':');

    if (!colon) {
        cli_say("'%s' must be FORMAT:PACKAGE, FORMAT:PACKAGE@VERSIONS, a package URL, sha256:DIGEST or the "
                "URL of an upstream",
                what);
        return CLI_USAGE;
    }
    bool is_url = url_after_scheme(what) && strncmp(what, "pkg:", 4) != 0;
    json_t *body = block_body(cli, versions_joined(cli));
    json_object_set_new(body,
                        strncmp(what, "sha256:", 7) == 0 ? "digest"
                        : is_url                         ? "upstream"
                                                         : "package",
                        json_string(what));
    if (json_object_get(body, "package") && strncmp(what, "pkg:", 4) != 0) { /* as every release takes it */
        json_object_set_new(body, "format", json_stringn(what, (size_t)(colon - what)));
        json_object_set_new(body, "package", json_string(colon + 1));
    }
    int code;
    json_t *block = json_in(&cli->arena, cli_must(cli, "POST", blocks_path(cli), body, &code));
    if (block)
        understood(cli, block);
    return code;
}

int cli_block_widen(struct cli *cli, int argc, char **argv)
{
    const char *path = arena_printf(&cli->arena, "/blocks/%s", cli_escape(cli, argv[0]));
    int code;

    json_decref(cli_must(cli, "PUT", path, json_pack("{s:b}", "widen", true), &code));
    const json_t *block =
        code == CLI_OK ? json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code)) : NULL;
    if (!block)
        return code;
    if (cli->json || json_object_get(block, "images") || json_object_get(block, "binaries"))
        understood(cli, block);
    else
        puts("Nothing changed, because this block names neither a source package nor a tag whose image at "
             "that time is known.");
    return code;
}

int cli_block_remove(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", arena_printf(&cli->arena, "/blocks/%s", cli_escape(cli, argv[0])), NULL);
}
