/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera deletion purge` and `pantera repo purge`: remove deleted files for good, and say where their
 * content remains. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/deletions.h"

static long long number_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* --- where the content remains --- */

static const char *images_text(struct arena *a, const json_t *images)
{
    enum { SHOWN_MAX = 10 };
    struct strbuf text = strbuf_in(a);
    size_t count = json_array_size(images);

    if (count == 0)
        return images ? "no image" : "other images";
    for (size_t i = 0; i < count && i < SHOWN_MAX; i++) {
        strbuf_puts(&text, i > 0 ? ", " : "");
        strbuf_puts(&text, json_string_value(json_array_get(images, i)));
    }
    return count > SHOWN_MAX ? arena_printf(a, "%s and %zu more", text.text, count - SHOWN_MAX) : text.text;
}

static const char *place_text(struct cli *cli, const json_t *place)
{
    struct arena *a = &cli->arena;
    const char *kind = json_get_text(place, "kind"), *name = json_get_text(place, "name");
    const char *repository = json_get_text(place, "repository");
    long long deletion = number_at(place, "deletion");

    if (strcmp(kind, "index") == 0)
        return arena_printf(a, "deletion %lld in %s: an earlier index, with descriptions and readmes",
                            deletion, repository);
    if (deletion)
        return arena_printf(a, "deletion %lld in %s: %s", deletion, repository, name);
    if (strcmp(kind, "layer") == 0)
        return arena_printf(a, "%s: %s, a layer of %s", repository, name,
                            images_text(a, json_object_get(place, "images")));
    return arena_printf(a, "%s: %s%s", repository, name, strcmp(kind, "deleted") == 0 ? " (deleted)" : "");
}

static const char *backup_text(struct cli *cli, const json_t *backup)
{
    const char *storage = json_get_text(backup, "storage"), *kind = json_get_text(backup, "kind");

    if (strcmp(kind, "upgrade") == 0)
        return arena_printf(&cli->arena,
                            "the backup from before the upgrade in '%s' (only descriptions and readmes), "
                            "until a week after the upgrade",
                            storage);
    if (strcmp(kind, "continuous") != 0)
        return arena_printf(&cli->arena,
                            "the backups in '%s' that were made since the upload, until they are pruned",
                            storage);
    return arena_printf(&cli->arena, "the continuous backup in '%s'%s, until %s at the latest", storage,
                        json_flag_at(backup, "has_files") ? "" : " (only descriptions and readmes)",
                        json_get_text(backup, "until"));
}

static void place_print(struct cli *cli, const char *text)
{
    cli_print_line(arena_printf(&cli->arena, "  %s", text));
}

static void places_print(struct cli *cli, const json_t *remains)
{
    const json_t *items = json_object_get(remains, "items"), *backups = json_object_get(remains, "backups");
    long long unlisted = number_at(remains, "total") - (long long)json_array_size(items);
    long long unreadable = number_at(remains, "unreadable");
    const json_t *place;
    size_t i;

    if (json_array_size(items) > 0 || json_array_size(backups) > 0 || unreadable > 0)
        cli_print_line("The content remains in:");
    else if (json_flag_at(remains, "complete"))
        cli_print_line("No other file, deletion or backup has this content.");
    json_array_foreach (items, i, place)
        place_print(cli, place_text(cli, place));
    if (unlisted > 0)
        place_print(cli, arena_printf(&cli->arena,
                                      "%lld more; `pantera affected sha256:DIGEST` lists a file's copies",
                                      unlisted));
    if (unreadable > 0)
        place_print(cli, arena_printf(&cli->arena, "%s that you are not allowed to read",
                                      cli_files_text(cli, unreadable)));
    json_array_foreach (backups, i, place)
        place_print(cli, backup_text(cli, place));
    if (!json_flag_at(remains, "complete"))
        cli_print_line("Not everything could be checked, so other copies may remain.");
}

static void no_match_print(struct cli *cli, const json_t *remains)
{
    const json_t *backup;
    size_t i;

    puts("No deleted file matches, so no copies were searched for. A file that is still stored must be "
         "deleted "
         "first.");
    if (json_array_size(json_object_get(remains, "backups")) == 0)
        return;
    puts("A file that has expired, or was never kept, leaves no record, so a restore would bring it back.\n"
         "Keep it out with `pantera block add sha256:DIGEST`. It may remain in:");
    json_array_foreach (json_object_get(remains, "backups"), i, backup)
        place_print(cli, backup_text(cli, backup));
}

/* `remains` is NULL if the server is older than this command. */
static void remains_print(struct cli *cli, const json_t *remains)
{
    if (!remains)
        cli_say("this server cannot tell where the content remains; upgrade it");
    else if (!cli->json && number_at(remains, "checked_files") == 0)
        no_match_print(cli, remains);
    else if (!cli->json)
        places_print(cli, remains);
}

static void erasure_print(const json_t *remains)
{
    long long minutes = (number_at(remains, "erased_within_seconds") + 59) / 60;

    if (minutes > 0)
        printf("Storage and all running nodes erase their copies within %lld %s.\n", minutes,
               minutes == 1 ? "minute" : "minutes");
    else
        puts("Storage keeps its copies until you run `pantera backup allow-deletions`.");
}

/* --- purging --- */

static int purge_run(struct cli *cli, const char *path, const json_t *body, json_t *remains)
{
    long long files = 0, freed_bytes = 0;
    int code;

    for (bool more = true; more;) {
        const json_t *answer = deletion_step_send(cli, path, body, &code);
        if (!answer)
            return code;
        files += number_at(answer, "files");
        freed_bytes += number_at(answer, "freed_bytes");
        more = json_flag_at(answer, "more");
    }
    cli->result = json_in(&cli->arena, json_pack("{s:I, s:I, s:O*}", "files", files, "freed_bytes",
                                                 freed_bytes, "remains", remains));
    if (cli->json)
        return CLI_OK;
    if (freed_bytes == 0)
        printf("%s purged\n", cli_files_text(cli, files));
    else
        printf("%s purged; the garbage collector will free %s\n", cli_files_text(cli, files),
               cli_size_text(&cli->arena, (double)freed_bytes));
    if (number_at(remains, "checked_files") > 0)
        erasure_print(remains);
    return CLI_OK;
}

/* Prints or confirms a purge, and then runs it. `preview` has the numbers. */
static int purge(struct cli *cli, const char *what, json_t *preview, const char *path, const json_t *body)
{
    json_t *remains = json_object_get(preview, "remains");

    if (cli_option(cli, "dry-run")) {
        cli->result = preview;
        if (!cli->json)
            cli_print_line(arena_printf(&cli->arena, "would purge %s", what));
        remains_print(cli, remains);
        return CLI_OK;
    }
    if (!cli_confirm_deletions(cli, arena_printf(&cli->arena, "This purges %s. It cannot be undone.", what)))
        return CLI_FAILED;
    int code = purge_run(cli, path, body, remains);
    if (code == CLI_OK)
        remains_print(cli, remains);
    return code;
}

int cli_deletion_purge(struct cli *cli, int argc, char **argv)
{
    const char *path = cli_path(cli, "deletions", argv[0], "/purge");
    struct cli_request request = { .method = "POST", .path = arena_printf(&cli->arena, "%s/preview", path) };
    json_t *preview = json_in(&cli->arena, cli_send(cli, &request));
    int code = request.status == 404 ? CLI_OK : cli_report(cli, &request, preview); /* see remains_print */

    if (code != CLI_OK)
        return code;
    json_t *deletion =
        json_in(&cli->arena, cli_must(cli, "GET", cli_path(cli, "deletions", argv[0], ""), NULL, &code));
    if (!deletion)
        return code;
    json_object_set(deletion, "remains", json_object_get(preview, "remains"));
    bool is_of_repository = strcmp(json_get_text(deletion, "kind"), "repository") == 0;
    const char *what = arena_printf(
        &cli->arena, is_of_repository ? "%s with the repository '%s'" : "%s of '%s'",
        cli_files_text(cli, number_at(deletion, "kept_files")), json_get_text(deletion, "repository"));
    return purge(cli, what, deletion, path, NULL);
}

int cli_repo_purge(struct cli *cli, int argc, char **argv)
{
    const char *path = cli_path(cli, "repositories", argv[0], "/purge");
    json_t *body =
        json_in(&cli->arena, json_pack("{s:s*, s:b}", "path", argc > 1 ? argv[1] : NULL, "dry_run", true));
    int code;
    json_t *preview = deletion_step_send(cli, path, body, &code);

    if (!preview)
        return code;
    json_object_del(body, "dry_run");
    const char *what = arena_printf(&cli->arena, "%s%s (%s) that %s deleted from '%s'",
                                    json_flag_at(preview, "more") ? "at least " : "",
                                    cli_files_text(cli, number_at(preview, "files")),
                                    cli_size_text(&cli->arena, (double)number_at(preview, "bytes")),
                                    number_at(preview, "files") == 1 ? "was" : "were", argv[0]);
    return purge(cli, what, preview, path, body);
}
