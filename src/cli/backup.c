/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera backup ...` and `pantera check`: orders for long jobs (jobs.c). */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "src/cli/cli.h"

/* The value of an option, or 0. -1: it is not a number from 0 to `most`. */
static long long number_of(struct cli *cli, const char *option, long long most)
{
    const char *text = cli_option(cli, option);
    char *end;
    if (!text)
        return 0;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    return errno || *end || end == text || number < 0 || number > most ? -1 : number;
}

int cli_backup_create(struct cli *cli, int argc, char **argv)
{
    long long keep = number_of(cli, "keep", LLONG_MAX);
    long long share = number_of(cli, "verify", 100);
    if (keep < 0 || share < 0) {
        cli_say("%s", keep < 0 ? "--keep: expected a number of backups"
                               : "--verify: expected a percentage from 0 to 100");
        return CLI_USAGE;
    }
    return cli_job_started(cli, "/backups",
                           json_pack("{s:s, s:b, s:I, s:o*}", "storage", argv[0], "metadata_only",
                                     cli_option(cli, "metadata-only") != NULL, "keep", (json_int_t)keep,
                                     "verify", cli_option(cli, "verify") ? json_integer(share) : NULL));
}

int cli_backup_verify(struct cli *cli, int argc, char **argv)
{
    return cli_job_started(cli, "/backups/verify",
                           json_pack("{s:s, s:s*}", "storage", argv[0], "backup", argc > 1 ? argv[1] : NULL));
}

/* Returns a storage whose claim has this state, or NULL. */
static const char *storage_in_state(const json_t *status, const char *state)
{
    const json_t *claim;
    size_t i;

    json_array_foreach (json_object_get(status, "claims"), i, claim)
        if (strcmp(json_get_text(claim, "state"), state) == 0)
            return json_get_text(claim, "storage");
    return NULL;
}

static const char *storage_of_rival(const json_t *status)
{
    const char *disputed = storage_in_state(status, "disputed");

    return disputed ? disputed : storage_in_state(status, "yielded");
}

static void rival_say(const json_t *status)
{
    if (storage_of_rival(status))
        cli_say(
            "a clone or restored copy of this cluster has claimed storage '%s', so this cluster will not "
            "delete anything there. Run `pantera backup take-over` on the cluster that should be the primary",
            storage_of_rival(status));
}

int cli_backup_allow_deletions(struct cli *cli, int argc, char **argv)
{
    int status, code = cli_do(cli, "DELETE", "/restore/hold", NULL);

    if (code == CLI_OK)
        rival_say(json_in(&cli->arena, cli_call(cli, "GET", "/backups/continuous", NULL, &status)));
    return code;
}

int cli_storage_adopt(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", cli_path(cli, "storages", argv[0], "/adopt"), NULL);
}

int cli_storage_allow_deletions(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", cli_path(cli, "storages", argv[0], "/allow-deletions"), NULL);
}

int cli_backup_take_over(struct cli *cli, int argc, char **argv)
{
    enum { ASK_EVERY_MS = 250, WAIT_MAX_MS = 60000 };
    uint64_t until_ms = clock_mono_ms() + WAIT_MAX_MS;
    int code = cli_do(cli, "POST", "/backups/take-over", NULL);

    while (code == CLI_OK) {
        json_t *status = json_in(&cli->arena, cli_must(cli, "GET", "/backups/continuous", NULL, &code));
        const char *pending = storage_in_state(status, "taking_over");
        if (storage_of_rival(status)) {
            cli_say("another cluster is still using storage '%s', so this cluster cannot become the primary. "
                    "Stop the other cluster and any replication from its storage, then try again",
                    storage_of_rival(status));
            return CLI_FAILED;
        }
        if (!pending)
            break;
        if (clock_mono_ms() > until_ms) {
            cli_say("the takeover is incomplete, because storage '%s' is not responding", pending);
            return CLI_FAILED;
        }
        cli_pause(cli, ASK_EVERY_MS);
    }
    if (code == CLI_OK && !cli->json)
        puts("This cluster is now the primary. If it was restored or cloned from another cluster, create a "
             "new backup now: by default, restores skip the backups that this cluster made before the "
             "takeover.");
    return code;
}

/* Finds the storage of the latest backup job, or else that of the continuous backup. */
static int usual_storage_find(struct cli *cli, const char **ret)
{
    const json_t *job;
    size_t i;
    int code = cli_do(cli, "GET", "/jobs", NULL);

    json_array_foreach (json_object_get(cli->result, "items"), i, job)
        if (strcmp(json_get_text(job, "kind"), "backup") == 0) {
            *ret = json_get_text(json_object_get(job, "options"), "storage");
            return CLI_OK;
        }
    if (code == CLI_OK)
        code = cli_do(cli, "GET", "/backups/continuous", NULL);
    *ret = json_get_text(cli->result, "storage");
    return code;
}

int cli_backup_list(struct cli *cli, int argc, char **argv)
{
    const char *storage = argc ? argv[0] : NULL;
    int code = storage ? CLI_OK : usual_storage_find(cli, &storage);
    if (code != CLI_OK)
        return code;
    if (!argc)
        cli_say_tamed("showing only the backups in the storage location '%s'", storage);
    const char *path = arena_printf(&cli->arena, "/backups?storage=%s", cli_escape(cli, storage));
    json_t *answer = cli_must(cli, "GET", path, NULL, &code);
    if (!answer)
        return code;
    json_t *backups = json_incref(json_object_get(answer, "items"));
    json_decref(answer);
    return cli_show(cli, backups,
                    (const char *const[]){ "NAME:name", "COMPLETE:complete", "METADATA ONLY:metadata_only",
                                           "VERSION:version", "ARCHIVED:archived", "OF A COPY:copy", NULL });
}

int cli_backup_status(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *status = json_in(&cli->arena, cli_must(cli, "GET", "/backups/continuous", NULL, &code));
    if (!status)
        return code;
    const char *problem = json_string_at(status, "problem");
    if (cli->json) {
        cli_print_json(status);
        return CLI_OK;
    }
    json_object_set_new(status, "lag",
                        json_sprintf("%.1f s", json_number_value(json_object_get(status, "lag_seconds"))));
    code = cli_show(
        cli, json_pack("[O]", status),
        (const char *const[]){ "STATE:state", "STORAGE:storage", "LAG:lag", "EARLIEST:earliest", NULL });
    cli_print_line(problem);
    cli_print_line(json_string_at(json_object_get(status, "full_backups"), "message"));
    if (strcmp(json_get_text(status, "state"), "foreign_log") == 0) /* Its problem says the same. */
        return code;
    rival_say(status);
    if (json_flag_at(status, "copy"))
        cli_say(CLI_COPY_NOTE);
    return code;
}

const char *cli_key_file_read(struct cli *cli, const char *path)
{
    char text[KIB(16)]; /* the limit of the request */
    FILE *f = fopen(path, "re");
    size_t size = f ? fread(text, 1, sizeof text, f) : 0;
    const char *problem = f && !ferror(f) ? "the file is empty" : strerror(errno);
    if (f)
        fclose(f);
    if (size)
        return arena_strndup(&cli->arena, text, size);
    cli_say("cannot read '%s': %s", path, problem);
    return NULL;
}

/* A cluster whose keys come from a secret can restore without --key-file. */
static int key_check(struct cli *cli)
{
    int code;
    if (cli_option(cli, "key-file") || cli_option(cli, "without-secrets") || cli_option(cli, "dry-run"))
        return CLI_OK;
    json_t *status = json_in(&cli->arena, cli_must(cli, "GET", "/backups/continuous", NULL, &code));
    if (!status || json_flag_at(status, "key_from_file"))
        return code;
    cli_say("--key-file: specify the cluster.key file of the cluster that was backed up; if it is lost, use "
            "--without-secrets");
    return CLI_USAGE;
}

int cli_backup_restore(struct cli *cli, int argc, char **argv)
{
    const char *file = cli_option(cli, "key-file"), *key = file ? cli_key_file_read(cli, file) : NULL;
    int64_t time_ms = 0;
    char time[32];
    if ((file && !key) || !cli_option_time(cli, "time", &time_ms))
        return CLI_USAGE;
    int code = key_check(cli);
    if (code)
        return code;
    json_t *order =
        json_pack("{s:s, s:s*, s:s*, s:b, s:b}", "storage", argv[0], "backup", argc > 1 ? argv[1] : NULL,
                  "secret_key", key, "keep_storages", cli_option(cli, "keep-storages") != NULL,
                  "without_secrets", cli_option(cli, "without-secrets") != NULL);
    if (cli_option(cli, "time"))
        json_object_set_new(order, "time", json_string(clock_rfc3339_ms(time_ms, time)));
    if (cli_option(cli, "include-purged"))
        json_object_set_new(order, "include_purged", json_true());
    if (cli_option(cli, "no-reapply"))
        json_object_set_new(order, "reapply", json_false());
    if (cli_option(cli, "dry-run"))
        json_object_set_new(order, "dry_run", json_true());
    return cli_job_started(cli, "/restore", order);
}

int cli_check(struct cli *cli, int argc, char **argv)
{
    return cli_job_started(cli, "/check",
                           json_pack("{s:b, s:b, s:b, s:s*}", "quick", cli_option(cli, "quick") != NULL,
                                     "repair", cli_option(cli, "repair") != NULL, "delete_surplus",
                                     cli_option(cli, "delete-surplus") != NULL, "backups",
                                     cli_option(cli, "backups")));
}
