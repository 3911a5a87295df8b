/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera package` and `pantera file`: the content of one repository, which is always the first word. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/cli/bulk_delete.h"
#include "src/cli/release.h"

/* `endpoint` ends where `value` belongs: "/tree?path=". */
static const char *path_of(struct cli *cli, const char *repository, const char *endpoint, const char *value)
{
    return arena_printf(&cli->arena, "%s%s", cli_path(cli, "repositories", repository, endpoint),
                        percent_encode(&cli->arena, value, true));
}

/* Reads a list whose pages continue after a marker, or after the last name. NULL: the error was printed. */
static json_t *list_fetch(struct cli *cli, const char *path, const char *parameter, int *ret_exit)
{
    json_t *rows = json_in(&cli->arena, json_array());
    for (const char *next = path; next;) {
        json_t *page = json_in(&cli->arena, cli_must(cli, "GET", next, NULL, ret_exit));
        if (!page)
            return NULL;
        json_array_extend(rows, json_object_get(page, "items"));
        const json_t *marker = json_object_get(page, "marker"),
                     *last = json_array_get(rows, json_array_size(rows) - 1);
        const char *after = json_string_value(marker ? marker : json_object_get(last, "name"));
        bool more = after && json_is_true(json_object_get(page, "hasMore"));
        next = more ? arena_printf(&cli->arena, "%s&%s=%s", path, parameter, cli_escape(cli, after)) : NULL;
    }
    return json_incref(rows);
}

static json_t *blocked_text(const json_t *blocked)
{
    const char *until = json_get_text(blocked, "until");
    return json_sprintf("%s%s%s", json_get_text(blocked, "reason"), *until ? ", until " : "", until);
}

/* A plain 0 is only for contents that were checked in full. */
static json_t *findings_text(const json_t *version)
{
    const json_t *contents = json_object_get(version, "contents");
    long long count = json_integer_value(json_object_get(version, "finding_count"));

    if (!count && !contents)
        return json_null();
    if (!count && !json_flag_at(contents, "known"))
        return json_string("unknown");
    bool has_gaps = json_array_size(json_object_get(contents, "unchecked")) > 0;
    return json_sprintf("%lld%s", count, has_gaps ? ", incomplete" : "");
}

/* Prints a table of versions or packages, and each of their gaps once. */
static void versions_print(struct cli *cli, const json_t *rows, const char *const columns[])
{
    json_t *gaps = json_in(&cli->arena, json_object()), *row, *gap;
    const char *text;
    size_t i, k;

    json_array_foreach (rows, i, row) {
        json_object_set_new(row, "found", findings_text(row));
        if (json_flag_at(row, "incomplete"))
            json_object_set_new(row, "state", json_string("incomplete"));
        if (json_is_object(json_object_get(row, "blocked")))
            json_object_set_new(row, "blocked", blocked_text(json_object_get(row, "blocked")));
        json_array_foreach (json_get_nested(row, "contents.unchecked"), k, gap)
            json_object_set_new(gaps, json_string_value(gap), json_null());
    }
    cli_table(rows, columns);
    fflush(stdout);
    json_object_foreach (gaps, text, gap) {
        char *line = arena_printf(&cli->arena, "not checked: %s", text);
        cli_tame(line);
        cli_say("%s", line);
    }
}

static void findings_print(struct cli *cli, const json_t *version)
{
    const json_t *contents = json_object_get(version, "contents");
    json_t *findings = json_object_get(version, "findings"), *finding;
    const char *tool = json_get_text(contents, "tool"), *scanned = json_string_at(contents, "scanned");
    size_t i;

    if (*tool)
        cli_print_line(arena_printf(&cli->arena, "Tool: %s", tool));
    if (scanned)
        cli_print_line(arena_printf(&cli->arena, "Scanned: %s", scanned));
    if (json_string_at(version, "pull_refusal"))
        cli_print_line(
            arena_printf(&cli->arena, "Pulls are blocked: %s", json_get_text(version, "pull_refusal")));
    if (!json_array_size(findings))
        return;
    json_array_foreach (findings, i, finding)
        if (!json_string_at(finding, "contained_version"))
            json_object_set(finding, "contained_version", json_object_get(version, "version"));
    putchar('\n');
    cli_table(findings, (const char *const[]){ "FINDING:id", "SEVERITY:severity", "FORMAT:format",
                                               "PACKAGE:package", "VERSION:contained_version", "FIXED:fixed",
                                               "WAIVED:waived", "SUMMARY:summary", NULL });
}

json_t *cli_packages_fetch(struct cli *cli, const char *repository, const char *prefix, int *ret_exit)
{
    const char *path = path_of(cli, repository, "/packages?limit=1000&prefix=", prefix);

    return list_fetch(cli, cli_query(cli, path, (const char *const[]){ "search=q", NULL }), "after",
                      ret_exit);
}

static bool any_has_kind(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (json_object_get(json_array_get(rows, i), "kind"))
            return true;
    return false;
}

int cli_package_list(struct cli *cli, int argc, char **argv)
{
    int code = CLI_OK;
    json_t *rows = json_in(&cli->arena, cli_packages_fetch(cli, argv[0], argc > 1 ? argv[1] : "", &code));

    if (!rows)
        return code;
    if (cli->json) {
        cli_print_json(rows);
        return CLI_OK;
    }
    cli_rows_prefer(rows, "title", "name");
    if (any_has_kind(rows))
        versions_print(cli, rows,
                       (const char *const[]){ "NAME:name", "LATEST:latest", "UPDATED:updated", "KIND:kind",
                                              "SEVERITY:severity", "FIXED:fixed", "FINDINGS:found",
                                              "SIZE:size", NULL });
    else
        versions_print(cli, rows,
                       (const char *const[]){ "NAME:name", "LATEST:latest", "UPDATED:updated",
                                              "SEVERITY:severity", "FIXED:fixed", "FINDINGS:found",
                                              "SIZE:size", "DESCRIPTION:description", NULL });
    return CLI_OK;
}

/* One row for each tag, and one for each image without a tag. */
static void images_print(struct cli *cli, const json_t *versions)
{
    json_t *tagged = json_in(&cli->arena, json_object()), *rows = json_in(&cli->arena, json_array()), *row;
    size_t i;

    json_array_foreach (versions, i, row)
        if (!strchr(json_get_text(row, "version"), ':'))
            json_object_set_new(tagged, json_get_text(row, "digest"), json_null());
    json_array_foreach (versions, i, row) {
        const char *version = json_get_text(row, "version");
        if (json_object_get(tagged, version) && !json_object_get(row, "blocked"))
            continue;
        json_object_set(row, strchr(version, ':') ? "digest" : "tag", json_object_get(row, "version"));
        json_array_append(rows, row);
    }
    versions_print(cli, rows,
                   (const char *const[]){ "TAG:tag", "DIGEST:digest", "KIND:kind", "SIZE:size",
                                          "PUBLISHED:published", "BY:by", "DOWNLOADS:downloads",
                                          "SEVERITY:severity", "FIXED:fixed", "FINDINGS:found",
                                          "BLOCKED:blocked", NULL });
}

/* The server reads the description from a version's file, so it has one only if a version is asked for. */
static void description_print(struct cli *cli, const char *path, const json_t *package)
{
    const json_t *first = json_array_get(json_object_get(package, "versions"), 0);
    const char *latest = json_string_at(package, "latest");
    int status;

    if (!latest)
        latest = json_get_text(first, "version");
    if (!strchr(path, '?') && *latest) {
        path = arena_printf(&cli->arena, "%s?version=%s", path, cli_escape(cli, latest));
        package = json_in(&cli->arena, cli_call(cli, "GET", path, NULL, &status));
        first = json_array_get(json_object_get(package, "versions"), 0);
    }
    if (*json_get_text(first, "summary")) {
        putchar('\n');
        cli_tell(cli, "Description: %s", json_get_text(first, "summary"));
    }
}

int cli_package_show(struct cli *cli, int argc, char **argv)
{
    int code;
    const char *path = path_of(cli, argv[0], "/packages/", argv[1]);

    if (argc > 2)
        path = arena_printf(&cli->arena, "%s?version=%s", path, cli_escape(cli, argv[2]));
    const json_t *package = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));
    const json_t *rows = json_object_get(package, "versions");
    if (!rows)
        return code;
    if (cli->json) {
        cli_print_json(rows);
        return CLI_OK;
    }
    if (any_has_kind(rows))
        images_print(cli, rows);
    else
        versions_print(cli, rows,
                       (const char *const[]){ "VERSION:version", "PUBLISHED:published", "BY:by",
                                              "DOWNLOADS:downloads", "STATE:state", "SEVERITY:severity",
                                              "FIXED:fixed", "FINDINGS:found", "BLOCKED:blocked", NULL });
    description_print(cli, path, package);
    if (argc > 2)
        findings_print(cli, json_array_get(rows, 0));
    return CLI_OK;
}

int cli_package_history(struct cli *cli, int argc, char **argv)
{
    const char *path = path_of(cli, argv[0], "/tag-history?package=", argv[1]);
    int code = CLI_OK;

    if (argc > 2)
        path = arena_printf(&cli->arena, "%s&tag=%s", path, cli_escape(cli, argv[2]));
    json_t *rows = list_fetch(cli, path, "marker", &code);
    if (!rows)
        return code;
    if (!json_array_size(rows) && !cli->json)
        cli_say("no tag history found; check the name. History is recorded only for hosted repositories, and "
                "only since release 0.6.0");
    return cli_show(cli, rows,
                    (const char *const[]){ "TIME:time", "TAG:tag", "ACTION:action", "BY:actor", "FROM:from",
                                           "TO:to", "SOURCE:source", NULL });
}

/* Follows the error that a version is missing. `argv` is REPOSITORY PACKAGE VERSION. */
static void similar_version_tell(struct cli *cli, char **argv)
{
    struct stored_version found;

    (void)release_look_up(cli, argv[0], argv[1], argv[2], true, &found);
    if (!found.version || found.is_named)
        return;
    char *name = arena_printf(&cli->arena, "%s %s", found.package, found.version);
    cli_tame(name);
    cli_say("'%s' has %s, which is a different version and was not changed", argv[0], name);
}

/* Sends a request that changes one version, and prints that version as the repository spells it. Takes
 * `body`. */
static int version_change(struct cli *cli, char **argv, const char *method, const char *path, json_t *body,
                          const char *done)
{
    struct stored_version found;
    int code = release_look_up(cli, argv[0], argv[1], argv[2], true, &found);

    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    if (!found.is_named)
        found = (struct stored_version){ .package = argv[1], .version = argv[2] };
    code = cli_do(cli, method, path, body);
    if (code == CLI_NOT_FOUND)
        similar_version_tell(cli, argv);
    if (code != CLI_OK)
        return code;
    if (!json_is_object(cli->result))
        cli->result = json_in(&cli->arena, json_object());
    json_object_set_new(cli->result, "package", json_string(found.package));
    json_object_set_new(cli->result, "version", json_string(found.version));
    if (!cli->json)
        cli_print_line(
            arena_printf(&cli->arena, "%s %s %s in '%s'.", done, found.package, found.version, argv[0]));
    return CLI_OK;
}

int cli_package_delete(struct cli *cli, int argc, char **argv)
{
    bool is_whole = strcmp(argv[2], "*") == 0;

    if (strchr(argv[2], '*') && (!is_whole || release_is_pattern(argv[1]))) {
        cli_say("name one version, or use '*' for all versions of one package. To delete several versions, "
                "select them in the console, or add a retention rule");
        return CLI_USAGE;
    }
    if (is_whole)
        return package_delete_whole(cli, argv[0], argv[1]);
    if (release_is_pattern(argv[1]) || cli_option(cli, "dry-run"))
        return release_delete(cli, argv);
    const char *package = path_of(cli, argv[0], "/packages/", argv[1]);
    const char *path = arena_printf(&cli->arena, "%s?version=%s", package, cli_escape(cli, argv[2]));
    return version_change(cli, argv, "DELETE", path, NULL, "Deleted");
}

/* The route begins with the format, which the package's description tells. */
static int yank_send(struct cli *cli, char **argv, const char *action, const char *done)
{
    const char *reason = cli_option(cli, "reason");
    /* Quiet, because it does not matter here whether the list of versions is complete. */
    struct cli_request get = { .method = "GET",
                               .path = path_of(cli, argv[0], "/packages/", argv[1]),
                               .quiet = true };
    const json_t *package = json_in(&cli->arena, cli_send(cli, &get));
    int code = cli_report(cli, &get, package);
    if (code != CLI_OK)
        return code;
    const char *type = json_get_text(package, "type");
    const char *path = arena_printf(&cli->arena, "/%.*s/%s/%s/%s/%s", (int)strcspn(type, "-"), type,
                                    cli_escape(cli, argv[0]), cli_escape(cli, json_get_text(package, "name")),
                                    cli_escape(cli, argv[2]), action);
    return version_change(cli, argv, "POST", path, reason ? json_pack("{s:s}", "reason", reason) : NULL,
                          done);
}

int cli_package_yank(struct cli *cli, int argc, char **argv)
{
    return yank_send(cli, argv, "yank", "Yanked");
}

int cli_package_unyank(struct cli *cli, int argc, char **argv)
{
    return yank_send(cli, argv, "unyank", "Unyanked");
}

int cli_file_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "NAME:name", "TYPE:type", "SIZE:size", "MODIFIED:modified", NULL };
    int code = CLI_OK;
    json_t *rows =
        list_fetch(cli, path_of(cli, argv[0], "/tree?path=", argc > 1 ? argv[1] : ""), "marker", &code);

    return rows ? cli_show(cli, rows, columns) : code;
}

int cli_file_delete(struct cli *cli, int argc, char **argv)
{
    if (cli_option(cli, "recursive"))
        return folder_delete(cli, argv[0], argv[1]);
    int status, code = cli_do(cli, "DELETE", path_of(cli, argv[0], "/artifacts", ""),
                              json_pack("{s:s}", "path", argv[1]));
    if (code == CLI_NOT_FOUND) {
        json_t *listing = cli_call(cli, "GET", path_of(cli, argv[0], "/tree?path=", argv[1]), NULL, &status);
        if (json_array_size(json_object_get(listing, "items")) > 0)
            cli_say("'%s' is a folder; to delete it with everything in it, add --recursive", argv[1]);
        json_decref(listing);
    }
    return code;
}

/* Takes `order`. */
static int copy_send(struct cli *cli, const char *repository, json_t *order, bool move)
{
    static const char *const of_path[] = { "FILES:files", "BYTES:bytes", "TRANSFERRED:transferred", NULL };
    static const char *const of_version[] = { "FILES:files",     "BYTES:bytes",     "TRANSFERRED:transferred",
                                              "PACKAGE:package", "VERSION:version", NULL };
    int code = CLI_OK;

    json_object_set_new(order, "move", json_boolean(move));
    json_object_set_new(order, "dry_run", json_boolean(cli_option(cli, "dry-run")));
    json_t *result = cli_must(cli, "POST", path_of(cli, repository, "/copy", ""), order, &code);
    json_object_set_new(result, "dry_run", json_boolean(cli_option(cli, "dry-run")));
    if (code != CLI_OK)
        return code;
    const char *const *columns = json_object_get(result, "version") ? of_version : of_path;
    return cli_show(cli, json_pack("[o]", result), columns);
}

static int version_send(struct cli *cli, char **argv, bool move)
{
    json_t *order = json_pack("{s:s, s:s, s:s, s:s?, s:s?, s:b}", "package", argv[1], "version", argv[2],
                              "to", argv[3], "to_package", cli_option(cli, "to-package"), "to_version",
                              cli_option(cli, "to-version"), "move", move);

    if (order && release_is_pattern(argv[1]))
        return release_promote(cli, argv, json_in(&cli->arena, order));
    int code = copy_send(cli, argv[0], order, move);
    if (code == CLI_NOT_FOUND)
        similar_version_tell(cli, argv);
    return code;
}

static json_t *path_order(int argc, char **argv)
{
    return json_pack("{s:s, s:s, s:s?}", "path", argv[1], "to", argv[2], "to_path",
                     argc > 3 ? argv[3] : NULL);
}

int cli_package_copy(struct cli *cli, int argc, char **argv)
{
    return version_send(cli, argv, false);
}

int cli_package_promote(struct cli *cli, int argc, char **argv)
{
    return version_send(cli, argv, true);
}

int cli_file_copy(struct cli *cli, int argc, char **argv)
{
    return copy_send(cli, argv[0], path_order(argc, argv), false);
}

int cli_file_move(struct cli *cli, int argc, char **argv)
{
    return copy_send(cli, argv[0], path_order(argc, argv), true);
}

static int properties_show(struct cli *cli, const char *path)
{
    int code = CLI_OK;
    json_t *answer = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code)), *values;
    const char *key;

    if (code)
        return code;
    json_t *rows = json_array();
    json_object_foreach (json_object_get(answer, "properties"), key, values)
        json_array_append_new(rows, json_pack("{s:s, s:O}", "key", key, "values", values));
    return cli_show(cli, rows, (const char *const[]){ "KEY:key", "VALUES:values", NULL });
}

int cli_file_properties(struct cli *cli, int argc, char **argv)
{
    const char *path = path_of(cli, argv[0], "/properties?path=", argv[1]);
    json_t *set = json_in(&cli->arena, json_object());

    if (argc == 2 && !cli_option(cli, "remove"))
        return properties_show(cli, path);
    for (int i = 2; i < argc; i++) {
        const char *equals = strchr(argv[i], '=');
        if (!equals) {
            cli_say("'%s' is not in KEY=VALUE format; to remove a key, use --remove KEY", argv[i]);
            return CLI_USAGE;
        }
        const char *key = arena_strndup(&cli->arena, argv[i], (size_t)(equals - argv[i]));
        if (!json_object_get(set, key))
            json_object_set_new(set, key, json_array());
        json_array_append_new(json_object_get(set, key), json_string(equals + 1));
    }
    int code = cli_do(cli, "PATCH", path,
                      json_pack("{s:O, s:o*, s:b}", "set", set, "remove", cli_option_list(cli, "remove"),
                                "recursive", cli_option(cli, "recursive") != NULL));
    if (code == CLI_OK)
        cli_done(cli, "Updated the properties of '%s'.", argv[1]);
    return code;
}

static int file_error(const char *name)
{
    cli_say("%s: %s", name, strerror(errno));
    return CLI_USAGE;
}

/* A regular file gets its name only when it is complete. Devices, pipes and links are written directly. */
int cli_file_download(struct cli *cli, int argc, char **argv)
{
    const char *name = argc > 2 ? argv[2] : basename(argv[1]);
    struct cli_request r = { .method = "GET",
                             .path = path_of(cli, argv[0], "/artifact/download?path=", argv[1]),
                             .to = stdout };
    struct stat st;
    if (strcmp(name, "-") == 0 || strcmp(name, "/dev/stdout") == 0) {
        cli->json = false; /* nothing may follow the file's bytes */
        return cli_transfer(cli, r);
    }
    bool direct = lstat(name, &st) == 0 && !S_ISREG(st.st_mode);
    const char *part = arena_printf(&cli->arena, "%s.%d.part", name, (int)getpid());
    if (!(r.to = direct ? fopen(name, "we") : fopen(part, "wxe")))
        return file_error(name);
    int code = cli_transfer(cli, r);
    if (fclose(r.to) || (!code && !direct && rename(part, name)))
        code = file_error(name);
    if (code && !direct)
        unlink(part);
    if (!code && !direct)
        cli_done(cli, "Saved '%s'.", name);
    cli->result = json_in(&cli->arena, json_pack("{s:s}", "file", name));
    return code;
}
