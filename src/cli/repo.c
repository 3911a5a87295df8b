/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera repo ...` and `pantera search`. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/cli.h"
#include "src/cli/space.h"

static const char *path_of(struct cli *cli, const char *name)
{
    return arena_printf(&cli->arena, "/repositories/%s", cli_escape(cli, name));
}

/* The list of repositories lacks their addresses. Servers that have none here give an empty column. */
static void urls_add(struct cli *cli, json_t *rows)
{
    json_t *urls = json_in(&cli->arena, json_object()), *row;
    const char *after = "";
    int status;
    size_t i;

    for (bool more = json_array_size(rows) > 0; more;) {
        const char *path =
            arena_printf(&cli->arena, "/dashboard/repositories?after=%s", cli_escape(cli, after));
        const json_t *page = json_in(&cli->arena, cli_call(cli, "GET", path, NULL, &status));
        json_array_foreach (json_object_get(page, "items"), i, row) {
            after = json_get_text(row, "name");
            json_object_set(urls, after, json_object_get(row, "url"));
        }
        more = json_is_true(json_object_get(page, "hasMore"));
    }
    json_array_foreach (rows, i, row)
        json_object_set(row, "url", json_object_get(urls, json_get_text(row, "name")));
}

int cli_repo_list(struct cli *cli, int argc, char **argv)
{
    int code;
    static const char *const names[] = { "search=q", "type", "page", "size", NULL };
    json_t *rows = cli_pages(cli, cli_query(cli, "/repositories", names), &code);
    if (!rows)
        return code;
    if (!cli->json)
        urls_add(cli, rows);
    return cli_show(cli, rows, (const char *const[]){ "NAME:name", "TYPE:type", "URL:url", NULL });
}

int cli_repo_get(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, path_of(cli, argv[0]), NULL, NULL);
}

int cli_repo_types(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "KEY:name", "TYPE:type", "DEFAULT:default", "MEANING:help", NULL };
    return argc ? cli_get(cli, cli_path(cli, "repository-types", argv[0], ""), "fields", columns)
                : cli_get(cli, "/repository-types", "types", NULL);
}

static int delete_dry_run(struct cli *cli, const char *name)
{
    int code = cli_do(cli, "DELETE", cli_path(cli, "repositories", name, "?dry_run=true"), NULL);

    if (code == CLI_OK && !cli->json)
        printf("would delete the repository '%s' and all its files\n", name);
    return code;
}

int cli_repo_delete(struct cli *cli, int argc, char **argv)
{
    if (cli_option(cli, "dry-run"))
        return delete_dry_run(cli, argv[0]);
    const char *warning = arena_printf(
        &cli->arena, "This deletes the repository '%s' at %s, with all its files.", argv[0], cli->url);
    return cli_confirm(cli, warning, argv[0]) ? cli_do(cli, "DELETE", path_of(cli, argv[0]), NULL)
                                              : CLI_FAILED;
}

int cli_repo_offline(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "PATCH", path_of(cli, argv[0]), json_pack("{s:{s:b}}", "repo", "offline", true));
}

int cli_repo_online(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "PATCH", path_of(cli, argv[0]), json_pack("{s:{s:n}}", "repo", "offline"));
}

/* A search finds an image's manifest, and only the package's page knows the size with layers. People know an
 * image by its name and tag, not by the manifest's path. */
static void images_describe(struct cli *cli, const json_t *hits)
{
    struct arena *a = &cli->arena;
    int status = 200;

    for (size_t i = 0; status != 0 && i < json_array_size(hits); i++) {
        json_t *hit = json_array_get(hits, i);
        const char *name = json_get_text(hit, "artifact_name"), *version = json_get_text(hit, "version");
        const char *file = json_get_text(hit, "artifact_path");
        bool is_image = strstr(file, "/_tags/") || strstr(file, "/_manifests/");
        if (!is_image || !*name || !*version)
            continue;
        const char *path =
            arena_printf(a, "%s/packages/%s?version=%s", path_of(cli, json_get_text(hit, "repo_name")),
                         percent_encode(a, name, true), cli_escape(cli, version));
        json_t *page = cli_call(cli, "GET", path, NULL, &status);
        json_t *size = json_object_get(json_array_get(json_object_get(page, "versions"), 0), "size");
        if (size)
            json_object_set(hit, "size", size);
        if (cli_at_terminal(cli))
            json_object_set_new(hit, "artifact_path",
                                json_sprintf("%s%c%s", name, strchr(version, ':') ? '@' : ':', version));
        json_decref(page);
    }
}

int cli_search(struct cli *cli, int argc, char **argv)
{
    int code;
    struct strbuf q = strbuf_in(&cli->arena);
    static const char *const names[] = { "repo", "page", "size", NULL };
    for (int i = 0; i < argc; i++)
        strbuf_printf(&q, "%s%s", i ? " " : "", argv[i]);
    const char *path = arena_printf(&cli->arena, "/search?q=%s", cli_escape(cli, q.text));
    path = cli_query(cli, path, names);
    /* Only one page: nobody reads thousands of lines, and programs can use --page. */
    json_t *found = cli_must(cli, "GET", path, NULL, &code);
    if (!found)
        return code;
    if (cli->json) {
        cli_print_json(found);
    } else {
        json_t *items = json_object_get(found, "items");
        images_describe(cli, items);
        cli_table(items,
                  (const char *const[]){ "REPOSITORY:repo_name", "TYPE:repo_type", "PATH:artifact_path",
                                         "VERSION:version", "SIZE:size", "DESCRIPTION:description", NULL });
        cli_page_say(found);
    }
    json_decref(found);
    return CLI_OK;
}

/* Without a name: all repositories. */
static const char *read_only_path(struct cli *cli, int argc, char **argv)
{
    return argc ? arena_printf(&cli->arena, "%s/read-only", path_of(cli, argv[0])) : "/read-only";
}

int cli_read_only_list(struct cli *cli, int argc, char **argv)
{
    int code;
    size_t i;
    json_t *answer = cli_must(cli, "GET", "/read-only", NULL, &code), *row;
    if (!answer)
        return code;
    json_t *rows = json_incref(json_object_get(answer, "items"));
    json_decref(answer);
    if (!cli->json)
        json_array_foreach (rows, i, row)
            if (json_is_null(json_object_get(row, "repository")))
                json_object_set_new(row, "repository", json_string("(all)"));
    return cli_show(
        cli, rows,
        (const char *const[]){ "REPOSITORY:repository", "SINCE:since", "BY:by", "REASON:reason", NULL });
}

int cli_read_only_on(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "PUT", read_only_path(cli, argc, argv),
                  json_pack("{s:s*}", "reason", cli_option(cli, "reason")));
}

int cli_read_only_off(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", read_only_path(cli, argc, argv), NULL);
}

/* The items of all pages of a list whose answers have a marker. `rest`, unless it is NULL, collects their
 * members "kept" and "next_run", and what they free. */
static json_t *marked_pages(struct cli *cli, const char *path, json_t *rest, int *ret_code)
{
    json_t *all = json_array(), *answer;
    const char *from = path, *mark = strchr(path, '?') ? "&" : "?";
    for (bool more = true; more;) {
        if (!(answer = cli_must(cli, "GET", from, NULL, ret_code))) {
            json_decref(all);
            return NULL;
        }
        json_array_extend(all, json_object_get(answer, "items"));
        json_array_extend(json_object_get(rest, "kept"), json_object_get(answer, "kept"));
        json_object_set(rest, "next_run", json_object_get(answer, "next_run"));
        cli_freed_add(rest, answer);
        const char *marker = json_string_value(json_object_get(answer, "marker"));
        more = marker && json_is_true(json_object_get(answer, "hasMore"));
        if (more)
            from = arena_printf(&cli->arena, "%s%smarker=%s", path, mark, cli_escape(cli, marker));
        json_decref(answer);
    }
    return all;
}

static void file_rows_add(json_t *rows, const json_t *version, const json_t *paths)
{
    for (size_t i = 0; i < json_array_size(paths); i++)
        json_array_append_new(
            rows, json_pack("{s:s, s:s, s:O}", "package",
                            json_get_text(version, json_object_get(version, "title") ? "title" : "package"),
                            "version", json_get_text(version, "version"), "path", json_array_get(paths, i)));
}

/* Shows one row for each file of the versions in a preview. Takes `versions`. */
static int retention_files_show(struct cli *cli, json_t *versions)
{
    json_t *rows = json_array(), *version;
    size_t i;

    json_array_foreach (versions, i, version) {
        if (!json_object_get(version, "paths"))
            json_object_set_new(version, "paths", json_pack("[s]", json_get_text(version, "path")));
        file_rows_add(rows, version, json_object_get(version, "paths"));
        file_rows_add(rows, version, json_object_get(version, "parts"));
    }
    json_decref(versions);
    return cli_show(cli, rows,
                    (const char *const[]){ "PACKAGE:package", "VERSION:version", "PATH:path", NULL });
}

int cli_retention_show(struct cli *cli, int argc, char **argv)
{
    /* Scripts read these by position, and the reason is the rest of the line. */
    static const char *const for_scripts[] = { "PACKAGE:package", "VERSION:version",
                                               "PATH:path",       "SIZE:size",
                                               "CHANGED:changed", "DOWNLOADED:downloaded",
                                               "REASON:reason",   NULL };
    static const char *const for_people[] = {
        "PACKAGE:package",       "VERSION:version",     "PATH:path",   "SIZE:size",     "CHANGED:changed",
        "DOWNLOADED:downloaded", "PUBLISHED:published", "FILES:files", "REASON:reason", NULL
    };
    const char *const *columns = cli_at_terminal(cli) ? for_people : for_scripts;
    bool only_kept = cli_option(cli, "kept") != NULL;
    const char *rules = cli_option(cli, "rules");
    const char *path = arena_printf(&cli->arena, "%s/retention?kept=%s", path_of(cli, argv[0]),
                                    only_kept ? "all" : "spared");
    int code;

    if (only_kept && cli_option(cli, "files")) {
        cli_say("--files lists what would be deleted, so it cannot be combined with --kept");
        return CLI_USAGE;
    }
    if (rules)
        path = arena_printf(&cli->arena, "%s&rules=%s", path, cli_escape(cli, rules));
    json_t *kept = json_array(), *rest = json_in(&cli->arena, json_pack("{s:o}", "kept", kept));
    json_t *going = marked_pages(cli, path, rest, &code);

    if (going && cli_option(cli, "files"))
        return retention_files_show(cli, going);
    if (!cli->json) { /* an image's digest says more than the path of its tag */
        cli_rows_prefer(going, "digest", "path");
        cli_rows_prefer(kept, "digest", "path");
        cli_rows_prefer(going, "title", "package");
        cli_rows_prefer(kept, "title", "package");
    }
    if (going)
        code = cli_show(cli, json_incref(only_kept ? kept : going), columns);
    if (going && !only_kept && !cli->json && json_array_size(kept)) {
        printf("\nThese are kept even though a rule matches them:\n");
        cli_table(kept, columns);
    }
    if (json_array_size(going) && !only_kept)
        cli_freed_say(cli, argv[0], rest);
    if (going && !rules && !cli->json && json_object_get(rest, "next_run"))
        printf("\nNext run: %s\n",
               *json_get_text(rest, "next_run") ? json_get_text(rest, "next_run") : "none");
    json_decref(going);
    return code;
}

int cli_retention_run(struct cli *cli, int argc, char **argv)
{
    const char *scope = argc ? arena_printf(&cli->arena, "the repository '%s'", argv[0])
                             : "every repository that has retention rules";
    const char *notice = arena_printf(&cli->arena,
                                      "This deletes old versions from %s.\n"
                                      "To see which ones, run `pantera retention show %s`.",
                                      scope, argc ? argv[0] : "REPOSITORY");

    if (!cli_confirm_deletions(cli, notice))
        return CLI_FAILED;
    return cli_job_started(cli, arena_printf(&cli->arena, "%s/retention", argc ? path_of(cli, argv[0]) : ""),
                           NULL);
}

int cli_repo_deleted(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *rows = marked_pages(cli,
                                arena_printf(&cli->arena, "%s/deleted?path=%s", path_of(cli, argv[0]),
                                             argc > 1 ? cli_escape(cli, argv[1]) : ""),
                                NULL, &code);
    if (!cli->json)
        cli_rows_prefer(rows, "name", "path");
    return rows ? cli_show(cli, rows,
                           (const char *const[]){ "PATH:path", "SIZE:size", "DELETED:deleted", "UNTIL:until",
                                                  "ID:id", NULL })
                : code;
}

int cli_repo_list_purged(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "NAME:name", "PATH:path", "SHA-256:sha256", "PURGED:purged",
                                           NULL };
    const char *path = arena_printf(&cli->arena, "%s/purged?path=%s", path_of(cli, argv[0]),
                                    argc > 1 ? cli_escape(cli, argv[1]) : "");
    int code;
    json_t *rows = marked_pages(cli, path, NULL, &code);

    return rows ? cli_show(cli, rows, columns) : code;
}

/* Repeats a request until it has handled all files, and prints "N files DONE". Takes `body`. */
static int files_request(struct cli *cli, const char *repo, const char *action, json_t *body,
                         const char *done)
{
    const char *path = arena_printf(&cli->arena, "%s/%s", path_of(cli, repo), action);
    long long files = 0;

    json_in(&cli->arena, body);
    for (bool more = true; more;) {
        int code;
        json_t *answer = cli_must(cli, "POST", path, json_incref(body), &code);
        if (!answer && code == CLI_NOT_FOUND && files) /* the last request had handled everything */
            break;
        if (!answer)
            return code;
        files += json_integer_value(json_object_get(answer, "files"));
        more = json_is_true(json_object_get(answer, "more"));
        json_decref(answer);
    }
    cli->result = json_in(&cli->arena, json_pack("{s:I}", "files", files));
    if (!cli->json)
        printf("%lld file%s %s\n", files, files == 1 ? "" : "s", done);
    return CLI_OK;
}

int cli_repo_restore(struct cli *cli, int argc, char **argv)
{
    const char *id = cli_option(cli, "id");
    char *end = NULL;
    json_int_t number = id ? strtoll(id, &end, 10) : 0;

    if (id && (number <= 0 || *end)) {
        cli_say("--id must be a number from the ID column of 'pantera repo deleted'");
        return CLI_USAGE;
    }
    json_t *body = json_pack("{s:s, s:o*}", "path", argv[1], "id", id ? json_integer(number) : NULL);
    return files_request(cli, argv[0], "restore", body, "restored");
}

int cli_package_free(struct cli *cli, int argc, char **argv)
{
    return files_request(cli, argv[0], "free",
                         json_pack("{s:s, s:s}", "package", argv[1], "version", argv[2]),
                         arena_printf(&cli->arena, "freed for %s %s", argv[1], argv[2]));
}

int cli_repo_free(struct cli *cli, int argc, char **argv)
{
    int code;

    json_decref(cli_must(cli, "POST", arena_printf(&cli->arena, "%s/free", path_of(cli, argv[0])),
                         json_pack("{s:s}", "member", argv[1]), &code));
    if (code != CLI_OK)
        return code;
    cli->result = json_in(&cli->arena, json_pack("{s:s}", "member", argv[1]));
    if (!cli->json)
        printf("the proxies of '%s' may now supply the names of '%s'\n", argv[0], argv[1]);
    return CLI_OK;
}

int cli_file_free(struct cli *cli, int argc, char **argv)
{
    return files_request(cli, argv[0], "free", json_pack("{s:s}", "path", argv[1]), "freed");
}

int cli_repo_relocate(struct cli *cli, int argc, char **argv)
{
    return cli_job_started(cli, arena_printf(&cli->arena, "%s/relocate", path_of(cli, argv[0])),
                           json_pack("{s:s}", "storage", argv[1]));
}
