/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which private addresses this node may use as upstreams. The allow-list consists of
 * meta.http_client.allow_upstreams and the registries that this machine's package clients use, which
 * allow_upstreams_detect finds at the start. Both come from the node's own machine, so no request can
 * change them. An explicitly empty list allows nothing. SIGHUP reloads the configured part. */
#include "src/allow_upstreams.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/api/quickstart.h"
#include "pantera/base/destination.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/client.h"
#include "pantera/upstream.h"
#include "src/cli/create/registries.h"
#include "src/cli/create/shell.h"

#define VARIABLE "PANTERA_HTTP_CLIENT_ALLOW_UPSTREAMS"

enum { RESOLVE_TIMEOUT_MS = 3000 };

static json_t *detected; /* the entries, as keys */

/* --- the registries of this machine's clients --- */

static json_t *own_urls(struct arena *a, const struct config *config)
{
    char machine[DESTINATION_NAME_BYTES] = "";
    json_t *urls = json_in(a, json_array());

    (void)gethostname(machine, sizeof machine - 1);
    const char *const hosts[] = { "localhost", machine, config->host };
    for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++) {
        json_array_append_new(urls, json_sprintf("http://%s:%d", hosts[i], config->port));
        json_array_append_new(urls, json_sprintf("http://%s:%d", hosts[i], config->api_port));
    }
    json_array_append_new(urls, json_string(config->base_url));
    return urls;
}

static const char *with_port(struct arena *a, const char *host, unsigned port)
{
    return arena_printf(a, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);
}

/* `answer` is the output of `getent ahosts`. A mirror often serves its files under a second name, so its
 * addresses are allowed too, but only on the registry's port. Returns how many are private. */
static unsigned addresses_add(struct arena *a, const char *answer, unsigned port)
{
    struct address address;
    unsigned count = 0;

    for (char *lines = arena_strdup(a, answer); lines;) {
        const char *line = strsep(&lines, "\n");
        const char *text = arena_strndup(a, line, strcspn(line, " \t%"));
        if (address_parse(text, &address) && destination_name_covers(&address)) {
            json_object_set_new(detected, with_port(a, text, port), json_null());
            count++;
        }
    }
    return count;
}

/* Returns the entry for the registry, or NULL if it needs none or must not get one. A name that does not
 * resolve may be behind a VPN that is not connected yet. */
static const char *registry_add(struct arena *a, const struct client_url *url, const char *answer)
{
    bool has_usual_port = url->port == (url->secure ? 443 : 80);
    const char *entry = with_port(a, url->host, url->port);
    struct destination destination;

    if (!destination_parse(entry, &destination) || *destination.name == '*')
        return NULL;
    bool is_name = *destination.name != '\0';
    const char *addresses = is_name ? answer : url->host;
    if (*addresses && addresses_add(a, addresses, url->port) == 0)
        return NULL;
    if (is_name && has_usual_port && !registry_is_on_loopback(url))
        entry = url->host; /* it may redirect from http to https */
    json_object_set_new(detected, entry, json_null());
    return entry;
}

static json_t *registries_find(struct arena *a, const struct config *config)
{
    json_t *by_format = registries_of_all_clients(a, own_urls(a, config)), *urls;
    json_t *all = json_in(a, json_array());
    const char *format;

    api_quickstart_suggest(by_format);
    json_object_foreach (by_format, format, urls)
        json_array_extend(all, urls);
    return all;
}

void allow_upstreams_detect(const struct config *config)
{
    struct arena a;

    if (config->has_empty_allow_list)
        return;
    arena_init(&a);
    const json_t *registries = registries_find(&a, config);
    size_t count = 0, most = json_array_size(registries);
    struct client_url *urls = arena_alloc(&a, (most + 1) * sizeof *urls);
    const char **commands = (const char **)arena_alloc(&a, (most + 1) * sizeof *commands);
    for (size_t i = 0; i < most; i++) {
        if (client_url(&a, NULL, json_string_value(json_array_get(registries, i)), &urls[count], NULL) != OK)
            continue;
        /* getaddrinfo has no time limit, and a start without a network must not hang. */
        commands[count] = arena_printf(&a, "getent ahosts -- %s", shell_quote(&a, urls[count].host));
        count++;
    }
    const char **answers = shell_run_all(&a, commands, count, RESOLVE_TIMEOUT_MS);
    json_t *named = json_in(&a, json_object());
    struct strbuf line = strbuf_in(&a);
    detected = json_object();
    for (size_t i = 0; i < count; i++) {
        const char *entry = registry_add(&a, &urls[i], answers[i] ? answers[i] : "");
        if (!entry || json_object_get(named, entry))
            continue;
        json_object_set_new(named, entry, json_null());
        strbuf_printf(&line, "%s%s", line.length ? ", " : "", entry);
    }
    if (line.length)
        printf("upstreams     Allowing the private registries that your package clients use: %s\n",
               line.text);
    (void)fflush(stdout);
    arena_release(&a);
}

/* --- the list --- */

enum err allow_upstreams_apply(const struct config *config, struct why *why)
{
    size_t count = 0;
    const char *entry;
    json_t *unused;
    struct arena a;

    while (config->allow_upstreams[count])
        count++;
    arena_init(&a);
    const char **all = (const char **)arena_alloc(&a, (count + json_object_size(detected) + 1) * sizeof *all);
    memcpy((void *)all, (const void *)config->allow_upstreams, count * sizeof *all);
    if (!config->has_empty_allow_list) /* SIGHUP can have emptied it since the start */
        json_object_foreach (detected, entry, unused)
            all[count++] = entry;
    enum err e = upstream_allow(all, why);
    arena_release(&a);
    return e;
}

void allow_upstreams_reload(const char *file)
{
    struct config *config;
    struct why why = { "" };
    struct arena a;

    enum err e = config_load(file, &config, &why);
    if (e == OK) {
        e = allow_upstreams_apply(config, &why);
        config_free(config);
    }
    if (e != OK) {
        log_error("main", "SIGHUP: the allowed upstreams were not changed: %s", why_text(&why, e));
        return;
    }
    arena_init(&a);
    struct strbuf line = strbuf_in(&a);
    for (const char **entry = client_allowed(&a); *entry; entry++)
        strbuf_printf(&line, "%s%s", line.length ? ", " : "", *entry);
    log_info("main", "SIGHUP: the allowed private upstreams are: %s", line.length ? line.text : "none");
    const char *variable = getenv(VARIABLE);
    if (variable && *variable)
        log_warn("main", "SIGHUP: " VARIABLE " overrides the list in pantera.yml. To use that list, restart "
                         "without the variable");
    arena_release(&a);
}
