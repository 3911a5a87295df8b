/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera affected`: where versions are stored, who has downloaded them, what contains them, and where
 * they run.
 *
 * The response has one list for each of these questions (`lists`), and all lists share the same page number.
 * affected_fetch joins the pages. For a long list, the server can send a *summary* by account, which is then
 * shown instead of the items. answer_print prints the verdict, and then each list as a table. */
#include "src/cli/affected.h"

#include <string.h>

#include "pantera/base/json.h"

enum { LARGEST_PAGE = 5000, UNKNOWN_SHOWN = 10, DETAILS_SHOWN = 20 };

static json_t *items_of(const json_t *answer, const char *list)
{
    return json_object_get(json_object_get(answer, list), "items");
}

static bool is_page_named(const struct cli *cli)
{
    return cli_option(cli, "page") || cli_option(cli, "size");
}

static long long total_of(const json_t *answer, const char *list)
{
    return json_integer_value(json_object_get(json_object_get(answer, list), "total"));
}

/* Returns NULL if the list is short enough to show its details, or if the server has sent no summary. */
static json_t *summary_of(const json_t *answer, const char *list)
{
    return total_of(answer, list) > DETAILS_SHOWN ? json_object_get(json_object_get(answer, list), "summary")
                                                  : NULL;
}

static json_t *rows_of(const json_t *answer, const char *list)
{
    const json_t *summary = summary_of(answer, list);

    return summary ? json_object_get(summary, "items") : items_of(answer, list);
}

static const char *const lists[] = { "stored",      "hosted",    "downloads", "contained", "pulls", "running",
                                     "credentials", "published", "changes",   "unknown",   NULL };

/* Each page repeats the search, and a table shows only the first unknown images. */
static bool needs_next_page(const struct cli *cli, const json_t *answer, const json_t *last_page)
{
    bool lacks_rows = cli->json;

    for (const char *const *list = lists; strcmp(*list, "unknown") != 0; list++) {
        if (summary_of(answer, *list))
            lacks_rows |= json_flag_at(summary_of(last_page, *list), "hasMore");
        else
            lacks_rows |= total_of(answer, *list) > (long long)json_array_size(items_of(answer, *list));
    }
    return lacks_rows && json_flag_at(answer, "hasMore");
}

/* All pages as one answer, or the page that the options name; the arena's. `body` has the questions of a
 * list, or is NULL. NULL: the error was printed. */
static json_t *affected_fetch(struct cli *cli, const char *route, json_t *body, int *ret_exit)
{
    struct arena *a = &cli->arena;
    const char *path = cli_query(cli, route, (const char *const[]){ "versions", "page", "size", NULL });
    const char *method = body ? "POST" : "GET";

    if (!is_page_named(cli))
        path = arena_printf(a, "%s%csize=%d", path, body ? '?' : '&', LARGEST_PAGE);
    if (!is_page_named(cli) && !cli->json && !cli_option(cli, "details"))
        path = arena_printf(a, "%s&summary=true", path);
    json_t *answer = json_in(a, cli_must(cli, method, path, json_incref(body), ret_exit));
    const json_t *next = answer;
    for (int page = 1; !is_page_named(cli) && needs_next_page(cli, answer, next); page++) {
        const char *next_path = arena_printf(a, "%s&page=%d", path, page);
        next = json_in(a, cli_must(cli, method, next_path, json_incref(body), ret_exit));
        if (!next)
            return NULL;
        for (const char *const *list = lists; *list; list++)
            json_array_extend(rows_of(answer, *list), rows_of(next, *list));
        json_object_set_new(answer, "hasMore", json_boolean(json_flag_at(next, "hasMore")));
    }
    return answer;
}

/* Asks about all packages of --from, and prints the lines that the server does not understand. */
static json_t *list_fetch(struct cli *cli, struct package_list *list, int *ret_exit)
{
    json_t *questions = json_array(), *problem;
    for (const struct list_entry *e = list->entries; e < list->entries + list->count; e++)
        json_array_append_new(questions, json_pack("{s:s, s:s*}", "q", e->package, "versions", e->versions));
    json_t *body = json_in(&cli->arena, json_pack("{s:o}", "questions", questions));
    json_t *answer = affected_fetch(cli, "/affected", body, ret_exit);
    size_t i;

    if (list->problems)
        json_array_insert_new(
            json_object_get(answer, "unchecked"), 0,
            json_pack("{s:s, s:o}", "kind", "lines", "message",
                      json_sprintf("entries in the file that could not be used (%u)", list->problems)));
    json_array_foreach (json_object_get(answer, "problems"), i, problem) {
        size_t index = (size_t)json_integer_value(json_object_get(problem, "index"));
        package_list_problem(list, index < list->count ? list->entries[index].line : 0,
                             json_get_text(problem, "message"));
    }
    return answer;
}

json_t *affected_ask(struct cli *cli, const char *word, struct package_list *list, int *ret_exit)
{
    if (!word)
        return list_fetch(cli, list, ret_exit);
    return affected_fetch(cli, arena_printf(&cli->arena, "/affected?q=%s", cli_escape(cli, word)), NULL,
                          ret_exit);
}

static void list_print(const json_t *answer, const char *list, const char *title, const char *const columns[])
{
    long long total = total_of(answer, list);
    long long shown = (long long)json_array_size(rows_of(answer, list));

    printf("\n%s: %lld", title, total);
    if (shown < total && summary_of(answer, list))
        printf(" (summarized by account; use --details to list each one)");
    else if (shown < total)
        printf(" (%lld shown)", shown);
    printf("\n");
    if (shown)
        cli_table(rows_of(answer, list), columns);
}

static void deletions_mark(json_t *row)
{
    if (!json_string_at(row, "repository"))
        json_object_set_new(row, "repository", json_string("(deleted)"));
    if (json_flag_at(row, "deleted"))
        json_object_set_new(row, "version", json_sprintf("%s (deleted)", json_get_text(row, "version")));
}

static void download_describe(struct cli *cli, json_t *download)
{
    const json_t *job = json_object_get(download, "job");
    const char *via = json_string_at(download, "token_label");
    long long downloaders = json_integer_value(json_object_get(download, "downloaders"));

    if (!json_string_at(download, "user"))
        json_object_set_new(download, "user",
                            json_string(json_flag_at(download, "erased") ? "(erased)" : "(anonymous)"));
    deletions_mark(download);
    if (json_is_object(job))
        via =
            arena_printf(&cli->arena, "job %s %s", json_get_text(job, "subject"), json_get_text(job, "run"));
    if (!via)
        via = json_get_text(download, "token_id");
    if (downloaders > 1)
        via = arena_printf(&cli->arena, "%s%s(%lld jobs or clients)", via, *via ? " " : "", downloaders);
    json_object_set_new(download, "via", json_string(via));
}

static void downloads_print(struct cli *cli, const json_t *answer)
{
    const json_t *period = json_get_nested(answer, "downloads.complete"),
                 *gaps = json_object_get(period, "gaps");
    json_t *download;
    size_t i;

    if (!items_of(answer, "downloads")) {
        printf("\nDownloaded: hidden; you need the 'read' permission on api_download_permissions\n");
        return;
    }
    if (!json_is_object(period)) {
        printf("\nDownloaded: unknown; the cluster has not started to record downloads yet\n");
        return;
    }
    json_array_foreach (rows_of(answer, "downloads"), i, download)
        download_describe(cli, download);
    list_print(answer, "downloads", "Downloaded",
               (const char *const[]){ "USER:user", "TOKEN OR JOB:via", "ADDRESS:address",
                                      "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                      "FIRST:first", "LAST:last", "COUNT:count", NULL });
    cli_print_line(
        arena_printf(&cli->arena, "The download history is complete from %s until %s%s",
                     json_get_text(period, "from"), json_get_text(period, "until"),
                     json_array_size(gaps) ? ", but downloads may be missing in these gaps:" : "."));
    if (json_array_size(gaps))
        cli_table(gaps,
                  (const char *const[]){ "NODE:node", "FROM:from", "UNTIL:until", "REASON:reason", NULL });
}

static void verdict_print(struct cli *cli, const json_t *answer)
{
    const char *verdict = json_get_text(answer, "verdict");
    const json_t *gaps = json_object_get(answer, "unchecked"), *gap;
    size_t i;

    if (strcmp(verdict, "affected") == 0)
        puts("Affected.");
    else if (strcmp(verdict, "possibly_affected") == 0)
        puts("Possibly affected.");
    else if (strcmp(verdict, "none_found") == 0)
        puts(json_array_size(gaps) ? "None found, but not everything was checked." : "None found.");
    json_array_foreach (gaps, i, gap)
        cli_print_line(arena_printf(&cli->arena, "Not checked: %s", json_get_text(gap, "message")));
}

static void contained_print(struct cli *cli, const json_t *answer)
{
    json_t *row;
    size_t i;

    json_array_foreach (items_of(answer, "contained"), i, row)
        deletions_mark(row);
    list_print(answer, "contained", "Contained",
               (const char *const[]){ "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                      "TAGS:tags", "RELATION:relation", "DEPENDENCY:dependency",
                                      "VERSIONS:dependency_versions", "PLATFORMS:platforms", NULL });
    json_array_foreach (rows_of(answer, "pulls"), i, row)
        download_describe(cli, row);
    if (json_array_size(items_of(answer, "pulls")))
        list_print(answer, "pulls", "Pulled",
                   (const char *const[]){ "USER:user", "TOKEN OR JOB:via", "ADDRESS:address",
                                          "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                          "TAGS:tags", "PLATFORM:platform", "LAST:last", "COUNT:count",
                                          NULL });
}

static void unknown_print(struct cli *cli, const json_t *answer)
{
    json_t *unknown = items_of(answer, "unknown"), *row;
    size_t i;

    while (json_array_size(unknown) > UNKNOWN_SHOWN && !is_page_named(cli))
        json_array_remove(unknown, json_array_size(unknown) - 1);
    json_array_foreach (unknown, i, row)
        deletions_mark(row);
    list_print(answer, "unknown", "Unknown contents",
               (const char *const[]){ "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                      "TAGS:tags", "WHY:reason", NULL });
}

/* A question about a digest has no packages. */
static void packages_print(struct cli *cli, const json_t *packages)
{
    if (cli_option(cli, "from")) {
        printf("\nPackages checked: %zu\n", json_array_size(packages));
    } else if (json_array_size(packages) > 0) {
        putchar('\n');
        cli_table(packages,
                  (const char *const[]){ "FORMAT:format", "PACKAGE:package", "VERSIONS:versions", NULL });
    }
}

static void answer_print(struct cli *cli, const json_t *answer)
{
    static const char *const columns[] = { "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                           NULL };
    json_t *row;
    size_t i;

    verdict_print(cli, answer);
    packages_print(cli, json_object_get(answer, "packages"));
    if (items_of(answer, "running"))
        list_print(answer, "running", "In use",
                   (const char *const[]){ "CLUSTER:cluster", "NAMESPACE:namespace", "KIND:kind",
                                          "WORKLOAD:workload", "RUNNING:running", "IMAGE:image", NULL });
    json_array_foreach (items_of(answer, "stored"), i, row)
        deletions_mark(row);
    list_print(answer, "stored", "Stored", columns);
    if (json_array_size(items_of(answer, "hosted")))
        list_print(answer, "hosted", "Hosted packages with the same name", columns);
    downloads_print(cli, answer);
    spread_print(cli, answer);
    contained_print(cli, answer);
    if (!cli_option(cli, "from"))
        unknown_print(cli, answer);
}

static bool has_hit(const json_t *answer)
{
    return total_of(answer, "stored") || total_of(answer, "downloads") || total_of(answer, "contained") ||
           total_of(answer, "running") || strcmp(json_get_text(answer, "verdict"), "possibly_affected") == 0;
}

/* The reason why the caller's rights hide even the caller's own packages, or NULL. */
static const char *access_gap(const json_t *answer)
{
    const json_t *gap;
    size_t i;

    json_array_foreach (json_object_get(answer, "unchecked"), i, gap)
        if (strcmp(json_get_text(gap, "kind"), "access") == 0)
            return json_get_text(gap, "message");
    return NULL;
}

int cli_affected(struct cli *cli, int argc, char **argv)
{
    struct package_list list = { 0 };

    if (!package_list_options_fit(cli, argc))
        return CLI_USAGE;
    int code = argc ? CLI_OK : package_list_read(cli, LISTS_AND_LOCK_FILES, &list);
    if (code != CLI_OK)
        return code;
    json_t *answer = affected_ask(cli, argc ? argv[0] : NULL, &list, &code);
    if (!answer)
        return code;
    if (cli->json)
        cli_print_json(answer);
    else
        answer_print(cli, answer);
    if (cli_option(cli, "fail-on-hit") && has_hit(answer))
        return CLI_DIFFERS;
    if (cli_option(cli, "fail-on-hit") && access_gap(answer)) {
        cli_say("--fail-on-hit cannot confirm that nothing is affected. Not checked: %s", access_gap(answer));
        return CLI_FAILED;
    }
    return list.problems ? CLI_FAILED : CLI_OK;
}
