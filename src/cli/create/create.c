/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera repo create` and `repo edit`. Both change only the given keys of a repository that exists. */
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/cli/create/remotes.h"
#include "src/cli/usage/usage.h"

/* --- the keys that the user gives --- */

/* `key` may name a member of an object: "cache.negative.ttl". Takes `value`. */
static void key_set(struct arena *a, json_t *object, const char *key, json_t *value)
{
    for (const char *dot; (dot = strchr(key, '.')); key = dot + 1) {
        const char *outer = arena_strndup(a, key, (size_t)(dot - key));
        if (!json_is_object(json_object_get(object, outer)))
            json_object_set_new(object, outer, json_object());
        object = json_object_get(object, outer);
    }
    json_object_set_new(object, key, value);
}

/* --set KEY=VALUE, where VALUE is JSON or else a text, and --unset KEY, which becomes null. */
static bool keys_set(struct cli *cli, json_t *repo)
{
    struct arena *a = &cli->arena;
    json_t *seen = json_in(a, json_object());

    for (unsigned i = 0; i < cli->option_count; i++) {
        const char *name = cli->options[i].name, *text = cli->options[i].value, *equal = strchr(text, '=');
        if (strcmp(name, "set") != 0 && strcmp(name, "unset") != 0)
            continue;
        bool sets = strcmp(name, "set") == 0;
        if (equal == text || sets != (equal != NULL)) {
            cli_say("expected --set KEY=VALUE or --unset KEY; `pantera repo types TYPE` lists the keys");
            return false;
        }
        cli_key_note(cli, seen, text);
        const char *given = equal ? equal + 1 : "";
        json_t *value = sets ? json_loads(given, JSON_DECODE_ANY, NULL) : json_null();
        key_set(a, repo, arena_strndup(a, text, strcspn(text, "=")), value ? value : json_string(given));
    }
    return true;
}

/* The keys of --file ({"repo": {...}} or only the inner object), changed by the other options. `type` may
 * be NULL. Returns NULL if an error was printed. */
static json_t *keys_given(struct cli *cli, const char *type)
{
    static const char *const texts[][2] = { { "storage", "storage" },
                                            { "description", "description" },
                                            { "upload-to", "upload_to" } };
    const char *file = cli_option(cli, "file");
    json_t *all = file ? cli_file_object(cli, file) : json_in(&cli->arena, json_object());
    json_t *repo = json_is_object(json_object_get(all, "repo")) ? json_object_get(all, "repo") : all,
           *remotes;

    if (!repo || !remotes_from_options(cli, &remotes))
        return NULL;
    if (type)
        json_object_set_new(repo, "type", json_string(type));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (cli_option(cli, texts[i][0]))
            json_object_set_new(repo, texts[i][1], json_string(cli_option(cli, texts[i][0])));
    if (cli_option(cli, "member"))
        json_object_set_new(repo, "members", cli_option_list(cli, "member"));
    if (remotes)
        json_object_set(repo, "remotes", remotes);
    return keys_set(cli, repo) ? repo : NULL;
}

/* A whole configuration has no key to remove. */
static void nulls_drop(json_t *object)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe (object, next, key, value)
        if (json_is_null(value))
            json_object_del(object, key);
        else
            nulls_drop(value);
}

/* --- upstreams --- */

static bool url_same(const char *left, const char *right)
{
    size_t length = strlen(left) - text_has_suffix(left, "/");

    return length == strlen(right) - text_has_suffix(right, "/") && strncmp(left, right, length) == 0;
}

static bool is_credential(const char *key)
{
    return strcmp(key, "username") == 0 || strcmp(key, "password") == 0 || strcmp(key, "token") == 0 ||
           strcmp(key, "aws") == 0;
}

/* The list of remotes is replaced as a whole. So a remote that is named again gets its other stored keys
 * back, with the masks of its secrets, but no old credentials beside new ones. */
static void remotes_complete(json_t *remotes, const json_t *stored)
{
    json_t *remote, *old, *value;
    const char *key;
    size_t i, k;

    json_array_foreach (remotes, i, remote)
        json_array_foreach (json_object_get(stored, "remotes"), k, old) {
            if (!url_same(json_get_text(remote, "url"), json_get_text(old, "url")))
                continue;
            bool has_credentials = json_object_get(remote, "username") || json_object_get(remote, "token") ||
                                   json_object_get(remote, "aws");
            json_object_foreach (old, key, value)
                if (!has_credentials || !is_credential(key))
                    json_object_set(remote, key, value);
        }
}

/* Prints what is wrong, and takes the corrections that were verified. False: the server has not tested them,
 * for example because the user may only change repositories. */
static bool remotes_test(struct cli *cli, json_t *repo, const char *existing)
{
    json_t *remotes = json_object_get(repo, "remotes"), *result;
    json_t *body = json_pack("{s:O, s:O?, s:s*}", "remotes", remotes, "type", json_object_get(repo, "type"),
                             "repository", existing);
    int status;
    size_t i;
    const json_t *report = json_in(&cli->arena, cli_call(cli, "POST", "/remotes/test", body, &status));

    json_array_foreach (json_object_get(report, "remotes"), i, result)
        if (strcmp(json_get_text(result, "status"), "ok") == 0 &&
            !url_same(json_get_text(result, "url"), json_get_text(json_array_get(remotes, i), "url")))
            json_object_set(json_array_get(remotes, i), "url", json_object_get(result, "url"));
    return status == 200;
}

/* --- the commands --- */

/* Tests the upstreams in `repo`, and saves it. `existing` is the repository's name, or NULL for a new one. */
static int save(struct cli *cli, struct cli_request request, json_t *repo, const char *existing,
                bool is_offline)
{
    bool needs_test =
        !is_offline && json_is_array(json_object_get(repo, "remotes")) && !cli_option(cli, "no-test");

    /* After a test, the server's probe of the remotes would only repeat its warnings. */
    if (needs_test && remotes_test(cli, repo, existing))
        request.path = arena_printf(&cli->arena, "%s?probe=false", request.path);
    if (cli_option(cli, "revive-grants"))
        request.path = arena_printf(&cli->arena, "%s%crevive_grants=true", request.path,
                                    strchr(request.path, '?') ? '&' : '?');
    request.text = json_text(&cli->arena, json_pack("{s:O}", "repo", repo));
    return cli_transfer(cli, request);
}

/* Changes only `keys`. With an `etag`, the server rejects the change if `stored` is out of date. */
static int update(struct cli *cli, const char *name, json_t *keys, const json_t *stored, const char *etag)
{
    struct cli_request patch = { .method = "PATCH", .path = cli_path(cli, "repositories", name, "") };
    const char *type = json_get_text(stored, "type");

    if (strcasecmp(type, json_get_text(keys, "type")) != 0) {
        cli_say("'%s' already exists with type %s; use `repo create` with --replace to replace its whole "
                "configuration",
                name, type);
        return CLI_FAILED;
    }
    if (etag)
        patch.headers[0] = arena_printf(&cli->arena, "If-Match: %s", etag);
    if (cli_option(cli, "remote"))
        remotes_complete(json_object_get(keys, "remotes"), stored);
    else if (cli_option(cli, "remote-key") && !json_object_get(keys, "remotes"))
        json_object_set(keys, "remotes", json_object_get(stored, "remotes"));
    if (!remotes_key_add(cli, json_object_get(keys, "remotes")))
        return CLI_USAGE;
    bool is_offline = json_flag_at(json_object_get(keys, "offline") ? keys : stored, "offline");
    return save(cli, patch, keys, name, is_offline);
}

int cli_repo_create(struct cli *cli, int argc, char **argv)
{
    struct cli_request request = { .method = "PUT", .path = cli_path(cli, "repositories", argv[0], "") };
    json_t *repo = keys_given(cli, argv[1]);
    bool replaces = cli_option(cli, "replace") != NULL;
    int status, code;

    if (!repo)
        return CLI_USAGE;
    const json_t *stored =
        json_object_get(json_in(&cli->arena, cli_call(cli, "GET", request.path, NULL, &status)), "repo");
    if (!status)
        return CLI_UNAVAILABLE;
    if (stored && !replaces) {
        code = update(cli, argv[0], repo, stored, NULL);
    } else if (!remotes_key_add(cli, json_object_get(repo, "remotes"))) {
        return CLI_USAGE;
    } else {
        request.headers[0] = replaces ? NULL : "If-None-Match: *";
        nulls_drop(repo);
        if (!json_object_get(repo, "storage") && !json_object_get(repo, "members"))
            json_object_set_new(repo, "storage", json_string("default"));
        code = save(cli, request, repo, stored ? argv[0] : NULL, json_flag_at(repo, "offline"));
    }
    if (code == CLI_OK)
        cli_done(cli, "%s the repository '%s'.", stored ? "Updated" : "Created", argv[0]);
    else
        format_suggest(cli, argv[1]);
    return code;
}

/* Applies --add-member and --remove-member to the stored members, and puts the result into `keys`. */
static int members_edit(struct cli *cli, const char *name, json_t *keys, const json_t *stored)
{
    json_t *members = json_in(&cli->arena, json_copy(json_object_get(stored, "members")));

    if (json_object_get(keys, "members")) {
        cli_say("--add-member and --remove-member cannot be combined with a whole list of members");
        return CLI_USAGE;
    }
    if (!members) {
        cli_say("'%s' is not a group, so it has no members", name);
        return CLI_FAILED;
    }
    const char *missing = cli_list_edit(cli, members, "add-member", "remove-member");
    if (missing) {
        cli_say("'%s' is not a member of '%s'; nothing was changed", missing, name);
        return CLI_FAILED;
    }
    json_object_set(keys, "members", members);
    return CLI_OK;
}

/* Extends the list that --set gives, or else the stored one. */
static void allowed_names_add(struct cli *cli, json_t *keys, const json_t *stored)
{
    json_t *before =
        json_object_get(json_object_get(keys, "allow_upstream") ? keys : stored, "allow_upstream");
    json_t *patterns = json_array();

    json_array_extend(patterns, before);
    (void)cli_list_edit(cli, patterns, "allow-upstream", "");
    json_object_set_new(keys, "allow_upstream", patterns);
}

/* The server would accept a misspelled key, and the setting would stay in effect. */
static int unset_keys_check(const struct cli *cli, const char *name, const json_t *stored)
{
    for (const struct cli_option *o = cli->options; o < cli->options + cli->option_count; o++)
        if (strcmp(o->name, "unset") == 0 && !json_get_nested(stored, o->value)) {
            cli_say("'%s' is not set in '%s'; nothing was changed", o->value, name);
            return CLI_FAILED;
        }
    return CLI_OK;
}

int cli_repo_edit(struct cli *cli, int argc, char **argv)
{
    struct cli_request get = { .method = "GET", .path = cli_path(cli, "repositories", argv[0], "") };
    bool edits_members = cli_option(cli, "add-member") || cli_option(cli, "remove-member");
    json_t *keys = keys_given(cli, NULL);

    if (!keys)
        return CLI_USAGE;
    bool edits_lists = edits_members || cli_option(cli, "remote-key") || cli_option(cli, "allow-upstream");
    if (json_object_size(keys) == 0 && !edits_lists) {
        if (cli_option(cli, "revive-grants")) /* Until then, the caller may be unable to read it. */
            return save(cli, (struct cli_request){ .method = "PATCH", .path = get.path }, keys, argv[0],
                        true);
        cli_say("specify what to change, such as --set quota=10GB; see `pantera help repo edit`");
        return CLI_USAGE;
    }
    const json_t *response = json_in(&cli->arena, cli_send(cli, &get));
    const json_t *stored = json_object_get(response, "repo");
    int code = cli_report(cli, &get, response);
    if (code == CLI_OK)
        code = unset_keys_check(cli, argv[0], stored);
    if (code == CLI_OK && edits_members)
        code = members_edit(cli, argv[0], keys, stored);
    if (code != CLI_OK)
        return code;
    if (cli_option(cli, "allow-upstream"))
        allowed_names_add(cli, keys, stored);
    if (!json_object_get(keys, "type"))
        json_object_set(keys, "type", json_object_get(stored, "type"));
    return update(cli, argv[0], keys, stored, get.etag);
}
