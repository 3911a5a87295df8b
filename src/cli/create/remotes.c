/* SPDX-License-Identifier: Apache-2.0 */
/* Reads upstreams from the command line. */
#include "src/cli/create/remotes.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "src/cli/go/sources.h"

/* --- "https://user:password@host/path" --- */

static json_t *decoded(struct arena *a, const char *text, size_t length)
{
    char *plain = arena_alloc(a, length + 1);
    size_t size;

    return percent_decode(text, length, plain, &size) ? json_text_foreign(plain, size)
                                                      : json_text_foreign(text, length);
}

/* A new remote. Credentials in the URL become keys of their own, which the server stores encrypted. */
static json_t *remote_of(struct arena *a, const char *url)
{
    const char *credentials;
    const char *bare = url_without_credentials(a, url, &credentials);
    json_t *remote = json_pack("{s:o}", "url", json_text_foreign(bare, strlen(bare)));

    if (!credentials)
        return remote;
    const char *colon = strchr(credentials, ':');
    json_object_set_new(remote, "username", decoded(a, credentials, strcspn(credentials, ":")));
    if (colon)
        json_object_set_new(remote, "password", decoded(a, colon + 1, strlen(colon + 1)));
    return remote;
}

/* --- options --- */

static bool credentials_add(struct cli *cli, json_t *remotes)
{
    const char *user = cli_option(cli, "remote-user"), *secret;
    const char *auth_host = cli_option(cli, "remote-auth-host");
    bool has_token = cli_option(cli, "remote-token") != NULL, has_aws = cli_option(cli, "remote-aws") != NULL;
    int ways = (user != NULL) + has_token + has_aws;
    json_t *remote = json_array_get(remotes, 0);

    if (auth_host && !user) {
        cli_say("--remote-auth-host requires --remote-user and --remote URL");
        return false;
    }
    if (!ways)
        return true;
    if (json_array_size(remotes) != 1 || ways > 1) {
        cli_say("credentials need exactly one --remote URL or a --preset, and only one of --remote-aws, "
                "--remote-user and --remote-token");
        return false;
    }
    if (auth_host)
        json_object_set_new(remote, "auth_host", json_text_foreign(auth_host, strlen(auth_host)));
    if (has_aws)
        return json_object_set_new(remote, "aws", json_true()) == 0;
    secret = user ? cli_password(cli, "Upstream password", "PANTERA_REMOTE_PASS", false)
                  : cli_password(cli, "Upstream token", "PANTERA_REMOTE_TOKEN", false);
    if (!secret)
        return false;
    if (user)
        json_object_set_new(remote, "username", json_text_foreign(user, strlen(user)));
    json_object_set_new(remote, user ? "password" : "token", json_text_foreign(secret, strlen(secret)));
    return true;
}

bool remotes_key_add(struct cli *cli, json_t *remotes)
{
    const char *path = cli_option(cli, "remote-key");
    size_t size = 0, i;
    const char *text = path && remotes ? source_text_read(&cli->arena, path, &size) : NULL;
    json_t *remote;

    if (path &&
        (!text || !(strstr(text, "-----BEGIN PGP PUBLIC KEY") || strstr(text, "-----BEGIN PUBLIC KEY")))) {
        cli_say(
            "--remote-key requires an upstream and a readable file with an armored public key. To convert "
            "a binary keyring, run: gpg --no-default-keyring --keyring FILE --export --armor");
        return false;
    }
    json_array_foreach (remotes, i, remote)
        if (text)
            json_object_set_new(remote, "public_key", json_text_foreign(text, size));
    return true;
}

bool remotes_from_options(struct cli *cli, json_t **ret)
{
    const json_t *urls = json_in(&cli->arena, cli_option_list(cli, "remote")), *url;
    size_t i;

    *ret = urls ? json_in(&cli->arena, json_array()) : NULL;
    json_array_foreach (urls, i, url)
        json_array_append_new(*ret, remote_of(&cli->arena, json_string_value(url)));
    if (!urls && cli_option(cli, "preset")) /* The server adds the URL. */
        *ret = json_in(&cli->arena, json_pack("[{}]"));
    return credentials_add(cli, *ret);
}
