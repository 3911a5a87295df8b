/* SPDX-License-Identifier: Apache-2.0 */
/* Asks package clients for their registries, with the commands in pantera/format/clients.h. The last answer
 * of each client that did not lead to Pantera is remembered, as {FORMAT: [URL]}. */
#include "src/cli/create/registries.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"
#include "pantera/format/clients.h"
#include "src/cli/create/shell.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"

#define MEMORY "~/.config/pantera/registries.json"

enum { QUICK_TIMEOUT_MS = 20000, TIMEOUT_MS = 600000 };

/* --- URLs --- */

static json_t *urls_find(struct arena *a, const char *output)
{
    json_t *urls = json_in(a, json_array());

    for (const char *at = output; (at = strstr(at, "http"));) {
        if (!url_is_web(at)) {
            at++;
            continue;
        }
        char *url = arena_strndup(a, at, strcspn(at, " \t\r\n\"'<>),|\x1b"));
        at += strlen(url);
        if (text_has_suffix(url, "]") && !strchr(url, '['))
            url[strlen(url) - 1] = '\0'; /* the end of a list, not of an IPv6 address */
        /* Everybody who reads a proxy would use these personal credentials, so they need an option. */
        json_t *bare = json_in(a, json_string(url_without_credentials(a, url, NULL)));
        bool is_placeholder = strcmp(url, "http://0.0.0.0/") == 0; /* Maven's mirror that blocks plain HTTP */
        if (bare && !is_placeholder && !merge_has_item(urls, bare))
            json_array_append(urls, bare);
    }
    return urls;
}

bool registry_is_on_loopback(const struct client_url *url)
{
    struct address address;

    if (!address_parse(url->host, &address))
        return strcmp(url->host, "localhost") == 0 || text_has_suffix(url->host, ".localhost");
    const char *kind = address_special(&address);
    return kind && strcmp(kind, "loopback") == 0;
}

/* Below a sub-path, the same host can have other registries. */
static bool is_below(struct arena *a, const struct client_url *url, const struct client_url *base)
{
    bool both_on_loopback = registry_is_on_loopback(url) && registry_is_on_loopback(base);
    const char *path = url_parts(a, url->text).path, *prefix = url_parts(a, base->text).path;
    size_t length = strlen(prefix);

    while (length > 0 && prefix[length - 1] == '/')
        length--;
    if (strncmp(path, prefix, length) != 0 || (path[length] != '/' && path[length] != '\0'))
        return false;
    return url->port == base->port && (both_on_loopback || strcmp(url->host, base->host) == 0);
}

/* An earlier trial may have had other ports. A Pantera on another machine is a registry like any other. */
static bool is_pantera(struct arena *a, const char *text, const json_t *own_urls)
{
    struct client_url url, own;

    if (client_url(a, NULL, text, &url, NULL) != OK)
        return false;
    for (size_t i = 0; i < json_array_size(own_urls); i++)
        if (client_url(a, NULL, json_string_value(json_array_get(own_urls, i)), &own, NULL) == OK &&
            is_below(a, &url, &own))
            return true;
    return registry_is_on_loopback(&url) && setup_journal_has_host(a, url_parts(a, text).authority);
}

/* --- what a client used before --- */

/* A client that only adds Pantera to its sources still prints the others. */
static json_t *registries_choose(struct arena *a, const char *format, const char *output,
                                 const json_t *own_urls, enum registries_origin *ret_origin)
{
    json_t *printed = urls_find(a, output), *others = json_in(a, json_array()), *url;
    json_t *memory = setup_notes_read(a, MEMORY);
    size_t i;

    json_array_foreach (printed, i, url)
        if (!is_pantera(a, json_string_value(url), own_urls))
            json_array_append(others, url);
    if (json_equal(others, printed)) {
        *ret_origin = REGISTRIES_CONFIGURED;
        if (json_array_size(others) && !json_equal(others, json_object_get(memory, format))) {
            json_object_set(memory, format, others);
            (void)setup_notes_write(a, MEMORY, memory);
        }
        return others;
    }
    *ret_origin = REGISTRIES_EARLIER;
    json_t *earlier = json_in(a, json_array());
    json_array_foreach (json_object_get(memory, format), i, url)
        if (json_is_string(url) && !is_pantera(a, json_string_value(url), own_urls))
            json_array_append(earlier, url);
    json_array_extend(earlier, others);
    return earlier;
}

json_t *registries_of_client(struct arena *a, const struct format *format, const json_t *own_urls,
                             enum registries_origin *ret_origin)
{
    const char *command = format->clients->upstream_command;
    const char *output = command ? shell_run_all(a, &command, 1, TIMEOUT_MS)[0] : "";

    return registries_choose(a, format->name, output ? output : "", own_urls, ret_origin);
}

json_t *registries_of_all_clients(struct arena *a, const json_t *own_urls)
{
    json_t *all = json_in(a, json_object());
    enum registries_origin origin;
    size_t count = 0;

    while (format_at(count))
        count++;
    const char **commands = (const char **)arena_alloc(a, (count + 1) * sizeof *commands);
    for (size_t i = 0; i < count; i++) {
        const struct format_clients *clients = format_at(i)->clients;
        commands[i] = clients->quick_upstream_command;
        if (!commands[i])
            commands[i] = clients->upstream_command ? clients->upstream_command : "true";
    }
    const char **outputs = shell_run_all(a, commands, count, QUICK_TIMEOUT_MS);
    for (size_t i = 0; i < count; i++) {
        const char *name = format_at(i)->name;
        if (outputs[i])
            json_object_set(all, name, registries_choose(a, name, outputs[i], own_urls, &origin));
        else
            cli_say(
                "warning: the %s client timed out, so its registry was not added to the allowed upstreams",
                name);
    }
    return all;
}
