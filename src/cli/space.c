/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera storage usage`, and the space that a retention preview would free. */
#include "src/cli/space.h"

#include "pantera/base/json.h"

enum { HOUR_SECONDS = 3600, DAY_SECONDS = 86400 };

static json_int_t number_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static void repositories_print(const json_t *rows)
{
    json_t *row;
    size_t i;

    json_array_foreach (rows, i, row)
        if (number_at(row, "quota") > 0)
            json_object_set_new(
                row, "used", json_sprintf("%lld%%", 100 * number_at(row, "size") / number_at(row, "quota")));
    cli_table(rows, (const char *const[]){ "REPOSITORY:name", "TYPE:type", "SIZE:size",
                                           "DELETED:deleted_size", "QUOTA:quota", "USED:used", NULL });
}

int cli_storage_usage(struct cli *cli, int argc, char **argv)
{
    const char *path = "/dashboard/space";
    int code = CLI_OK;

    if (argc > 0)
        path = arena_printf(&cli->arena, "%s?repository=%s", path, cli_escape(cli, argv[0]));
    path = cli_query(cli, path, (const char *const[]){ "top", NULL });
    const json_t *space = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));
    if (!space)
        return code;
    if (cli->json) {
        cli_print_json(space);
        return CLI_OK;
    }
    repositories_print(json_object_get(space, "repositories"));
    if (json_array_size(json_object_get(space, "packages"))) {
        putchar('\n');
        cli_table(json_object_get(space, "packages"),
                  (const char *const[]){ "PACKAGE:name", "REPOSITORY:repository", "SIZE:size", NULL });
    }
    if (json_array_size(json_object_get(space, "folders"))) {
        putchar('\n');
        cli_table(json_object_get(space, "folders"),
                  (const char *const[]){ "FOLDER:name", "REPOSITORY:repository", "SIZE:size", NULL });
    }
    if (json_flag_at(space, "folders_partial"))
        puts("\nThere are too many files to add up, so folders can be missing or larger than shown.");
    json_int_t deleted_bytes = number_at(space, "deleted_repositories_size");
    if (deleted_bytes > 0)
        printf("\nDeleted repositories still take up %s; see `pantera deletion list`.\n",
               cli_size_text(&cli->arena, (double)deleted_bytes));
    return CLI_OK;
}

/* --- retention previews --- */

void cli_freed_add(json_t *total, const json_t *page)
{
    if (!total || !json_object_get(page, "freed_bytes"))
        return;
    json_object_set_new(total, "freed_bytes",
                        json_integer(number_at(total, "freed_bytes") + number_at(page, "freed_bytes")));
    json_object_set(total, "freed_after_seconds", json_object_get(page, "freed_after_seconds"));
}

/* Rounds up to whole hours. */
static const char *period_text(struct arena *a, json_int_t seconds)
{
    bool is_days = seconds % DAY_SECONDS == 0;
    json_int_t count = is_days ? seconds / DAY_SECONDS : (seconds + HOUR_SECONDS - 1) / HOUR_SECONDS;

    return arena_printf(a, "%lld %s%s", count, is_days ? "day" : "hour", count == 1 ? "" : "s");
}

void cli_freed_say(struct cli *cli, const char *repository, const json_t *total)
{
    json_int_t bytes = number_at(total, "freed_bytes"), seconds = number_at(total, "freed_after_seconds");
    const char *size = cli_size_text(&cli->arena, (double)bytes);

    fflush(stdout);
    if (bytes == 0)
        cli_say("a run would free no storage, because the content is still in use");
    else if (seconds == 0)
        cli_say("a run would free %s of storage", size);
    else
        cli_say("a run would free %s of storage after %s, when it can no longer be undone. "
                "To free it sooner, follow the run with `pantera repo purge %s`",
                size, period_text(&cli->arena, seconds), repository);
}
