/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera deletion` and `pantera package restore`: list and undo deletions. */
#include "src/cli/deletions.h"

#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/json.h"

enum { RETRIES = 30, RETRY_PAUSE_MS = 1000 };

static const char *path_of(struct cli *cli, const char *id, const char *rest)
{
    return cli_path(cli, "deletions", id, rest);
}

static long long number_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

const char *cli_files_text(struct cli *cli, long long count)
{
    return arena_printf(&cli->arena, "%lld %s", count, count == 1 ? "file" : "files");
}

/* The items of all pages. NULL: the error has been printed. */
static json_t *pages_get(struct cli *cli, const char *path, int *ret_exit)
{
    json_t *items = json_in(&cli->arena, json_array());

    for (const char *next = path; next;) {
        json_t *page = json_in(&cli->arena, cli_must(cli, "GET", next, NULL, ret_exit));
        if (!page)
            return NULL;
        json_array_extend(items, json_object_get(page, "items"));
        const char *marker = json_string_at(page, "marker");
        next = marker
                   ? arena_printf(&cli->arena, "%s%cmarker=%s", path, strchr(path, '?') ? '&' : '?', marker)
                   : NULL;
    }
    return items;
}

json_t *deletion_step_send(struct cli *cli, const char *path, const json_t *body, int *ret_exit)
{
    const char *text = body ? json_text(&cli->arena, json_deep_copy(body)) : NULL;

    for (unsigned tries = 0;; tries++) {
        struct cli_request request = { .method = "POST", .path = path, .text = text };
        json_t *answer = json_in(&cli->arena, cli_send(cli, &request));
        if (request.status != 503 || tries == RETRIES) {
            *ret_exit = cli_report(cli, &request, answer);
            return *ret_exit == CLI_OK ? answer : NULL;
        }
        cli_pause(cli, RETRY_PAUSE_MS);
    }
}

/* --- after a command that deletes or overwrites --- */

static bool is_overwrite(const json_t *deletion)
{
    return strcmp(json_get_text(deletion, "reason"), "overwrite") == 0;
}

static bool can_delete(const struct cli_command *c)
{
    return c->run == cli_package_delete || c->run == cli_file_delete || c->run == cli_repo_delete;
}

static bool can_overwrite(const struct cli_command *c)
{
    return c->run == cli_file_upload || c->run == cli_file_copy || c->run == cli_file_move ||
           c->run == cli_deletion_undo;
}

void deletions_begin(struct cli *cli, const struct cli_command *command)
{
    enum { ID_BYTES = 16 };

    if ((!can_delete(command) && !can_overwrite(command)) || cli_option(cli, "dry-run"))
        return;
    char *id = arena_alloc(&cli->arena, 2 * ID_BYTES + 1);
    random_hex(id, ID_BYTES);
    cli->request_id = id;
}

void deletions_tell(struct cli *cli)
{
    int status;

    if (!cli->request_id)
        return;
    const char *path = arena_printf(&cli->arena, "/deletions?request_id=%s", cli->request_id);
    const json_t *page = json_in(&cli->arena, cli_call(cli, "GET", path, NULL, &status)), *deletion;
    size_t i;

    json_array_foreach (json_object_get(page, "items"), i, deletion)
        if (json_string_at(deletion, "until"))
            cli_say("to undo the %s in '%s', run `pantera deletion undo %lld` before %s",
                    is_overwrite(deletion) ? "overwrite" : "deletion", json_get_text(deletion, "repository"),
                    number_at(deletion, "id"), json_get_text(deletion, "until"));
}

/* --- reading --- */

static const char *what_text(struct cli *cli, const json_t *deletion)
{
    const char *first = json_string_at(deletion, "first");

    if (strcmp(json_get_text(deletion, "kind"), "repository") == 0)
        return "the repository";
    if (!first)
        return "layers";
    return arena_printf(&cli->arena, "%s%s%s", first, number_at(deletion, "files") > 1 ? ", ..." : "",
                        is_overwrite(deletion) ? " (overwritten)" : "");
}

int cli_deletion_list(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = { "ID:id",     "DELETED:deleted", "REPOSITORY:repository",
                                           "WHAT:what", "FILES:files",     "SIZE:bytes",
                                           "BY:by",     "STATE:state",     "UNTIL:until",
                                           NULL };
    const char *path =
        argc ? arena_printf(&cli->arena, "/deletions?repository=%s", cli_escape(cli, argv[0])) : "/deletions";
    int code;
    json_t *rows = pages_get(cli, path, &code), *row;
    size_t i;

    if (!rows)
        return code;
    json_array_foreach (cli->json ? NULL : rows, i, row) {
        json_object_set_new(row, "what", json_string(what_text(cli, row)));
        if (strcmp(json_get_text(row, "reason"), "retention") == 0)
            json_object_set_new(row, "by", json_string("retention"));
    }
    return cli_show(cli, json_incref(rows), columns);
}

int cli_deletion_show(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *deletion = json_in(&cli->arena, cli_must(cli, "GET", path_of(cli, argv[0], ""), NULL, &code));
    json_t *files = deletion ? pages_get(cli, path_of(cli, argv[0], "/files"), &code) : NULL;

    if (!files)
        return code;
    if (cli->json) {
        json_object_set(deletion, "items", files);
        cli_print_json(deletion);
        return CLI_OK;
    }
    const char *until = json_string_at(deletion, "until");
    cli_print_line(arena_printf(&cli->arena, "Deletion:    %lld (%s%s%s)", number_at(deletion, "id"),
                                json_get_text(deletion, "state"), until ? " until " : "",
                                until ? until : ""));
    cli_print_line(arena_printf(&cli->arena, "Repository:  %s", json_get_text(deletion, "repository")));
    cli_print_line(arena_printf(&cli->arena, "Deleted:     %s by %s", json_get_text(deletion, "deleted"),
                                json_get_text(deletion, "by")));
    cli_print_line(arena_printf(&cli->arena, "Reason:      %s", json_get_text(deletion, "reason")));
    cli_print_line(arena_printf(&cli->arena, "Size:        %s, %s",
                                cli_files_text(cli, number_at(deletion, "files")),
                                cli_size_text(&cli->arena, (double)number_at(deletion, "bytes"))));
    if (json_array_size(files) > 0) {
        cli_print_line("");
        cli_table(files, (const char *const[]){ "NAME:name", "PATH:path", "SIZE:size", "STATE:state", NULL });
    }
    return CLI_OK;
}

/* --- undoing --- */

static int outcomes_show(struct cli *cli, json_t *items)
{
    const char *success = cli_option(cli, "dry-run") ? "would be restored" : "restored";
    json_t *item;
    size_t i;

    json_array_foreach (cli->json ? NULL : items, i, item) {
        const char *reason = json_string_at(item, "reason");
        json_object_set_new(item, "result",
                            reason ? json_sprintf("skipped: %s", reason) : json_string(success));
    }
    return cli_show(cli, json_incref(items),
                    (const char *const[]){ "NAME:name", "FILES:files", "RESULT:result", NULL });
}

/* `unlisted` more were skipped than `items` has. False: nothing was skipped. */
static bool skipped_tell(const json_t *items, size_t unlisted)
{
    size_t skipped = 0, i;
    const json_t *item;

    json_array_foreach (items, i, item)
        if (json_flag_at(item, "skipped")) {
            cli_say_tamed("skipped %s: %s", json_get_text(item, "name"), json_get_text(item, "reason"));
            skipped++;
        }
    if (skipped > 0)
        cli_say("%zu restored, %zu skipped", json_array_size(items) - skipped, skipped + unlisted);
    return skipped > 0;
}

/* Appends the outcomes to `items`. */
static int undo_run(struct cli *cli, const char *id, json_t *items)
{
    json_t *body =
        json_in(&cli->arena, json_pack("{s:b, s:s*}", "dry_run", cli_option(cli, "dry-run") != NULL, "name",
                                       cli_option(cli, "name")));
    int code;

    for (bool more = true; more;) {
        const json_t *answer = deletion_step_send(cli, path_of(cli, id, "/undo"), body, &code);
        if (!answer && (code == CLI_UNAVAILABLE || json_object_get(body, "marker")) &&
            !cli_option(cli, "dry-run"))
            cli_say("some versions may be back already; run the command again to restore the rest");
        if (!answer)
            return code;
        json_array_extend(items, json_object_get(answer, "items"));
        json_object_set(body, "marker", json_object_get(answer, "marker"));
        more = json_flag_at(answer, "hasMore");
    }
    return CLI_OK;
}

int cli_deletion_undo(struct cli *cli, int argc, char **argv)
{
    json_t *items = json_in(&cli->arena, json_array());
    int code = undo_run(cli, argv[0], items);

    if (code != CLI_OK)
        return code;
    if (!cli_option(cli, "dry-run") && skipped_tell(items, 0))
        return CLI_FAILED;
    return outcomes_show(cli, items);
}

/* --- restoring from a backup --- */

/* A job makes a deletion of the files. Returns its progress. NULL: the error has been printed. */
static json_t *retrieval_run(struct cli *cli, int argc, char **argv, int *ret_exit)
{
    json_t *order = json_pack("{s:s, s:s, s:s*, s:s*, s:s*, s:s*, s:b}", "repository", argv[0], "name",
                              argv[1], "version", argc > 2 && strcmp(argv[2], "*") != 0 ? argv[2] : NULL,
                              "backup", cli_option(cli, "backup"), "storage", cli_option(cli, "storage"),
                              "from", cli_option(cli, "from"), "dry_run", cli_option(cli, "dry-run") != NULL);
    if (cli_option(cli, "include-purged"))
        json_object_set_new(order, "include_purged", json_true());
    const json_t *started = json_in(&cli->arena, cli_must(cli, "POST", "/backups/retrieve", order, ret_exit));

    if (!started)
        return NULL;
    const char *path = arena_printf(&cli->arena, "/jobs/%lld", number_at(started, "id"));
    *ret_exit = cli_job_await(cli, number_at(started, "id"));
    if (*ret_exit != CLI_OK && *ret_exit != CLI_FAILED)
        return NULL;
    /* A job that has lost some versions fails, but the others are ready. */
    json_t *progress =
        json_object_get(json_in(&cli->arena, cli_must(cli, "GET", path, NULL, ret_exit)), "progress");
    if (json_object_get(progress, "outcomes"))
        return progress;
    *ret_exit = *ret_exit == CLI_OK ? CLI_FAILED : *ret_exit;
    return NULL;
}

int cli_package_restore(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *progress = retrieval_run(cli, argc, argv, &code), *items = json_object_get(progress, "outcomes");

    if (!progress)
        return code;
    long long deletion = number_at(progress, "deletion"), listed = (long long)json_array_size(items);
    long long skipped = number_at(progress, "skipped"), restorable = number_at(progress, "restorable");
    cli_say_tamed("using backup %s: %lld to restore, %lld already in the repository",
                  json_get_text(progress, "backup"), restorable, number_at(progress, "present"));
    if (deletion && (code = undo_run(cli, arena_printf(&cli->arena, "%lld", deletion), items)) != CLI_OK)
        return code;
    if (!cli_option(cli, "dry-run") && skipped_tell(items, (size_t)(skipped - listed)))
        return CLI_FAILED;
    if (cli_option(cli, "dry-run") && listed < skipped + restorable)
        cli_say("showing only %lld of %lld", listed, skipped + restorable);
    if (json_array_size(items) > 0 || cli->json)
        return outcomes_show(cli, items);
    cli_say("nothing is missing. To look in older backups, name a version, or use --backup");
    return CLI_OK;
}
