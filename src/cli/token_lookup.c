/* SPDX-License-Identifier: Apache-2.0 */
/* The `pantera token` commands for a token that has leaked, or that no longer works. */
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/cli.h"

enum { SECRET_DIGITS = 64 }; /* at the end of a token that is not signed */

/* A signed token contains its id. The id of any other token is its SHA-256. NULL: this is not a token. */
static const char *token_id_of(struct arena *a, const char *token)
{
    const char *claims = strchr(token, '.');
    size_t length = strlen(token);

    if (claims) {
        size_t size;
        const char *text = base64_decode(a, claims + 1, strcspn(claims + 1, "."), &size);
        return text ? json_string_at(json_in(a, json_loadb(text, size, 0, NULL)), "jti") : NULL;
    }
    if (length < SECRET_DIGITS || strspn(token + length - SECRET_DIGITS, "0123456789abcdef") != SECRET_DIGITS)
        return NULL;
    unsigned char digest[32];
    char *id = arena_alloc(a, 2 * sizeof digest + 1);
    sha256(token, length, digest);
    hex_encode(digest, sizeof digest, id);
    return id;
}

int cli_token_id(struct cli *cli, int argc, char **argv)
{
    const char *text;
    struct why why;

    if (cli_file_text(cli, "-", &text, &why) != OK) {
        cli_say("%s", why.text);
        return CLI_USAGE;
    }
    const char *id = token_id_of(&cli->arena, typed_trim(&cli->arena, text));
    if (!id) {
        cli_say("standard input does not contain a Pantera token");
        return CLI_USAGE;
    }
    if (cli->json)
        cli_print_json(json_in(&cli->arena, json_pack("{s:s}", "id", id)));
    else
        cli_print_line(id);
    return CLI_OK;
}

int cli_token_show(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, cli_path(cli, "tokens", argv[0], ""), NULL, NULL);
}

int cli_token_downloads(struct cli *cli, int argc, char **argv)
{
    const char *path = cli_path(cli, "tokens", argv[0], "/downloads");
    int code;
    /* The period is read first, so that the list covers at least that period. */
    json_t *first = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));
    json_t *rows =
        first ? cli_pages(cli, cli_query(cli, path, (const char *const[]){ "page", "size", NULL }), &code)
              : NULL;

    if (!rows)
        return code;
    const json_t *period = json_object_get(first, "complete");
    if (json_string_at(period, "until"))
        cli_say("the download history covers %s to %s", json_get_text(period, "from"),
                json_get_text(period, "until"));
    if (!json_string_at(period, "until") || json_array_size(json_object_get(period, "gaps")))
        cli_say("warning: the download history is incomplete; also search the access logs for this token ID");
    return cli_show(cli, rows,
                    (const char *const[]){ "REPOSITORY:repository", "PACKAGE:package", "VERSION:version",
                                           "FROM:address", "FIRST:first", "LAST:last", "COUNT:count", NULL });
}

static int pages_show(struct cli *cli, const char *path, const char *const *columns)
{
    int code;
    json_t *rows = cli_pages(cli, cli_query(cli, path, (const char *const[]){ "page", "size", NULL }), &code);

    return rows ? cli_show(cli, rows, columns) : code;
}

int cli_token_rejected(struct cli *cli, int argc, char **argv)
{
    const char *path = "/rejected-tokens";

    if (argc > 0)
        path = arena_printf(&cli->arena, "%s?token=%s", path, cli_escape(cli, argv[0]));
    return pages_show(cli, path,
                      (const char *const[]){ "ID:id", "USER:user", "LABEL:label", "STATE:state",
                                             "FROM:address", "CLIENT:client", "LAST:last", "COUNT:count",
                                             NULL });
}

int cli_token_suspensions(struct cli *cli, int argc, char **argv)
{
    return pages_show(cli, "/token-suspensions",
                      (const char *const[]){ "USER:user", "SUSPENDS:suspends_at", "SUSPENDED:suspended",
                                             "TOKENS:tokens", "LAST USED:last_used_at", NULL });
}

/* Tries the caller's own tokens first, because that needs no permission. */
int cli_token_revoke(struct cli *cli, int argc, char **argv)
{
    struct cli_request own = { .method = "DELETE", .path = cli_path(cli, "auth/tokens", argv[0], "") };
    json_t *response = json_in(&cli->arena, cli_send(cli, &own));
    int status;

    if (own.status != 404)
        return cli_report(cli, &own, response);
    json_t *token =
        json_in(&cli->arena, cli_call(cli, "GET", cli_path(cli, "tokens", argv[0], ""), NULL, &status));
    if (status == 403 || status == 404)
        return cli_report(cli, &own, response);
    if (status != 200) {
        cli_say("cannot determine who owns this token, so it was not revoked; try again");
        return cli_exit_code(status);
    }
    const char *owner = json_get_text(token, "user");
    if (strcmp(json_get_text(token, "state"), "revoked") == 0) {
        cli_say("this token is already revoked (owner: '%s')", owner);
        return CLI_NOT_FOUND;
    }
    int code = cli_do(cli, "DELETE", cli_path(cli, "tokens", argv[0], ""), NULL);
    if (code == CLI_OK)
        cli_say("revoked a token owned by '%s'", owner);
    return code;
}
