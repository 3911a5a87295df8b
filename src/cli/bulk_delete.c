/* SPDX-License-Identifier: Apache-2.0 */
/* Commands that delete many files of one repository: a folder, a whole package, or a proxy's cache. */
#include "src/cli/bulk_delete.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

int folder_delete(struct cli *cli, const char *repository, const char *folder)
{
    const char *warning =
        arena_printf(&cli->arena, "This deletes '%s' from '%s', with everything in it.", folder, repository);

    if (!cli_confirm_deletions(cli, warning))
        return CLI_FAILED;
    return cli_do(cli, "DELETE", cli_path(cli, "repositories", repository, "/packages"),
                  json_pack("{s:s}", "path", folder));
}

int cli_repo_clear_cache(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    const char *query =
        argc > 1 ? arena_printf(a, "/cache?tree=true&path=%s", cli_escape(cli, argv[1])) : "/cache";
    const char *warning = arena_printf(a,
                                       "This deletes everything that '%s' has cached, including files that "
                                       "its upstream no longer has.",
                                       argv[0]);

    if (argc == 1 && !cli_confirm_deletions(cli, warning))
        return CLI_FAILED;
    return cli_do(cli, "DELETE", cli_path(cli, "repositories", argv[0], query), NULL);
}

/* --- a whole package --- */

/* Tries to delete each of `versions`, and appends those that it has deleted. A version can vanish with
 * another one, or have to wait for it, as the platforms of an image do for its index. */
static int versions_delete(struct cli *cli, const char *package_path, const json_t *versions, json_t *deleted)
{
    struct arena *a = &cli->arena;
    size_t deleted_before = json_array_size(deleted), i;
    struct cli_request request = { 0 };
    const json_t *row, *answer = NULL;

    json_array_foreach (versions, i, row) {
        /* An image's tags go with its digest. */
        const char *version = json_get_text(row, json_string_at(row, "digest") ? "digest" : "version");
        request = (struct cli_request){ .method = "DELETE",
                                        .path = arena_printf(a, "%s?version=%s", package_path,
                                                             cli_escape(cli, version)) };
        answer = json_in(a, cli_send(cli, &request));
        if (cli_exit_code(request.status) == CLI_OK)
            json_array_append_new(deleted, json_pack("{s:s}", "version", version));
        else if (request.status != 404 && request.status != 409)
            return cli_report(cli, &request, answer);
    }
    return json_array_size(deleted) > deleted_before ? CLI_OK : cli_report(cli, &request, answer);
}

int package_delete_whole(struct cli *cli, const char *repository, const char *package)
{
    struct arena *a = &cli->arena;
    const char *path = cli_path(cli, "repositories", repository,
                                arena_printf(a, "/packages/%s", percent_encode(a, package, true)));
    struct cli_request get = { .method = "GET", .path = path, .quiet = true, .precedes_change = true };
    const json_t *page = json_in(a, cli_send(cli, &get));
    json_t *versions = json_object_get(page, "versions"), *deleted = json_in(a, json_array());
    const char *const columns[] = { "VERSION:version", NULL };
    int code = cli_report(cli, &get, page);

    if (code != CLI_OK)
        return code;
    if (cli_option(cli, "dry-run")) {
        cli_warn(cli, get.warnings);
        return cli_show(cli, json_incref(versions), columns);
    }
    if (!cli_confirm_deletions(
            cli, arena_printf(a, "This deletes all versions of %s from '%s'.", package, repository)))
        return CLI_FAILED;
    const char *name = json_get_text(page, "name");
    /* The package's page lists only the newest versions. */
    while (code == CLI_OK && json_array_size(versions) > 0) {
        code = versions_delete(cli, path, versions, deleted);
        page = json_in(a, cli_send(cli, &get));
        versions = json_object_get(page, "versions");
        if (code == CLI_OK && get.status != 404)
            code = cli_report(cli, &get, page);
        if (strcmp(json_get_text(page, "name"), name) != 0) /* It is gone, and a namesake has its page now. */
            break;
    }
    if (code != CLI_OK && json_array_size(deleted) > 0)
        cli_say("deleted %zu of the versions. Fix the problem, then run the command again",
                json_array_size(deleted));
    return code == CLI_OK ? cli_show(cli, json_incref(deleted), columns) : code;
}
