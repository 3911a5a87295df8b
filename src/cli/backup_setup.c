/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera backup setup`: saves the schedule, and follows its first backup and rehearsal. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

enum { LOOK_EVERY_MS = 250 };

/* The leader starts these jobs by itself, one after the other. */
static const struct step {
    const char *kind, *text;
} steps[] = {
    { "backup", "making the first backup" },
    { "verify", "reading the backup back" },
    { "restore", "rehearsing a restore" },
};

/* The key in a node's data folder is lost together with that node. */
static bool key_is_a_copy(struct cli *cli, const char *file)
{
    const char *slash = strrchr(file, '/');
    int folder_length = slash ? (int)(slash + 1 - file) : 0;

    if (access(arena_printf(&cli->arena, "%.*sreplica.db", folder_length, file), F_OK) != 0)
        return true;
    cli_say("--key-file: this is the node's own key file. Copy it to a safe place, and use that copy");
    return false;
}

/* Waits until the schedule has started a job of this kind after the job *id, and then replaces *id. */
static int next_job_await(struct cli *cli, const char *kind, json_int_t *id)
{
    for (json_int_t after = *id;; cli_pause(cli, LOOK_EVERY_MS)) {
        int code;
        size_t i;
        json_t *jobs = cli_must(cli, "GET", "/jobs", NULL, &code), *job;
        json_array_foreach (json_object_get(jobs, "items"), i, job) {
            json_int_t number = json_integer_value(json_object_get(job, "id"));
            if (number > after && strcmp(json_get_text(job, "kind"), kind) == 0 &&
                json_is_true(json_get_nested(job, "options.scheduled")))
                *id = number;
        }
        json_decref(jobs);
        if (*id != after || (code != CLI_OK && code != CLI_UNAVAILABLE))
            return code;
    }
}

static int verdict_show(struct cli *cli)
{
    int code = cli_do(cli, "GET", "/backups/continuous", NULL);
    json_t *verdict = json_object_get(cli->result, "full_backups");

    cli->result = verdict;
    if (code != CLI_OK)
        return code;
    if (strcmp(json_get_text(verdict, "state"), "good") != 0)
        cli_say_tamed("warning: %s", json_get_text(verdict, "message"));
    else if (!cli->json)
        cli_print_line(json_get_text(verdict, "message"));
    cli_say("backups are scheduled. Keep the cluster key apart from the nodes and the backups");
    return CLI_OK;
}

static int first_round_follow(struct cli *cli, json_int_t id)
{
    int code = cli_job_await(cli, id);

    for (size_t i = 0; code == CLI_OK && i < sizeof steps / sizeof *steps; i++) {
        cli_say("%s", steps[i].text);
        code = next_job_await(cli, steps[i].kind, &id);
        code = code ? code : cli_job_await(cli, id);
    }
    return code ? code : verdict_show(cli);
}

int cli_backup_setup(struct cli *cli, int argc, char **argv)
{
    const char *file = cli_option(cli, "key-file"), *key = NULL;
    json_t *settings = NULL;

    if (file && (!key_is_a_copy(cli, file) || !(key = cli_key_file_read(cli, file))))
        return CLI_USAGE;
    if ((argc > 1 || cli_option(cli, "file")) && !(settings = cli_values_read(cli, argc - 1, argv + 1)))
        return CLI_USAGE;
    json_t *order = json_pack("{s:s, s:O*, s:s*}", "to", argv[0], "settings", settings, "secret_key", key);
    if (!order) {
        cli_say("the URL and the key file must be UTF-8 text");
        return CLI_USAGE;
    }
    if (cli_option(cli, "no-wait"))
        return cli_job_started(cli, "/backups/setup", order);
    int code = cli_do(cli, "POST", "/backups/setup", order);
    return code ? code : first_round_follow(cli, json_integer_value(json_object_get(cli->result, "id")));
}
