/* SPDX-License-Identifier: Apache-2.0 */
/* Signing in. `pantera login` stores its session in ~/.config/pantera/credentials.json (mode 0600):
 * {"current": URL, "apis": {ADDRESS: URL}, "servers": {URL: {user, token, refresh_token, expires}}}. A
 * refresh token can be used only once, so a lock is held from before the file is read until the new token is
 * written. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/loopback.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"
#include "src/cli/cli.h"

#define DEFAULT_URL "http://localhost:8086"

/* --- passwords --- */

static const char *line_of(struct cli *cli, FILE *in)
{
    char line[LIMIT_PASSWORD + 2];
    if (!fgets(line, sizeof line, in))
        return NULL;
    line[strcspn(line, "\r\n")] = '\0';
    const char *copy = *line ? arena_strdup(&cli->arena, line) : NULL;
    explicit_bzero(line, sizeof line);
    return copy;
}

static const char *ask(struct cli *cli, FILE *terminal, const char *prompt)
{
    struct termios before, silent;
    int fd = fileno(terminal);
    if (tcgetattr(fd, &before))
        return NULL;
    silent = before;
    silent.c_lflag &= ~(tcflag_t)ECHO;
    tcsetattr(fd, TCSAFLUSH, &silent); /* before the prompt, because it discards input */
    fprintf(terminal, "%s: ", prompt);
    fflush(terminal);
    const char *answer = line_of(cli, terminal);
    tcsetattr(fd, TCSAFLUSH, &before);
    fputc('\n', terminal);
    return answer;
}

const char *cli_password(struct cli *cli, const char *prompt, const char *variable, bool again)
{
    const char *set = variable ? getenv(variable) : NULL, *answer = NULL;
    if (cli->pass_stdin)
        answer = line_of(cli, stdin);
    else if (set && *set)
        return set;
    FILE *terminal = cli->pass_stdin ? NULL : fopen("/dev/tty", "r+");
    if (terminal) {
        answer = ask(cli, terminal, prompt);
        const char *second = answer && again ? ask(cli, terminal, "Repeat the password") : answer;
        fclose(terminal);
        if (answer && (!second || strcmp(answer, second) != 0)) {
            cli_say("the passwords do not match");
            return NULL;
        }
    }
    if (!answer)
        cli_say("no password given; pass it with --pass-stdin%s%s, or enter it at a terminal",
                variable ? " or in " : "", variable ? variable : "");
    return answer;
}

/* --- the file --- */

static const char *store_path(struct cli *cli)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    if (config && *config == '/')
        return arena_printf(&cli->arena, "%s/pantera/credentials.json", config);
    return home ? arena_printf(&cli->arena, "%s/.config/pantera/credentials.json", home) : NULL;
}

void cli_folders_make(struct arena *a, const char *path)
{
    char *copy = arena_strdup(a, path);
    for (char *slash = strchr(copy + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(copy, 0700); /* it may exist; after other errors the next open fails */
        *slash = '/';
    }
}

/* Locks a separate file, because writing replaces the store itself. -1: the store cannot be used. */
static int store_lock(struct cli *cli, const char *path)
{
    cli_folders_make(&cli->arena, path);
    int fd = open(arena_printf(&cli->arena, "%s.lock", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0 && flock(fd, LOCK_EX)) {
        close(fd);
        return -1;
    }
    return fd;
}

static json_t *store_read(const char *path)
{
    json_t *store = path ? json_load_file(path, 0, NULL) : NULL;
    if (json_is_object(store) && json_is_object(json_object_get(store, "servers")))
        return store;
    json_decref(store);
    return json_pack("{s:{}}", "servers");
}

static bool store_write(struct cli *cli, const char *path, const json_t *store)
{
    const char *next = arena_printf(&cli->arena, "%s.new", path);
    (void)unlink(next);
    int fd = open(next, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool good = fd >= 0 && json_dumpfd(store, fd, JSON_INDENT(2)) == 0 && fsync(fd) == 0;
    if (fd >= 0)
        close(fd);
    good = good && rename(next, path) == 0;
    if (!good)
        cli_say("%s: %s", path, strerror(errno));
    return good;
}

static void store_session(const struct cli *cli, json_t *store, const json_t *answer, const char *user)
{
    json_t *session =
        json_pack("{s:s, s:O, s:O, s:I}", "user", user, "token", json_object_get(answer, "token"),
                  "refresh_token", json_object_get(answer, "refresh_token"), "expires",
                  (json_int_t)time(NULL) + json_integer_value(json_object_get(answer, "expires_in")));
    json_object_set_new(json_object_get(store, "servers"), cli->url, session);
}

/* --- signing in --- */

static int token_keep(struct cli *cli, const json_t *answer)
{
    const char *token = json_string_value(json_object_get(answer, "token"));
    if (!token)
        return CLI_FAILED;
    cli->token = arena_strdup(&cli->arena, token);
    return CLI_OK;
}

static int by_password(struct cli *cli, json_t **ret_answer)
{
    int code;
    const char *user = cli->user ? cli->user : CLI_DEFAULT_USER;
    json_t *answer = cli_must(cli, "POST", "/auth/token",
                              json_pack("{s:s, s:s, s:s*}", "name", user, "pass", cli->pass, "mfa_code",
                                        cli_option(cli, "mfa-code")),
                              &code);
    if (answer && ret_answer)
        *ret_answer = json_incref(answer);
    code = answer ? token_keep(cli, answer) : code;
    json_decref(answer);
    return code;
}

/* Uses the stored session, and renews it if it is about to expire. The caller holds the lock. */
static int by_store(struct cli *cli, const char *path, json_t *store)
{
    int code;
    const json_t *session = json_object_get(json_object_get(store, "servers"), cli->url);
    const char *user = json_string_value(json_object_get(session, "user"));
    const char *refresh = json_string_value(json_object_get(session, "refresh_token"));
    if (!user || !refresh) {
        cli_say("not signed in to %s; run `pantera login`", cli->url);
        return CLI_SIGN_IN;
    }
    if (cli->user && strcmp(cli->user, user) != 0) {
        cli_say("signed in to %s as %s, not as %s; run `pantera login --user %s`", cli->url, user, cli->user,
                cli->user);
        return CLI_SIGN_IN;
    }
    user = cli->user = arena_strdup(&cli->arena, user);
    if (json_integer_value(json_object_get(session, "expires")) > (json_int_t)time(NULL) + 30)
        return token_keep(cli, session);
    json_t *answer =
        cli_must(cli, "POST", "/auth/refresh", json_pack("{s:s}", "refresh_token", refresh), &code);
    if (!answer)
        return code;
    store_session(cli, store, answer, user);
    code = store_write(cli, path, store) ? token_keep(cli, answer) : CLI_FAILED;
    json_decref(answer);
    return code;
}

/* Chooses the server: --url or PANTERA_URL, otherwise that of the last login, otherwise this machine. */
static void url_choose(struct cli *cli, const json_t *store)
{
    const char *current = json_string_value(json_object_get(store, "current"));
    if (!cli->url)
        cli->url = arena_strdup(&cli->arena, current ? current : DEFAULT_URL);
    size_t n = strlen(cli->url);
    while (n && cli->url[n - 1] == '/')
        n--;
    cli->url = arena_strndup(&cli->arena, cli->url, n);
}

/* The same, but an address that `pantera login` was given stands for the API that it found there. */
static void api_choose(struct cli *cli, const json_t *store)
{
    url_choose(cli, store);
    const char *api = json_string_value(json_object_get(json_object_get(store, "apis"), cli->url));
    cli->url = api ? arena_strdup(&cli->arena, api) : cli_base_url(cli, cli->url);
}

int cli_sign_in(struct cli *cli)
{
    const char *path = store_path(cli), *token = typed_trim(&cli->arena, getenv("PANTERA_TOKEN"));
    if (cli->pass || (token && *token)) {
        json_t *store = store_read(path);
        api_choose(cli, store);
        json_decref(store);
        cli->token = cli->pass ? NULL : token;
        return cli->pass && !cli->direct ? by_password(cli, NULL) : CLI_OK;
    }
    int lock = path ? store_lock(cli, path) : -1;
    json_t *store = store_read(path);
    api_choose(cli, store);
    int code = by_store(cli, path, store);
    cli->token_stored = !code;
    json_decref(store);
    if (lock >= 0)
        close(lock);
    return code;
}

int cli_session_keep(struct cli *cli, const json_t *answer)
{
    const char *path = store_path(cli);
    int lock = path ? store_lock(cli, path) : -1;
    json_t *store = store_read(path);
    store_session(cli, store, answer, cli->user);
    int code = lock >= 0 && store_write(cli, path, store) ? CLI_OK : CLI_FAILED;
    if (lock >= 0)
        close(lock);
    json_decref(store);
    return code;
}

/* --- login, logout, whoami --- */

/* Asks only a person who is about to type the password, so a script works at a terminal too. */
static bool cleartext_confirm(struct cli *cli)
{
    struct url_parts url = url_parts(&cli->arena, cli->url);

    if (cli->pass || cli->pass_stdin || strcmp(url.scheme, "http") != 0 || authority_is_loopback(url.host))
        return true;
    return cli_confirm(cli,
                       arena_printf(&cli->arena,
                                    "%s does not use TLS, so anyone on the network can read your password.",
                                    cli->url),
                       "yes");
}

static int by_typed_password(struct cli *cli, json_t **ret_answer)
{
    bool is_default_user = !cli->user;

    if (!cleartext_confirm(cli))
        return CLI_FAILED;
    if (is_default_user)
        cli->user = CLI_DEFAULT_USER;
    if (!cli->pass || cli->pass_stdin)
        cli->pass = cli_password(cli, arena_printf(&cli->arena, "Password for %s at %s", cli->user, cli->url),
                                 "PANTERA_USER_PASS", false);
    int code = cli->pass ? by_password(cli, ret_answer) : CLI_USAGE;
    if (code == CLI_SIGN_IN && is_default_user)
        cli_say("to sign in as another user than '%s', run `pantera login --user NAME`", cli->user);
    return code;
}

int cli_login(struct cli *cli, int argc, char **argv)
{
    const char *path = store_path(cli);
    json_t *answer = NULL, *store = store_read(path);
    cli->url = argc ? argv[0] : cli->url;
    url_choose(cli, store);
    json_decref(store);
    const char *typed = cli->url;
    int code = cli_find_api(cli);
    if (!code && !cli_server_is_supported(cli))
        code = CLI_FAILED;
    if (!code)
        code = cli_option(cli, "browser") ? cli_by_browser(cli, &answer) : by_typed_password(cli, &answer);
    if (code)
        return code;
    int lock = path ? store_lock(cli, path) : -1;
    store = store_read(path);
    store_session(cli, store, answer, cli->user);
    json_object_set_new(store, "current", json_string(cli->url));
    json_object_update_recursive(store,
                                 json_in(&cli->arena, json_pack("{s:{s:s}}", "apis", typed, cli->url)));
    code = lock >= 0 && store_write(cli, path, store) ? CLI_OK : CLI_FAILED;
    if (lock >= 0)
        close(lock);
    else
        cli_say("cannot save the session: %s", path ? path : "HOME is not set");
    if (!code)
        fprintf(stderr, "signed in to %s as %s\n", cli->url, cli->user);
    cli->result = json_in(&cli->arena, json_pack("{s:s, s:s}", "url", cli->url, "user", cli->user));
    json_decref(store);
    json_decref(answer);
    return code;
}

/* A server with a new data folder does not know the stored session, although it has not expired. */
static int session_try(struct cli *cli)
{
    int status, code = cli_sign_in(cli);
    if (code != CLI_OK)
        return code;
    json_decref(cli_call(cli, "GET", "/auth/me", NULL, &status));
    return !status || status == 401 ? cli_exit_code(status) : CLI_OK;
}

int cli_sign_in_or_ask(struct cli *cli)
{
    const char *token = getenv("PANTERA_TOKEN"), *given_url = cli->url;
    json_t *store = store_read(store_path(cli));
    api_choose(cli, store);
    bool has_session = json_object_get(json_object_get(store, "servers"), cli->url) != NULL;
    json_decref(store);
    cli->url = given_url;
    if (cli->pass || (token && *token) || !(cli->pass_stdin || isatty(STDIN_FILENO)))
        return cli_sign_in(cli);
    int code = has_session ? session_try(cli) : CLI_SIGN_IN;
    if (code != CLI_SIGN_IN)
        return code;
    if (has_session)
        cli_say("Your saved session is no longer valid, so you need to sign in again.");
    cli->url = given_url;
    cli->token = NULL;
    cli->token_stored = false;
    return cli_login(cli, 0, NULL);
}

/* Ends the session on the server, and with it the shells, streams and registry tokens that it has opened. */
static void session_end(struct cli *cli, const json_t *session)
{
    struct cli_request request = {
        .method = "DELETE",
        .url = arena_printf(&cli->arena, "%s/api/v1/auth/session", cli->url),
        .headers = { arena_printf(&cli->arena, "Authorization: Bearer %s",
                                  json_get_text(session, "refresh_token")) },
    };

    json_decref(cli_send(cli, &request));
    if (request.status != 204)
        cli_say("warning: the session may still be valid on the server; you can end it on the console's "
                "account page");
}

int cli_logout(struct cli *cli, int argc, char **argv)
{
    const char *path = store_path(cli);
    int lock = path ? store_lock(cli, path) : -1;
    json_t *store = store_read(path);
    api_choose(cli, store);
    json_t *sessions = json_object_get(store, "servers");
    if (json_object_get(sessions, cli->url))
        session_end(cli, json_object_get(sessions, cli->url));
    bool had = json_object_del(sessions, cli->url) == 0;
    int code = !had ? CLI_OK : lock >= 0 && store_write(cli, path, store) ? CLI_OK : CLI_FAILED;
    if (!had)
        cli_say("you were not signed in to %s", cli->url);
    json_decref(store);
    if (lock >= 0)
        close(lock);
    return code;
}

int cli_whoami(struct cli *cli, int argc, char **argv)
{
    int code;
    const char *domain;
    json_t *allowed, *me = cli_must(cli, "GET", "/auth/me", NULL, &code);
    if (!me)
        return code;
    if (cli->json) {
        cli_print_json(me);
    } else {
        json_t *rows = json_array();
        json_array_append_new(rows,
                              json_pack("{s:s, s:O}", "what", "name", "value", json_object_get(me, "name")));
        json_array_append_new(rows, json_pack("{s:s, s:s}", "what", "server", "value", cli->url));
        if (json_object_get(me, "scope"))
            json_array_append_new(rows, json_pack("{s:s, s:O}", "what", "token limited to", "value",
                                                  json_object_get(me, "scope")));
        json_object_foreach (json_object_get(me, "repositories"), domain, allowed)
            json_array_append_new(rows, json_pack("{s:o, s:O}", "what", json_sprintf("repository %s", domain),
                                                  "value", allowed));
        json_object_foreach (json_object_get(me, "permissions"), domain, allowed)
            json_array_append_new(rows, json_pack("{s:s, s:O}", "what", domain, "value", allowed));
        cli_table(rows, (const char *const[]){ "WHAT:what", "VALUE:value", NULL });
        json_decref(rows);
    }
    json_decref(me);
    return CLI_OK;
}
