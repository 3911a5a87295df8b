/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera settings`, `cooldown`, `storage` and `provider`: configuration that all nodes share. The server
 * knows the keys and checks them, so these commands pass on any KEY=VALUE. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/cli.h"

/* "a.b=1" as {"a": {"b": 1}}. A value that is not JSON is a text. NULL: there is no '='. */
static json_t *assignment_read(struct cli *cli, const char *word)
{
    char *text = arena_strdup(&cli->arena, word), *key = strsep(&text, "=");
    if (!text || !*key)
        return NULL;
    json_t *value = json_loads(text, JSON_DECODE_ANY, NULL);
    value = value ? value : json_string(text);
    for (char *dot; (dot = strrchr(key, '.')); *dot = 0)
        value = json_pack("{s:o}", dot + 1, value);
    return json_pack("{s:o}", key, value);
}

json_t *cli_values_read(struct cli *cli, int argc, char **argv)
{
    const char *file = cli_option(cli, "file");
    json_t *values = file ? cli_file_object(cli, file) : json_in(&cli->arena, json_object());
    if (!values)
        return NULL;
    json_t *seen = json_in(&cli->arena, json_object());
    for (int i = 0; i < argc; i++)
        cli_key_note(cli, seen, argv[i]);
    bool good = file || argc;
    for (int i = 0; good && i < argc; i++)
        good = json_object_update_recursive(values, json_in(&cli->arena, assignment_read(cli, argv[i]))) == 0;
    if (!good)
        cli_say("expected arguments of the form KEY=VALUE, or --file");
    return good ? values : NULL;
}

static int values_put(struct cli *cli, const char *path, int argc, char **argv)
{
    json_t *values = cli_values_read(cli, argc, argv);
    return values ? cli_do(cli, "PUT", path, json_incref(values)) : CLI_USAGE;
}

int cli_settings_show(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, "/settings", NULL, NULL);
}

int cli_settings_set(struct cli *cli, int argc, char **argv)
{
    return values_put(cli, cli_path(cli, "settings", argv[0], ""), argc - 1, argv + 1);
}

/* --- cooldown --- */

/* The global settings do not show the cooldown that the quick start or a proxy itself turns on. */
int cli_cooldown_show(struct cli *cli, int argc, char **argv)
{
    enum { NAMES_SHOWN = 10 };
    struct arena *a = &cli->arena;
    int code = cli_get(cli, "/cooldown/config", NULL, NULL), status;
    json_t *names = json_in(a, json_object()), *proxy;
    size_t i;

    if (code != CLI_OK || cli->json)
        return code;
    const json_t *overview = json_in(a, cli_call(cli, "GET", "/cooldown/overview", NULL, &status));
    json_array_foreach (json_object_get(overview, "repos"), i, proxy)
        json_object_set_new(
            names, arena_printf(a, "%s (%s)", json_get_text(proxy, "name"), json_get_text(proxy, "cooldown")),
            json_null());
    if (json_object_size(names) > 0)
        cli_say_tamed("these proxies have a cooldown: %s", json_keys_text(a, names, NAMES_SHOWN));
    return CLI_OK;
}

int cli_cooldown_set(struct cli *cli, int argc, char **argv)
{
    return values_put(cli, "/cooldown/config", argc, argv);
}

int cli_cooldown_blocked(struct cli *cli, int argc, char **argv)
{
    return cli_pages_show(cli, "/cooldown/blocked",
                          (const char *const[]){ "REPOSITORY:repo", "PACKAGE:package_name", "VERSION:version",
                                                 "UNTIL:blocked_until", "REASON:reason", NULL });
}

int cli_cooldown_fixes(struct cli *cli, int argc, char **argv)
{
    return cli_pages_show(cli, "/cooldown/fixes",
                          (const char *const[]){ "PACKAGE:package", "FIX:version", "SEVERITY:severity",
                                                 "ADVISORIES:advisories", "DOWNLOADED:downloaded",
                                                 "UNTIL:until", "TO ALLOW IT:command", NULL });
}

int cli_advisory_preview(struct cli *cli, int argc, char **argv)
{
    static const char prefix[] = "advisories.";
    struct strbuf path = strbuf_in(&cli->arena);
    struct arena *a = &cli->arena;
    int code;

    strbuf_puts(&path, cli_path(cli, "repositories", argv[0], "/advisory-preview"));
    for (int i = 1; i < argc; i++) {
        const char *key = argv[i], *sign = strchr(key, '=');
        if (!sign) {
            cli_say("'%s' must be KEY=VALUE, such as refuse_from=high", key);
            return CLI_USAGE;
        }
        if (strncmp(key, prefix, strlen(prefix)) == 0)
            key += strlen(prefix);
        strbuf_printf(&path, "%c%s=%s", i == 1 ? '?' : '&',
                      cli_escape(cli, arena_strndup(a, key, (size_t)(sign - key))),
                      cli_escape(cli, sign + 1));
    }
    json_t *answer = cli->result = json_in(a, cli_must(cli, "GET", path.text, NULL, &code));
    if (!answer || cli->json)
        return code;
    cli_table(json_object_get(answer, "items"),
              (const char *const[]){ "PACKAGE:package", "VERSION:version", "ADVISORIES:advisories",
                                     "DOWNLOADS:downloads", "BY:downloaders", NULL });
    if (json_is_true(json_object_get(answer, "hasMore")))
        cli_say("warning: the rule blocks more versions than are shown here");
    if (!json_is_true(json_object_get(answer, "complete")))
        cli_say("warning: the download history does not cover the whole period");
    if (!json_is_true(json_object_get(answer, "has_advisories")))
        cli_say("warning: the server has no advisories for this format");
    return code;
}

/* --- storages --- */

int cli_storage_list(struct cli *cli, int argc, char **argv)
{
    return cli_get(cli, "/storages", NULL,
                   (const char *const[]){ "NAME:name", "FILES:files", "BYTES:bytes", "KEY:key_id",
                                          "CONFIGURATION:config", "DELETED:deleted_bytes", NULL });
}

int cli_storage_put(struct cli *cli, int argc, char **argv)
{
    bool is_dry_run = cli_option(cli, "dry-run") != NULL;
    const char *path = cli_path(cli, "storages", argv[0], cli_option(cli, "force") ? "?force=true" : "");

    if (is_dry_run)
        path = arena_printf(&cli->arena, "%s%cdry_run=true", path, strchr(path, '?') ? '&' : '?');
    int code = values_put(cli, path, argc - 1, argv + 1);
    if (code == CLI_OK && is_dry_run)
        cli_say("dry run: these settings would be accepted");
    return code;
}

int cli_storage_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "storages", argv[0], ""), NULL);
}

/* --- sign-in providers --- */

int cli_provider_list(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *answer = json_in(&cli->arena, cli_must(cli, "GET", "/auth-providers", NULL, &code));
    json_t *providers = json_object_get(answer, "providers");

    if (!providers)
        return code;
    if (json_object_get(answer, "comparison_failure"))
        cli_say("warning: directory sync keeps failing; run `pantera status` to see the error");
    return cli_show(
        cli, json_incref(providers),
        (const char *const[]){ "ID:id", "KIND:type", "ENABLED:enabled", "CONFIGURATION:config", NULL });
}

int cli_provider_add(struct cli *cli, int argc, char **argv)
{
    json_t *config = cli_values_read(cli, argc - 1, argv + 1);
    return config ? cli_do(cli, "POST", "/auth-providers",
                           json_pack("{s:s, s:O}", "type", argv[0], "config", config))
                  : CLI_USAGE;
}

/* The API replaces the whole configuration, and keeps a secret that it gets back masked. */
int cli_provider_set(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    json_t *changes = cli_values_read(cli, argc - 1, argv + 1);

    if (!changes)
        return CLI_USAGE;
    struct cli_request get = { .method = "GET",
                               .path = cli_path(cli, "auth-providers", argv[0], ""),
                               .precedes_change = true };
    json_t *provider = json_in(a, cli_send(cli, &get)), *config = json_object_get(provider, "config");
    int code = cli_report(cli, &get, provider);
    if (code != CLI_OK)
        return code;
    json_object_update_recursive(config, changes);
    struct cli_request put = { .method = "PUT",
                               .path = cli_path(cli, "auth-providers", argv[0], "/config"),
                               .text = json_text(a, json_incref(config)) };
    put.headers[0] = get.etag ? arena_printf(a, "If-Match: %s", get.etag) : NULL;
    return cli_transfer(cli, put);
}

/* The stored configuration of that type with `changes`, or only these if there is no such provider. */
static json_t *provider_draft(struct cli *cli, const char *type, json_t *changes, int *ret_exit)
{
    json_t *all = json_in(&cli->arena, cli_must(cli, "GET", "/auth-providers", NULL, ret_exit)), *provider;
    size_t i;
    json_array_foreach (json_object_get(all, "providers"), i, provider)
        if (strcmp(json_get_text(provider, "type"), type) == 0) {
            json_object_update_recursive(json_object_get(provider, "config"), changes);
            return json_object_get(provider, "config");
        }
    return all ? changes : NULL;
}

int cli_provider_test(struct cli *cli, int argc, char **argv)
{
    const char *name = cli_option(cli, "name"), *password = NULL;
    json_t *config = NULL;
    int code = CLI_USAGE;
    if ((argc > 1 || cli_option(cli, "file")) && (!(config = cli_values_read(cli, argc - 1, argv + 1)) ||
                                                  !(config = provider_draft(cli, argv[0], config, &code))))
        return code;
    if (cli_option(cli, "with-password") &&
        !(password = cli_password(cli, "Directory password", "PANTERA_DIRECTORY_PASS", false)))
        return CLI_USAGE;
    json_t *body = json_pack("{s:s, s:O*, s:s*, s:s*}", "type", argv[0], "config", config, "name", name,
                             "password", password);
    json_t *answer = json_in(&cli->arena, cli_must(cli, "POST", "/auth-providers/test", body, &code));
    if (!answer)
        return code;
    cli_show(cli, json_incref(json_object_get(answer, "steps")),
             (const char *const[]){ "STEP:step", "OK:ok", "DETAIL:detail", NULL });
    if (json_is_true(json_object_get(answer, "ok")))
        return CLI_OK;
    cli_say("the test failed; see the table for the step that failed");
    return CLI_FAILED;
}

static const char *identity_path(struct cli *cli, const char *type, const char *user)
{
    return cli_path(cli, "users", user, cli_path(cli, "identities", type, ""));
}

int cli_provider_link(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "PUT", identity_path(cli, argv[0], argv[1]), json_pack("{s:s}", "subject", argv[2]));
}

int cli_provider_unlink(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", identity_path(cli, argv[0], argv[1]), NULL);
}

static int provider_toggle(struct cli *cli, const char *id, bool enabled)
{
    return cli_do(cli, "PUT", cli_path(cli, "auth-providers", id, "/toggle"),
                  json_pack("{s:b}", "enabled", enabled));
}

int cli_provider_enable(struct cli *cli, int argc, char **argv)
{
    return provider_toggle(cli, argv[0], true);
}

int cli_provider_disable(struct cli *cli, int argc, char **argv)
{
    return provider_toggle(cli, argv[0], false);
}

int cli_provider_delete(struct cli *cli, int argc, char **argv)
{
    return cli_do(cli, "DELETE", cli_path(cli, "auth-providers", argv[0], ""), NULL);
}
