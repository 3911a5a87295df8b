/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the placeholders of set-up texts and install commands. Some clients run their configuration as
 * code, and anybody with the permission chooses a repository's name. So these values have the name only
 * percent-encoded or without special characters:
 *
 *   {url}        https://host:8443         {scheme}, {host} with its port, {hostname} without it
 *   {repo_url}   https://host:8443/name    {address} without the scheme, {repo_path} the last segment
 *   {id}         the name, if it has only letters, digits, '-', '_' and '.'
 *   {word}       the same without '.', beginning with a letter; {Word} begins with a capital */
#include "src/formats/common/values.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"

void values_set(json_t *values, const char *name, const char *text)
{
    json_object_set_new(values, name, text ? json_string_nocheck(text) : json_null());
}

void values_set_condition(struct arena *a, json_t *values, const char *name, bool holds)
{
    values_set(values, arena_printf(a, "if_%s", name), holds ? "" : NULL);
}

/* A name that has to change gets a suffix from its hash, so that "a.b" does not take the entries of "a-b". */
const char *values_name(struct arena *a, const char *repo, const char *signs, bool letter_first)
{
    char *name = arena_strdup(a, repo);
    uint32_t hash = 0; /* users' files have these names, so the function must never change */
    bool begins_well;

    for (char *c = name; *c; c++) {
        hash = hash * 31 + (unsigned char)*c;
        if (!isalnum((unsigned char)*c) && !strchr(signs, *c))
            *c = '-';
    }
    begins_well = letter_first ? isalpha((unsigned char)*name) : *name != '-';
    if (begins_well && strcmp(name, repo) == 0)
        return name;
    return arena_printf(a, "%s%s-%04x", begins_well ? "" : "r", name, (unsigned)(hash & 0xffff));
}

json_t *values_of_place(struct arena *a, const struct pull_place *place, const char *repo)
{
    json_t *values = json_in(a, json_object());
    const char *address = url_after_scheme(place->url), *path = percent_encode(a, repo, false);
    const char *scheme = address ? arena_strndup(a, place->url, strcspn(place->url, ":")) : "";
    const char *port = strrchr(place->host, ':'), *word = values_name(a, repo, "-_", true);
    bool has_port = port && !strchr(port, ']');

    values_set(values, "url", place->url);
    values_set(values, "scheme", scheme);
    values_set(values, "host", place->host);
    values_set(values, "hostname",
               has_port ? arena_strndup(a, place->host, (size_t)(port - place->host)) : place->host);
    values_set(values, "repo_url", arena_printf(a, "%s/%s", place->url, path));
    values_set(values, "address", arena_printf(a, "%s/%s", address ? address : place->url, path));
    values_set(values, "repo_path", path);
    values_set(values, "id", values_name(a, repo, "-_.", false));
    values_set(values, "word", word);
    values_set(values, "Word", arena_printf(a, "%c%s", toupper((unsigned char)*word), word + 1));
    values_set_condition(a, values, "http", strcmp(scheme, "http") == 0);
    values_set_condition(a, values, "https", strcmp(scheme, "http") != 0);
    values_set_condition(a, values, "hosted", !place->upstream);
    values_set_condition(a, values, "upstream", place->upstream);
    values_set_condition(a, values, "own", place->own);
    values_set_condition(a, values, "foreign", !place->own);
    return values;
}

const char *values_fill(struct arena *a, const json_t *values, const char *text, size_t length)
{
    struct strbuf filled = strbuf_in(a);

    for (const char *at = text, *end = text + length; at < end; at++) {
        const char *close = *at == '{' ? memchr(at, '}', (size_t)(end - at)) : NULL;
        const json_t *value = close ? json_object_getn(values, at + 1, (size_t)(close - at) - 1) : NULL;

        if (json_is_null(value))
            return NULL;
        if (value) {
            strbuf_puts(&filled, json_string_value(value));
            at = close;
        } else {
            strbuf_add(&filled, at, 1);
        }
    }
    return filled.text;
}
