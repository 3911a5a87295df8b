/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera session` and `pantera mfa`: the user's own account. */
#include "pantera/base/json.h"
#include "src/cli/cli.h"

int cli_session_list(struct cli *cli, int argc, char **argv)
{
    return cli_get(
        cli, "/auth/sessions", "sessions",
        (const char *const[]){ "ID:id", "SINCE:created_at", "UNTIL:expires_at", "CLIENT:label", NULL });
}

int cli_session_end(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "auth/sessions", argv[0], ""), NULL);
}

/* --- the second factor --- */

/* The password once more, and --mfa-code. NULL: the error was printed. */
static json_t *proofs_ask(struct cli *cli)
{
    const char *password = cli->pass ? cli->pass : cli_password(cli, "Your password", NULL, false);
    return password ? json_pack("{s:s, s:s*}", "password", password, "mfa_code", cli_option(cli, "mfa-code"))
                    : NULL;
}

/* Sends a change, prints new backup codes, and keeps the new session if the change has ended the old one. */
static int change(struct cli *cli, const char *path, json_t *body)
{
    int code = CLI_USAGE;
    json_t *answer = body ? json_in(&cli->arena, cli_must(cli, "POST", path, body, &code)) : NULL, *item;
    const json_t *backup_codes = json_object_get(answer, "backup_codes");
    size_t i;
    if (backup_codes)
        fputs("Keep these backup codes in a safe place. Each works once:\n", stderr);
    if (!cli->json)
        json_array_foreach (backup_codes, i, item)
            cli_print_line(json_string_value(item));
    else if (backup_codes) /* now, because they must not be lost if the session cannot be stored */
        cli_print_json(json_in(&cli->arena, json_pack("{s:O}", "backup_codes", backup_codes)));
    return cli->token_stored && json_object_get(answer, "token") ? cli_session_keep(cli, answer) : code;
}

int cli_mfa_status(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, "/auth/mfa", NULL, NULL);
}

int cli_mfa_enable(struct cli *cli, int argc, char **argv)
{
    int code = CLI_USAGE;
    json_t *proofs = proofs_ask(cli);
    json_t *made =
        proofs ? json_in(&cli->arena, cli_must(cli, "POST", "/auth/mfa/enrol", proofs, &code)) : NULL;
    if (!made)
        return code;
    fputs("Add this secret to your authenticator app:\n", stderr);
    char *secret = arena_strdup(&cli->arena, json_get_text(made, "secret"));
    cli_tame(secret);
    fprintf(cli->json ? stderr : stdout, "%s\n", secret);
    fflush(stdout);
    const char *first = cli_password(cli, "Code from the app", NULL, false);
    return change(cli, "/auth/mfa/confirm", first ? json_pack("{s:s}", "mfa_code", first) : NULL);
}

int cli_mfa_codes(struct cli *cli, int argc, char **argv)
{
    return change(cli, "/auth/mfa/backup-codes", proofs_ask(cli));
}

int cli_mfa_disable(struct cli *cli, int argc, char **argv)
{
    return change(cli, "/auth/mfa/disable", proofs_ask(cli));
}

int cli_mfa_reset(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "users", argv[0], "/mfa"), NULL);
}
