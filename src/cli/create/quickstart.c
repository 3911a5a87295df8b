/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera repo quickstart`. The server creates the repositories; this file finds the upstream, and then runs
 * `pantera setup`. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/sign/distributions.h"
#include "src/cli/create/registries.h"
#include "src/cli/create/remotes.h"
#include "src/cli/import/import.h"
#include "src/cli/usage/usage.h"

/* --- the upstream --- */

static bool proxy_exists(struct cli *cli, const char *name)
{
    int status;

    json_decref(cli_call(cli, "GET", cli_path(cli, "repositories", name, "-proxy"), NULL, &status));
    return status == 200;
}

static void upstreams_suggest(struct cli *cli, const char *format)
{
    int status;
    json_t *answer = json_in(&cli->arena, cli_call(cli, "GET", "/quickstart", NULL, &status)), *row;
    json_t *presets = json_object_get(answer, "presets");
    size_t i;

    json_array_foreach (json_object_get(answer, "formats"), i, row)
        if (strcmp(json_get_text(row, "format"), format) == 0 && json_string_at(row, "suggested_url"))
            cli_say_tamed("The server's own client uses %s", json_get_text(row, "suggested_url"));
    json_array_extend(presets, json_object_get(answer, "built_in"));
    json_array_foreach (presets, i, row)
        if (strcmp(json_get_text(row, "format"), format) == 0)
            cli_say_tamed("or use --preset '%s' for %s", json_get_text(row, "name"),
                          json_get_text(row, "url"));
}

/* Adds the upstream that the local client uses. False: there is none; the error was printed. */
static bool upstream_find(struct cli *cli, const struct format *known, json_t *body)
{
    const json_t *own_urls = json_in(&cli->arena, json_pack("[s, s]", cli->url, import_repo_url(cli)));
    const char *command = known->clients->upstream_command;
    enum registries_origin origin;
    const char *url =
        json_string_value(json_array_get(registries_of_client(&cli->arena, known, own_urls, &origin), 0));

    if (url) {
        if (origin == REGISTRIES_CONFIGURED)
            cli_say("Using %s as the upstream (from your client's configuration).", url);
        else
            cli_say("Using %s as the upstream (your client's registry before you switched to Pantera).", url);
        json_object_set_new(body, "remotes", json_pack("[{s:s}]", "url", url));
        return true;
    }
    if (origin == REGISTRIES_EARLIER)
        cli_say("Your client already points to Pantera, and Pantera cannot use itself as an upstream. "
                "To use an existing repository, run `pantera setup CLIENT REPOSITORY`.");
    else if (command)
        cli_say("Could not find your client's registry, because `%s` did not print a URL.", command);
    cli_say("Specify the upstream with --remote URL.");
    upstreams_suggest(cli, known->name);
    return false;
}

/* The server may run in a container without keyrings, so a distribution's mirror gets this machine's. */
static void distribution_keys_add(struct cli *cli, const struct format *known, const json_t *body)
{
    json_t *remote;
    size_t i;

    distributions_load(known->rules.distributions);
    json_array_foreach (json_object_get(body, "remotes"), i, remote) {
        const char *url = json_get_text(remote, "url");
        const char *keys = distributions_keys(&cli->arena, known->rules.distributions, url);
        if (!*keys || strncasecmp(url, "http:", strlen("http:")) != 0)
            continue;
        cli_say("Using this machine's distribution keys to verify %s. If someone else signs it, run `pantera "
                "repo edit PROXY --remote-key FILE`.",
                url);
        json_object_set_new(remote, "public_key", json_string(keys));
    }
}

/* The body of POST /quickstart. NULL: the error was printed. */
static json_t *request_of(struct cli *cli, const char *format)
{
    const struct format *known = format_find(format);
    const char *name = cli_option(cli, "name"), *preset = cli_option(cli, "preset");
    json_t *remotes, *body;

    if (!remotes_from_options(cli, &remotes))
        return NULL;
    body = json_in(&cli->arena, json_pack("{s:s, s:s*, s:s*, s:s*, s:O*, s:b}", "format", format, "name",
                                          name, "preset", preset, "storage", cli_option(cli, "storage"),
                                          "remotes", remotes, "force", cli_option(cli, "force") != NULL));
    /* The server names the formats if it does not know this one. After a first run, the local client uses the
     * group, so a second run must not ask it again. */
    if (!remotes && !preset && known && !proxy_exists(cli, name ? name : format) &&
        !upstream_find(cli, known, body))
        return NULL;
    if (cli_option(cli, "revive-grants"))
        json_object_set_new(body, "revive_grants", json_true());
    if (cli_option(cli, "trust-http"))
        json_object_set_new(body, "trust_http", json_true());
    else if (known && !cli_option(cli, "remote-key"))
        distribution_keys_add(cli, known, body);
    return remotes_key_add(cli, json_object_get(body, "remotes")) ? body : NULL;
}

/* --- the malware feed --- */

/* NULL: the server offers none. */
static const char *feed_offered(struct cli *cli, const char *format)
{
    int status;
    json_t *answer = json_in(&cli->arena, cli_call(cli, "GET", "/quickstart", NULL, &status)), *row;
    size_t i;

    json_array_foreach (json_object_get(answer, "formats"), i, row)
        if (strcmp(json_get_text(row, "format"), format) == 0)
            return json_string_at(row, "malware_feed");
    return NULL;
}

/* Adds the wanted feed to the request. Returns the offer if nobody has accepted it, or NULL. */
static const char *feed_choose(struct cli *cli, json_t *body)
{
    const char *url = cli_option(cli, "malware-feed");
    const char *offer = url ? NULL : feed_offered(cli, json_get_text(body, "format"));

    if (offer && cli_ask(cli, "Block known malware? The server will follow the advisories of osv.dev.", true))
        url = offer;
    if (url && strcmp(url, "none") != 0)
        json_object_set_new(body, "malware_feed", json_string(url));
    return url ? NULL : offer;
}

/* --- afterwards --- */

static void protection_print(struct cli *cli, const json_t *body, const json_t *answer, const char *offer)
{
    const struct format *known = format_find(json_get_text(answer, "format"));

    if (json_string_at(answer, "cooldown"))
        cli_say_tamed("New upstream versions are held back for %s, because most malware is found by then. To "
                      "get one sooner, run "
                      "`pantera allow`. To change that, run `pantera cooldown set`.",
                      json_get_text(answer, "cooldown"));
    else if (known && known->clients->starts_with_cooldown)
        cli_say_tamed("This proxy has no cooldown. To hold new versions back, run `pantera repo edit %s "
                      "--set cooldown.duration=1d`.",
                      json_get_text(answer, "proxy"));
    if (json_string_at(body, "malware_feed"))
        cli_say("Known malware is blocked once the feed has been read; see `pantera advisory sources`. If a "
                "report is wrong, run "
                "`pantera allow --override-blocks`.");
    else if (offer)
        cli_say_tamed("To block known malware too, run this command again with --malware-feed %s", offer);
}

static void repositories_print(const json_t *answer)
{
    static const char *const kinds[][2] = { { "hosted", "stores your own packages" },
                                            { "proxy", "caches the upstream" },
                                            { "group", "combines both repositories and accepts uploads" } };
    const json_t *created;
    size_t k;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *name = json_get_text(answer, kinds[i][0]), *done = "found";
        json_array_foreach (json_object_get(answer, "created"), k, created)
            if (json_equal(created, json_object_get(answer, kinds[i][0])))
                done = "created";
        printf("%s %s, which %s\n", done, name, kinds[i][1]);
    }
    fflush(stdout);
}

/* Runs `pantera setup` for --client, or for the format's usual client. */
static int client_set_up(struct cli *cli, const char *group)
{
    struct arena *a = &cli->arena;
    const char *client = cli_option(cli, "client");
    int code;

    if (!client) {
        const json_t *setup =
            json_in(a, cli_must(cli, "GET", cli_path(cli, "repositories", group, "/setup"), NULL, &code));
        if (!setup)
            return code;
        client = json_get_text(json_array_get(json_object_get(setup, "clients"), 0), "name");
    }
    char *words[] = { arena_strdup(a, client), arena_strdup(a, group) };
    return cli_setup(cli, 2, words);
}

int cli_repo_quickstart(struct cli *cli, int argc, char **argv)
{
    int code = cli_sign_in_or_ask(cli);
    json_t *body = code ? NULL : request_of(cli, text_lower(&cli->arena, argv[0]));

    if (!body)
        return code ? code : CLI_USAGE;
    const char *offer = feed_choose(cli, body);
    const json_t *answer =
        json_in(&cli->arena, cli_must(cli, "POST", "/quickstart", json_incref(body), &code));
    if (!answer) {
        if (code == CLI_FAILED)
            cli_say("Nothing was created. To choose another name, upstream or credentials, see "
                    "`pantera help repo quickstart`.");
        format_suggest(cli, argv[0]);
        return code;
    }
    if (cli->json) {
        cli_print_json(answer);
        return CLI_OK;
    }
    repositories_print(answer);
    protection_print(cli, body, answer, offer);
    return cli_option(cli, "no-setup") ? CLI_OK : client_set_up(cli, json_get_text(answer, "group"));
}
