/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera user ...`, `pantera role ...`, `pantera token ...`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

/* --- users --- */

int cli_user_list(struct cli *cli, int argc, char **argv)
{
    int code;
    static const char *const names[] = { "search=q", "sort", "sort-dir=sort_dir", "page", "size", NULL };
    json_t *rows = cli_pages(cli, cli_query(cli, "/users", names), &code);
    return rows ? cli_show(cli, rows,
                           (const char *const[]){ "NAME:name", "TYPE:type", "EMAIL:email", "ENABLED:enabled",
                                                  NULL })
                : code;
}

/* Gets one object and prints it. A pipe gets a table with one row. */
static int show_one(struct cli *cli, const char *path, const char *name, const char *const columns[])
{
    int code;
    json_t *one = cli_must(cli, "GET", path, NULL, &code);
    if (!one)
        return code;
    if (cli->json || cli_at_terminal(cli)) {
        cli_print_object(cli, one);
    } else {
        json_object_set_new(one, "name", json_string(name));
        json_t *rows = json_pack("[O]", one);
        cli_table(rows, columns);
        json_decref(rows);
    }
    json_decref(one);
    return CLI_OK;
}

int cli_user_get(struct cli *cli, int argc, char **argv)
{
    return show_one(cli, cli_path(cli, "users", argv[0], ""), argv[0],
                    (const char *const[]){ "NAME:name", "TYPE:type", "EMAIL:email", "ENABLED:enabled",
                                           "ROLES:roles", NULL });
}

/* Refuses if the user exists, because PUT would change the password. */
int cli_user_create(struct cli *cli, int argc, char **argv)
{
    int status;
    const char *path = cli_path(cli, "users", argv[0], ""), *email = cli_option(cli, "email");
    json_decref(cli_call(cli, "GET", path, NULL, &status));
    if (status == 200) {
        cli_say("user '%s' already exists; to change the password, run `pantera user passwd`", argv[0]);
        return CLI_FAILED;
    }
    const char *pass =
        cli_password(cli, arena_printf(&cli->arena, "Password for %s", argv[0]), "PANTERA_NEW_PASS", true);
    if (!pass)
        return CLI_USAGE;
    json_t *body = json_pack("{s:s}", "pass", pass), *roles = cli_option_list(cli, "role");
    if (email)
        json_object_set_new(body, "email", json_string(email));
    if (roles)
        json_object_set_new(body, "roles", roles);
    if (cli_option(cli, "must-change"))
        json_object_set_new(body, "must_change_password", json_true());
    return cli_do(cli, "PUT", path, body);
}

/* The API replaces the whole list, so If-Match protects a change that somebody else makes meanwhile. */
int cli_user_roles(struct cli *cli, int argc, char **argv)
{
    struct cli_request get = { .method = "GET", .path = cli_path(cli, "users", argv[0], "") };
    json_t *user = json_in(&cli->arena, cli_send(cli, &get)), *roles = json_object_get(user, "roles"), *role;
    int code = cli_report(cli, &get, user);
    size_t i;
    if (code)
        return code;
    const char *missing = cli_list_edit(cli, roles, "add", "remove");
    if (missing) {
        cli_say("'%s' does not have the role '%s'; nothing was changed", argv[0], missing);
        return CLI_FAILED;
    }
    json_t *body = json_in(&cli->arena, json_pack("{s:O?}", "roles", roles));
    if (cli_option(cli, "add") || cli_option(cli, "remove")) {
        struct cli_request put = { .method = "PUT",
                                   .path = get.path,
                                   .text = json_text(&cli->arena, json_incref(body)) };
        put.headers[0] = get.etag ? arena_printf(&cli->arena, "If-Match: %s", get.etag) : NULL;
        code = cli_transfer(cli, put);
    }
    cli->result = body;
    if (code == CLI_OK && !cli->json)
        json_array_foreach (roles, i, role)
            cli_print_line(json_string_value(role));
    return code;
}

int cli_user_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "users", argv[0], ""), NULL);
}

int cli_user_enable(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", cli_path(cli, "users", argv[0], "/enable"), NULL);
}

int cli_user_disable(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", cli_path(cli, "users", argv[0], "/disable"), NULL);
}

/* To change one's own password, the old one is needed: from PANTERA_USER_PASS, --pass or the
 * terminal. To change that of another user, a permission is needed. --pass-stdin reads a line for
 * each password that is needed. */
int cli_user_passwd(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *me = cli_must(cli, "GET", "/auth/me", NULL, &code), *body = json_object();
    const char *self = json_string_value(json_object_get(me, "name"));
    const char *name = argc ? argv[0] : arena_strdup(&cli->arena, self ? self : "");
    bool own = self && strcmp(self, name) == 0;
    json_decref(me);
    if (!me) {
        json_decref(body);
        return code;
    }
    if (own) {
        const char *old = cli->pass ? cli->pass : cli_password(cli, "Current password", NULL, false);
        json_object_set_new(body, "old_pass", json_string(old ? old : ""));
    }
    const char *next =
        cli_password(cli, arena_printf(&cli->arena, "New password for %s", name), "PANTERA_NEW_PASS", true);
    if (!next) {
        json_decref(body);
        return CLI_USAGE;
    }
    json_object_set_new(body, "new_pass", json_string(next));
    if (own && cli->token_stored)
        json_object_set_new(body, "session", json_true()); /* the change ends the stored session */
    json_t *answer = cli_must(cli, "POST", cli_path(cli, "users", name, "/password"), body, &code);
    if (answer)
        code = json_is_object(answer) ? cli_session_keep(cli, answer) : CLI_OK;
    json_decref(answer);
    return code;
}

/* --- roles --- */

int cli_role_list(struct cli *cli, int argc, char **argv)
{
    int code;
    static const char *const names[] = { "search=q", "page", "size", NULL };
    json_t *rows = cli_pages(cli, cli_query(cli, "/roles", names), &code);
    return rows ? cli_show(cli, rows,
                           (const char *const[]){ "NAME:name", "PERMISSIONS:permissions", "ENABLED:enabled",
                                                  NULL })
                : code;
}

/* Role names like "default/<provider>" have their own route, because of the slash. */
static const char *role_path(struct cli *cli, const char *name)
{
    if (strncmp(name, "default/", 8) == 0)
        return cli_path(cli, "roles/default", name + 8, "");
    return cli_path(cli, "roles", name, "");
}

int cli_role_get(struct cli *cli, int argc, char **argv)
{
    return show_one(cli, role_path(cli, argv[0]), argv[0],
                    (const char *const[]){ "NAME:name", "ENABLED:enabled", "PERMISSIONS:permissions", NULL });
}

/* Reads "repo=read,write": a repository ("*": all), perhaps with "/PATTERN", or a permission domain, and its
 * actions. False: wrong form. */
static bool grant_add(struct cli *cli, json_t *permissions, const char *word)
{
    const char *equal = strrchr(word, '='); /* a pattern can contain one */
    if (!equal || equal == word || !equal[1])
        return false;
    const char *key = arena_strndup(&cli->arena, word, (size_t)(equal - word));
    if (!json_object_get(permissions, key))
        json_object_set_new(permissions, key, json_array());
    json_t *actions = json_object_get(permissions, key);
    for (const char *at = equal + 1; *at; at += *at == ',') {
        size_t n = strcspn(at, ",");
        json_array_append_new(actions, json_stringn(at, n));
        at += n;
    }
    return json_is_array(actions);
}

/* False: the error was printed. */
static bool grants_read(struct cli *cli, json_t *permissions, int count, char **words)
{
    for (int i = 0; i < count; i++)
        if (!grant_add(cli, permissions, words[i])) {
            cli_say("'%s' must have the form REPOSITORY=ACTION,... or REPOSITORY/PATTERN=ACTION,...",
                    words[i]);
            return false;
        }
    return true;
}

int cli_role_put(struct cli *cli, int argc, char **argv)
{
    const char *file = cli_option(cli, "file");
    json_t *body =
        file ? cli_file_object(cli, file) : json_in(&cli->arena, json_pack("{s:{}}", "permissions"));
    if (!body)
        return CLI_USAGE;
    json_t *permissions = json_object_get(body, "permissions");
    if (!grants_read(cli, permissions ? permissions : body, argc - 1, argv + 1))
        return CLI_USAGE;
    return cli_do(cli, "PUT", role_path(cli, argv[0]), json_incref(body));
}

/* False: `actions` lacks one that is to be removed; the error was printed. */
static bool actions_edit(json_t *actions, const json_t *changed, bool is_added, const char *what)
{
    json_t *action;
    size_t i;

    json_array_foreach (changed, i, action) {
        size_t at = 0;
        while (at < json_array_size(actions) && !json_equal(json_array_get(actions, at), action))
            at++;
        if (is_added && at == json_array_size(actions))
            json_array_append(actions, action);
        if (!is_added && json_array_remove(actions, at) != 0) {
            cli_say(
                "the role has no entry %s=%s, so nothing was changed. `pantera role show` lists its entries; "
                "to narrow one with a wildcard, revoke it and grant what should stay. To revoke the "
                "dormant grants of deleted repositories, replace the role with `pantera role put`",
                what, json_string_value(action));
            return false;
        }
    }
    return true;
}

/* A repository's entry covers its patterns, and "*" covers all repositories. */
static void broader_entries_warn(struct arena *a, const json_t *permissions, const char *what,
                                 const json_t *revoked)
{
    const char *const broader[] = { arena_strndup(a, what, strcspn(what, "/")), "*" };
    const json_t *action;
    size_t i;

    for (size_t k = 0; k < 2 && strncmp(what, "api_", strlen("api_")) != 0; k++) {
        const json_t *actions = json_object_get(permissions, broader[k]);
        json_array_foreach (revoked, i, action)
            if (json_has_text(actions, json_string_value(action)) || json_has_text(actions, "*"))
                cli_say("warning: the role still allows %s=%s, through its entry for '%s'", what,
                        json_string_value(action), broader[k]);
    }
}

/* The API replaces all permissions, so If-Match protects a change that somebody else makes meanwhile. */
static int role_edit(struct cli *cli, int argc, char **argv, bool is_added)
{
    struct arena *a = &cli->arena;
    json_t *changes = json_in(a, json_object()), *changed;
    const char *what;

    if (!grants_read(cli, changes, argc - 1, argv + 1))
        return CLI_USAGE;
    struct cli_request get = { .method = "GET", .path = role_path(cli, argv[0]), .precedes_change = true };
    json_t *role = json_in(a, cli_send(cli, &get)), *permissions = json_object_get(role, "permissions");
    int code = cli_report(cli, &get, role);
    if (code != CLI_OK)
        return code;
    json_object_foreach (changes, what, changed) {
        if (!json_object_get(permissions, what))
            json_object_set_new(permissions, what, json_array());
        if (!json_is_array(json_object_get(permissions, what))) {
            cli_say("'%s' is not a list of actions in this role; change it with `pantera role put --file`",
                    what);
            return CLI_USAGE;
        }
        if (!actions_edit(json_object_get(permissions, what), changed, is_added, what))
            return CLI_FAILED;
        if (json_array_size(json_object_get(permissions, what)) == 0)
            json_object_del(permissions, what);
    }
    json_object_foreach (is_added ? NULL : changes, what, changed)
        broader_entries_warn(a, permissions, what, changed);
    struct cli_request put = { .method = "PUT", .path = get.path, .text = json_text(a, json_incref(role)) };
    put.headers[0] = get.etag ? arena_printf(a, "If-Match: %s", get.etag) : NULL;
    return cli_transfer(cli, put);
}

int cli_role_grant(struct cli *cli, int argc, char **argv)
{
    return role_edit(cli, argc, argv, true);
}

int cli_role_revoke(struct cli *cli, int argc, char **argv)
{
    return role_edit(cli, argc, argv, false);
}

int cli_role_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", role_path(cli, argv[0]), NULL);
}

int cli_role_enable(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", arena_printf(&cli->arena, "%s/enable", role_path(cli, argv[0])), NULL);
}

int cli_role_disable(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", arena_printf(&cli->arena, "%s/disable", role_path(cli, argv[0])), NULL);
}

/* --- API tokens --- */

int cli_tokens_show(struct cli *cli, const char *path)
{
    return cli_get(cli, path, "tokens",
                   (const char *const[]){ "ID:id", "LABEL:label", "CREATED:created_at", "EXPIRES:expires_at",
                                          "SUSPENDS:suspends_at", "LAST USED:last_used_at",
                                          "PACKAGES ONLY:packages_only", "REPOSITORIES:repositories", NULL });
}

int cli_token_list(struct cli *cli, int argc, char **argv)
{
    return cli_tokens_show(cli, "/auth/tokens");
}

/* Prints only the token to standard output, for scripts. The server never shows it again. */
int cli_token_make(struct cli *cli, const char *path, const char *label)
{
    int code;
    size_t i;
    json_int_t days = -1;
    json_t *given = json_in(&cli->arena, cli_option_list(cli, "repo")), *word;
    json_t *repositories = given ? json_in(&cli->arena, json_object()) : NULL;
    json_array_foreach (given, i, word)
        if (!grant_add(cli, repositories, json_string_value(word))) {
            cli_say("--repo must look like libs=read,write");
            return CLI_USAGE;
        }
    if (!cli_option_days(cli, &days))
        return CLI_USAGE;
    json_t *body = json_pack("{s:s*, s:O*, s:s*, s:s*}", "label", label, "repositories", repositories,
                             "replaces", cli_option(cli, "replaces"), "overlap", cli_option(cli, "overlap"));
    if (days >= 0)
        json_object_set_new(body, "expiry_days", json_integer(days));
    json_t *made = cli_must(cli, "POST", path, body, &code);
    if (!made)
        return code;
    const char *expires = json_string_value(json_object_get(made, "expires_at"));
    if (cli->json) {
        cli_print_json(made);
    } else {
        fprintf(stderr, "token %s, %s%s\n", json_string_value(json_object_get(made, "id")),
                expires ? "expires on " : "never expires", expires ? expires : "");
        puts(json_string_value(json_object_get(made, "token")));
    }
    json_decref(made);
    return CLI_OK;
}

int cli_token_create(struct cli *cli, int argc, char **argv)
{
    return cli_token_make(cli, "/auth/token/generate", argc ? argv[0] : NULL);
}

int cli_token_rotate_key(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "POST", "/auth/signing-key",
                  json_pack("{s:b}", "end_tokens", cli_option(cli, "end-tokens") != NULL));
}
