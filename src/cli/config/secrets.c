/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces references to environment variables and files by their values, and keeps these values out of
 * messages, because they can be secrets. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/url_token.h"
#include "pantera/meta/secret.h"
#include "src/cli/config/config.h"

#define FILE_PREFIX "file:"
#define VARIABLE_BYTES "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
enum { SECRET_PART_MIN = 8 };

bool config_is_secret(const struct config_item *o, const char *key)
{
    return config_kinds[o->kind].has_secrets && secret_key(key);
}

bool config_is_address(const struct config_item *o, const char *key)
{
    return strcmp(key, o->kind == CONFIG_SETTING ? "sources" : "url") == 0;
}

/* The URL of a chat's webhook is enough to post there. Other URLs are only secret if they have a token. */
bool config_is_secret_address(const struct config_item *o, const char *key, const char *url)
{
    if (!url || !config_is_address(o, key))
        return false;
    return o->kind == CONFIG_WEBHOOK || url_has_token(url) || url_has_credentials(url);
}

bool config_has_reference(const char *text)
{
    for (const char *at = text; at && (at = strstr(at, "${")); at++)
        if (at == text || at[-1] != '$')
            return true;
    return false;
}

static bool text_is_usable(const char *text)
{
    return text[strspn(text, "\r\n")] && utf8_valid(text, strlen(text));
}

/* A relative path begins at the folder of the document. */
static const char *file_value(struct config_run *run, const struct config_item *o, const char *name,
                              struct why *why)
{
    int folder_length = *name == '/' ? 0 : (int)(path_file_name(o->file->path) - o->file->path);
    const char *path = arena_printf(run->arena, "%.*s%s", folder_length, o->file->path, name), *text;
    struct why reason = { "it is empty or not valid UTF-8" };

    if (cli_file_text(run->cli, path, &text, &reason) == OK && text_is_usable(text))
        return text;
    fail(why, ERR_NOT_FOUND, "the file %s: %s", path, reason.text);
    return NULL;
}

/* CI systems give an empty variable for a secret that they do not have. */
static const char *variable_value(const char *name, struct why *why)
{
    const char *text = getenv(name);

    if (text && text_is_usable(text))
        return text;
    fail(why, ERR_NOT_FOUND, "the variable %s is %s", name, text ? "empty or not valid UTF-8" : "not set");
    return NULL;
}

enum err config_expand(struct config_run *run, struct config_item *o, const char *text, const char **ret,
                       struct why *why)
{
    struct strbuf expanded = strbuf_in(run->arena);

    for (const char *start; (start = strstr(text, "${"));) {
        strbuf_add(&expanded, text, (size_t)(start - text));
        if (start > text && start[-1] == '$') {
            text = start + 1;
            continue;
        }
        const char *end = strchr(start, '}');
        const char *name = end ? arena_strndup(run->arena, start + 2, (size_t)(end - start - 2)) : "";
        bool is_file = strncmp(name, FILE_PREFIX, strlen(FILE_PREFIX)) == 0;
        if (!end || !*name || (!is_file && name[strspn(name, VARIABLE_BYTES)]))
            return fail(why, ERR_BAD_REQUEST, "expected ${NAME} or ${file:PATH}; write $${ for a literal ${");
        const char *value =
            is_file ? file_value(run, o, name + strlen(FILE_PREFIX), why) : variable_value(name, why);
        if (!value)
            return ERR_NOT_FOUND;
        size_t length = strlen(value);
        while (length && strchr("\r\n", value[length - 1]))
            length--;
        json_array_append_new(o->secrets, json_stringn(value, length));
        strbuf_add(&expanded, value, length);
        text = end + 1;
    }
    strbuf_puts(&expanded, text);
    *ret = expanded.text;
    return OK;
}

/* How many bytes at the start of `text` are a secret. Parts count, because the server cuts what it quotes. */
static size_t secret_length(const json_t *secrets, const char *text)
{
    const json_t *secret;
    size_t longest = 0, i;

    json_array_foreach (secrets, i, secret)
        for (const char *part = json_string_value(secret); *part; part++) {
            size_t n = 0;
            while (part[n] && tolower((unsigned char)part[n]) == tolower((unsigned char)text[n]))
                n++;
            if (n > longest && (n >= SECRET_PART_MIN || n == json_string_length(secret)))
                longest = n;
        }
    return longest;
}

char *config_without_secrets(struct config_run *run, const struct config_item *o, const char *text)
{
    struct strbuf safe = strbuf_in(run->arena);

    while (*text) {
        size_t length = secret_length(o->secrets, text);
        if (length)
            strbuf_puts(&safe, "***");
        else
            strbuf_add(&safe, text++, 1);
        text += length;
    }
    cli_tame(safe.text);
    return safe.text;
}
