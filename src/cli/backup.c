/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera backup ...` and `pantera check`: orders for long jobs (jobs.c). */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

int cli_backup_allow_deletions(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", "/restore/hold", NULL);
}

int cli_backup_list(struct cli *cli, int argc, char **argv)
{
    int code;
    const char *path = arena_printf(&cli->arena, "/backups?storage=%s", cli_escape(cli, argv[0]));
    json_t *answer = cli_must(cli, "GET", path, NULL, &code);
    if (!answer)
        return code;
    json_t *backups = json_incref(json_object_get(answer, "items"));
    json_decref(answer);
    return cli_show(cli, backups,
                    (const char *const[]){ "NAME:name", "COMPLETE:complete", "METADATA ONLY:metadata_only",
                                           "VERSION:version", NULL });
}

/* The content of a cluster.key. NULL: the error was printed. */
static const char *key_of(struct cli *cli, const char *path)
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

int cli_backup_restore(struct cli *cli, int argc, char **argv)
{
    const char *file = cli_option(cli, "key-file"), *key = file ? key_of(cli, file) : NULL;
    if (file && !key)
        return CLI_USAGE;
    if (!file && !cli_option(cli, "without-secrets")) {
        cli_say("--key-file: give the file cluster.key of the cluster that was backed up; if it is lost, "
                "use --without-secrets");
        return CLI_USAGE;
    }
    return cli_job_started(cli, "/restore",
                           json_pack("{s:s, s:s*, s:s*, s:b, s:b}", "storage", argv[0], "backup",
                                     argc > 1 ? argv[1] : NULL, "secret_key", key, "keep_storages",
                                     cli_option(cli, "keep-storages") != NULL, "without_secrets",
                                     cli_option(cli, "without-secrets") != NULL));
}

int cli_check(struct cli *cli, int argc, char **argv)
{
    return cli_job_started(cli, "/check",
                           json_pack("{s:b, s:b, s:b, s:s*}", "quick", cli_option(cli, "quick") != NULL,
                                     "repair", cli_option(cli, "repair") != NULL, "delete_surplus",
                                     cli_option(cli, "delete-surplus") != NULL, "backups",
                                     cli_option(cli, "backups")));
}
