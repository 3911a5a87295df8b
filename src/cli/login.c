/* SPDX-License-Identifier: Apache-2.0 */
/* Two steps of `pantera login`: finding the management API, and signing in with a browser (RFC 8628). */
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/cli/cli.h"

/* --- finding the API --- */

/* CLI_OK: the API is at `base`, which becomes cli->url. CLI_NOT_FOUND, CLI_UNAVAILABLE. */
static int api_try(struct cli *cli, const char *base)
{
    struct cli_request r = { .method = "GET",
                             .url = arena_printf(&cli->arena, "%s/api/v1/auth/providers", base) };
    const json_t *answer = json_in(&cli->arena, cli_send(cli, &r));
    if (r.status == 503)
        cli_say("%s is not ready (503); try again", base);
    if (!json_object_get(answer, "providers"))
        return r.status && r.status != 503 ? CLI_NOT_FOUND : CLI_UNAVAILABLE;
    cli->url = base;
    return CLI_OK;
}

/* The URL to which the server at `base` sends browsers, or NULL. The password will go there, so a server with
 * TLS cannot lead to one without. */
static const char *console_find(struct cli *cli, const char *base)
{
    struct cli_request r = { .method = "GET",
                             .url = arena_printf(&cli->arena, "%s/", base),
                             .headers = { "Accept: text/html" } };
    struct client_url console;
    json_decref(cli_send(cli, &r));
    if (!r.location || client_url(&cli->arena, r.url, r.location, &console, NULL) ||
        (strncasecmp(base, "https:", 6) == 0 && !console.secure))
        return NULL;
    return console.text;
}

/* People paste the URLs of repositories, and the server may be below a sub-path. So this tries `url` and then
 * each shorter path. */
static int parents_try(struct cli *cli, const char *url, int (*attempt)(struct cli *cli, const char *base))
{
    size_t length = strcspn(url, "?#");
    length -= url[length - 1] == '/';
    const char *host = url_after_scheme(url);
    int code = attempt(cli, arena_strndup(&cli->arena, url, length));
    while (code == CLI_NOT_FOUND && url + --length > host)
        if (url[length] == '/')
            code = attempt(cli, arena_strndup(&cli->arena, url, length));
    return code;
}

/* The repository port sends browsers to the console, which is beside the API. */
static int console_try(struct cli *cli, const char *base)
{
    const char *console = console_find(cli, base);
    return console ? parents_try(cli, cli_base_url(cli, console), api_try) : CLI_NOT_FOUND;
}

/* An address without a scheme means TLS, except on this machine. */
static const char *with_scheme(struct cli *cli, const char *address)
{
    const char *host = arena_strndup(&cli->arena, address, strcspn(address, ":/"));
    bool local = !strchr(address, '@') && (strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0);
    return url_after_scheme(address)
               ? address
               : arena_printf(&cli->arena, "%s://%s", local ? "http" : "https", address);
}

const char *cli_base_url(struct cli *cli, const char *address)
{
    static const char *const tails[] = { "/console", "/.console", "/api/v1" };
    char *url = arena_strdup(&cli->arena, with_scheme(cli, address));
    for (char *at = url + (url_after_scheme(url) - url); (at = strchr(at, '/')); at++)
        for (size_t i = 0; i < sizeof tails / sizeof *tails; i++)
            if (strncmp(at, tails[i], strlen(tails[i])) == 0 && strchr("/?#", at[strlen(tails[i])])) {
                *at = '\0';
                return url;
            }
    return url;
}

int cli_find_api(struct cli *cli)
{
    const char *url = cli_base_url(cli, cli->url);
    int code = parents_try(cli, url, api_try);
    if (code == CLI_NOT_FOUND)
        code = parents_try(cli, url, console_try);
    if (code == CLI_NOT_FOUND)
        cli_say("no management API found at %s; use the URL of the web console", url);
    return code;
}

/* --- signing in with a browser --- */

/* Errors do not matter, because the link was printed too. */
static void browser_open(struct cli *cli, char *link)
{
    const char *program = getenv("BROWSER");
    posix_spawn_file_actions_t quiet;
    pid_t child;
    if (!program && !getenv("DISPLAY") && !getenv("WAYLAND_DISPLAY"))
        return;
    char *arguments[] = { arena_strdup(&cli->arena, program ? program : "xdg-open"), link, NULL };
    posix_spawn_file_actions_init(&quiet);
    for (int fd = 0; fd <= 2; fd++)
        posix_spawn_file_actions_addopen(&quiet, fd, "/dev/null", O_RDWR, 0);
    (void)posix_spawnp(&child, arguments[0], &quiet, NULL, arguments, environ);
    posix_spawn_file_actions_destroy(&quiet);
}

/* Asks every second until the person has answered. NULL: the error was printed. */
static json_t *session_await(struct cli *cli, const json_t *begun, int *ret_exit)
{
    uint64_t end =
        clock_mono_ms() + 1000 * (uint64_t)json_integer_value(json_object_get(begun, "expires_in"));
    while (clock_mono_ms() < end) {
        cli_pause(cli, 1000);
        json_t *body = json_pack("{s:O?}", "device_code", json_object_get(begun, "device_code"));
        json_t *session = cli_must(cli, "POST", "/auth/device-token", body, ret_exit);
        if (!json_is_null(session) && *ret_exit != CLI_UNAVAILABLE)
            return session;
    }
    cli_say("timed out waiting for this device to be approved");
    *ret_exit = CLI_SIGN_IN;
    return NULL;
}

/* The console moves if a repository on the same port is called "console". */
static const char *console_folder(struct cli *cli)
{
    const char *console = console_find(cli, cli->url);
    return console && text_has_suffix(console, "/.console/") ? ".console" : "console";
}

int cli_by_browser(struct cli *cli, json_t **ret_session)
{
    struct arena *a = &cli->arena;
    char host[256] = "";
    int code;
    (void)gethostname(host, sizeof host - 1);
    json_t *begun = json_in(
        a, cli_must(cli, "POST", "/auth/devices", json_pack("{s:s+}", "client", "pantera on ", host), &code));
    const char *user_code = json_string_value(json_object_get(begun, "user_code"));
    if (!user_code)
        return code ? code : CLI_FAILED;
    user_code = cli_escape(cli, user_code);
    char *link = arena_printf(a, "%s/%s/device/%s", cli->url, console_folder(cli), user_code);
    fprintf(stderr, "Open %s and approve this device with the code %s\n", link, user_code);
    browser_open(cli, link);
    json_t *session = json_in(a, session_await(cli, begun, &code));
    if (!session)
        return code;
    cli->token = json_string_value(json_object_get(session, "token"));
    cli->user =
        json_string_value(json_object_get(json_in(a, cli_must(cli, "GET", "/auth/me", NULL, &code)), "name"));
    if (!cli->user)
        return code ? code : CLI_FAILED;
    *ret_session = json_incref(session);
    return CLI_OK;
}
