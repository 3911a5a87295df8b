/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the remotes of a repository's configuration, and reads them. */
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "pantera/base/json.h"
#include "pantera/base/field.h"
#include "pantera/base/url_mask.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/secret.h"

enum { TEXT_MOST = 4096, PRIORITY_MOST = 1000000 };

/* --- checking --- */

static enum err url_check(const char *url, struct why *why)
{
    struct arena a;
    struct client_url parsed;
    enum err e = OK;
    if (!url || !*url || strlen(url) > TEXT_MOST)
        return fail_input(why, "url", "'remotes[].url' is required and must be a URL");
    arena_init(&a);
    if (client_url(&a, NULL, url, &parsed, why) != OK)
        e = fail_input(why, "url",
                       "'remotes[].url' must be a URL like https://host/path, without credentials; set "
                       "'username' and 'password' instead");
    else if (strpbrk(url, "?#"))
        e = fail_input(why, "url", "'remotes[].url' cannot have a query string or a fragment");
    arena_release(&a);
    return e;
}

/* Google's registries take a JSON file as the password. In other passwords, a line break is a slip. */
static bool is_key_file(const char *text)
{
    json_t *file = json_read(text, strlen(text), 0, NULL);
    bool is_object = json_is_object(file);
    json_decref(file);
    return is_object;
}

static enum err text_check(const char *key, const json_t *value, struct why *why)
{
    const char *text = json_string_value(value);
    if (!text || strlen(text) > TOKEN_TEXT_MOST)
        return fail_input(why, key, "'remotes[].%s' must be a string of at most %d bytes", key,
                          TOKEN_TEXT_MOST);
    if (strcmp(key, "password") == 0 && is_key_file(text))
        return OK;
    for (const char *c = text; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            return fail_input(why, key, "'remotes[].%s' contains a control character", key);
    if (strcmp(key, "username") == 0 && strchr(text, ':')) /* RFC 7617 §2 */
        return fail_input(why, "username", "'remotes[].username' cannot contain a colon");
    if (strcmp(key, "token") == 0 && !header_text(text))
        return fail_input(why, "token", "'remotes[].token' can only contain visible ASCII characters");
    return OK;
}

static enum err host_check(const char *key, const json_t *value, struct why *why)
{
    const char *host = json_string_value(value);
    struct arena a;
    struct client_url url;
    arena_init(&a);
    bool good = host && strlen(host) < 256 &&
                !client_url(&a, NULL, arena_printf(&a, "https://%s/", host), &url, NULL) &&
                strcmp(url.host, host) == 0;
    arena_release(&a);
    return good ? OK
                : fail_input(why, "auth_host",
                             "'remotes[].auth_host' must be a lowercase host name, such as auth.example.com");
}

static enum err cache_check(const char *key, const json_t *cache, struct why *why)
{
    if (json_object_size(cache) == 1 && json_is_true(json_object_get(cache, "enabled")))
        return OK;
    return fail_input(why, "cache",
                      "'remotes[].cache' must be {\"enabled\": true}, because a proxy always caches");
}

static enum err address_check(const char *key, const json_t *value, struct why *why)
{
    return url_check(json_string_value(value), why);
}

/* The format checks the keys themselves. */
static enum err armor_check(const char *key, const json_t *value, struct why *why)
{
    enum { KEYS_BYTES_MAX = 256 << 10 };

    if (!json_is_string(value) || json_string_length(value) > KEYS_BYTES_MAX)
        return fail_input(why, key, "'remotes[].%s' must be a string of at most %d bytes", key,
                          KEYS_BYTES_MAX);
    return OK;
}

static const struct field remote_keys[] = {
    { "url", FIELD_TEXT, .check = address_check },
    { "username", FIELD_TEXT, .check = text_check },
    { "password", FIELD_TEXT, .check = text_check },
    { "token", FIELD_TEXT, .check = text_check },
    { "cache", FIELD_OBJECT, .check = cache_check },
    { "priority", FIELD_NUMBER, .least = -PRIORITY_MOST, .most = PRIORITY_MOST },
    { "auth_host", FIELD_TEXT, .check = host_check },
    { "refuses_unknown", FIELD_SWITCH },
    { "aws", FIELD_SWITCH },
    { "public_key", FIELD_TEXT, .check = armor_check },
    { 0 },
};
static const struct fields remote_table = { remote_keys, .owner = "a remote" };

static enum err remote_check(const json_t *remote, struct why *why)
{
    enum err e;
    if (!json_is_object(remote))
        return fail(why, ERR_BAD_REQUEST, "'remotes' must be a list of objects with a 'url'");
    if ((e = fields_check(&remote_table, remote, why)))
        return e;
    if (!json_object_get(remote, "url"))
        return url_check(NULL, why);
    if (json_object_get(remote, "password") && !json_object_get(remote, "username"))
        return fail_input(why, "password", "'remotes[].password' requires a 'username'");
    if (json_object_get(remote, "token") && json_object_get(remote, "username"))
        return fail_input(why, "token", "a remote can have a 'token' or a 'username', but not both");
    if (json_flag_at(remote, "aws") &&
        (json_object_get(remote, "token") || json_object_get(remote, "username") ||
         json_object_get(remote, "auth_host")))
        return fail_input(why, "aws", "a remote with 'aws' cannot have a 'username', 'token' or 'auth_host'");
    return OK;
}

/* The `field` for a wrong URL of a further remote is that remote itself. */
static enum err remote_refuse(size_t index, const struct why *mistake, struct why *why)
{
    if (index == 0)
        return fail_input(why, CULPRIT("remotes[0].%s", mistake->culprit), "%s", mistake->text);
    const char *key = strcmp(mistake->culprit, "url") == 0 ? "" : mistake->culprit;
    return fail_input(why, CULPRIT("remotes[%zu].%s", index, key), "'remotes[%zu]': %s", index,
                      mistake->text);
}

enum err upstream_check(const json_t *repo, struct why *why)
{
    const json_t *remotes = json_object_get(repo, "remotes"), *remote;
    size_t i;
    if (!json_is_array(remotes) || !json_array_size(remotes))
        return fail_missing(why, "remotes", "'remotes' is required and must be a list of {\"url\": ...}");
    if (json_array_size(remotes) > UPSTREAM_REMOTES)
        return fail(why, ERR_BAD_REQUEST, "a proxy can have at most %d remotes", UPSTREAM_REMOTES);
    json_array_foreach ((json_t *)remotes, i, remote) {
        const char *url;
        struct why cause = { "" };
        if (remote_check(remote, &cause))
            return remote_refuse(i, &cause, why);
        /* The URL tells which remote a masked secret belongs to (meta/secret.h). */
        url = json_string_value(json_object_get(remote, "url"));
        for (size_t k = 0; k < i; k++)
            if (strcmp(url, json_string_value(json_object_get(json_array_get(remotes, k), "url"))) == 0)
                return fail(why, ERR_BAD_REQUEST, "duplicate remote");
    }
    return OK;
}

/* --- reading --- */

static const char *text_of(struct arena *a, const json_t *remote, const char *key)
{
    const char *text = json_string_value(json_object_get(remote, key));
    return text && *text ? arena_strdup(a, text) : NULL;
}

static bool remote_read(struct arena *a, const json_t *from, struct upstream_remote *ret)
{
    struct client_url url;
    const char *text = json_string_value(json_object_get(from, "url"));
    if (!text || client_url(a, NULL, text, &url, NULL) != OK)
        return false;
    size_t n = strcspn(url.text, "?#");
    while (n && url.text[n - 1] == '/')
        n--;
    *ret = (struct upstream_remote){
        .url = arena_strndup(a, url.text, n),
        .username = text_of(a, from, "username"),
        .password = text_of(a, from, "password"),
        .token = text_of(a, from, "token"),
        .auth_host = text_of(a, from, "auth_host"),
        .public_key = text_of(a, from, "public_key"),
        .refuses_unknown = json_is_true(json_object_get(from, "refuses_unknown")),
        .aws = json_flag_at(from, "aws"),
        .priority = (int)json_integer_value(json_object_get(from, "priority")),
    };
    return true;
}

void upstream_remote_complete(struct upstream_remote *remote, const char *type)
{
    const struct upstream_preset *preset = type_preset(type, remote->url);

    remote->token_prefix = type_token_prefix(type);
    if (preset && !remote->auth_host)
        remote->auth_host = preset->token_host;
}

static void insert(struct upstream_remote *list, unsigned count, const struct upstream_remote *one)
{
    unsigned at = count;
    for (; at && list[at - 1].priority < one->priority; at--)
        list[at] = list[at - 1];
    list[at] = *one;
}

enum err upstream_remotes(struct arena *a, const json_t *config, const struct seal_key *key, const char *aad,
                          struct upstream_remote **ret, unsigned *ret_count, struct why *why)
{
    json_t *copy = json_deep_copy(json_object_get(json_object_get(config, "repo"), "remotes"));
    enum err e = copy ? secrets_unseal(a, key, aad, copy, why) : OK;
    unsigned count = 0;
    struct upstream_remote one;
    json_t *remote;
    size_t i;
    *ret = arena_alloc(a, UPSTREAM_REMOTES * sizeof **ret);
    json_array_foreach (copy, i, remote) {
        if (!e && url_is_masked(a, json_get_text(remote, "url")))
            e = fail(why, ERR_FORBIDDEN, "a URL was encrypted with a different cluster key; enter it again");
        if (!e && count < UPSTREAM_REMOTES && remote_read(a, remote, &one))
            insert(*ret, count++, &one);
    }
    *ret_count = count;
    json_decref(copy);
    return e;
}
