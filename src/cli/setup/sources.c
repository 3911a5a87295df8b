/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a repository can replace a registry. If it could not, a private name from that registry
 * would be looked up in the repository's public upstream, where anyone can publish it. */
#include "src/cli/setup/sources.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/url_source.h"
#include "pantera/format/setup_table.h"
#include "src/cli/create/shell.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"

enum { CLIENT_TIMEOUT_MS = 30000 };

struct sources {
    struct cli *cli;
    struct arena *arena;
    const char *repository, *site;
    const json_t *commands; /* they print the public registry */
    const json_t *offered;  /* the field `sources`, which a server of 0.8.0 lacks */
    json_t *by_package;     /* the same field for each package that the server was asked about */
    const json_t *claimed;  /* the values of --from */
    json_t *public;         /* as keys; NULL until the clients have been asked */
};

const json_t *project_rules(struct arena *a, const json_t *table, const json_t *answer)
{
    const json_t *format = json_in(a, json_string(json_get_text(answer, "format")));
    const char *name;
    json_t *rules;

    json_object_foreach (json_object_get(table, "project"), name, rules)
        if (merge_has_item(json_object_get(rules, "formats"), format))
            return rules;
    return NULL;
}

struct sources *sources_of(struct cli *cli, const char *repository, const json_t *answer)
{
    struct arena *a = &cli->arena;
    struct sources *s = arena_alloc(a, sizeof *s);

    *s = (struct sources){ .cli = cli,
                           .arena = a,
                           .repository = repository,
                           .by_package = json_in(a, json_object()),
                           .commands =
                               json_object_get(project_rules(a, setup_table_read(a), answer), "public"),
                           .site = setup_site_of(a, answer),
                           .offered = json_object_get(answer, "sources"),
                           .claimed = json_in(a, cli_option_list(cli, "from")) };
    return s;
}

const char *source_url_next(struct arena *a, const char *text, const char **at)
{
    const char *begin = strstr(*at, "://");
    size_t length;

    if (!begin)
        return NULL;
    *at = begin + strcspn(begin, " \t\r\n\"'<>,;)");
    while (begin > text && (isalpha((unsigned char)begin[-1]) || begin[-1] == '+'))
        begin--;
    char *written = arena_strndup(a, begin, (size_t)(*at - begin));
    for (length = strlen(written); strchr("]}", written[length - 1]); length--) /* of a YAML collection */
        written[length - 1] = 0;
    const char *url = url_without_credentials(a, written, NULL);
    char *plain = arena_alloc(a, strlen(url) + 1);
    return percent_decode(url, strlen(url), plain, &length) ? url_without_credentials(a, plain, NULL) : url;
}

static bool is_below(struct arena *a, const char *url, const char *base)
{
    const char *source = url_source(a, url), *prefix = url_source(a, base);
    size_t length = strlen(prefix);

    return strncmp(source, prefix, length) == 0 && (source[length] == '/' || !source[length]);
}

bool source_is_here(const struct sources *s, const char *url)
{
    return is_below(s->arena, url, s->site);
}

static json_t *public_registries_ask(struct arena *a, const json_t *commands)
{
    json_t *found = json_in(a, json_object());

    for (size_t i = 0; i < json_array_size(commands); i++) {
        const char *command = json_string_value(json_array_get(commands, i));
        const char *output = shell_run_all(a, &command, 1, CLIENT_TIMEOUT_MS)[0];
        for (const char *at = output, *url; at && (url = source_url_next(a, output, &at));)
            json_object_set_new_nocheck(found, url_source(a, url), json_true());
    }
    return found;
}

json_t *sources_public_of_format(struct arena *a, const char *format)
{
    const json_t *answer = json_in(a, json_pack("{s:s}", "format", format));

    return public_registries_ask(a, json_object_get(project_rules(a, setup_table_read(a), answer), "public"));
}

bool source_is_public(struct sources *s, const char *url)
{
    if (!s->public)
        s->public = public_registries_ask(s->arena, s->commands);
    return json_object_get(s->public, url_source(s->arena, url)) != NULL;
}

/* If the request fails, the response for all packages applies, which is stricter. */
static const json_t *offered_for(struct sources *s, const char *package)
{
    if (!json_object_get(s->by_package, package)) {
        const char *rest = arena_printf(s->arena, "/setup?package=%s", cli_escape(s->cli, package));
        int code;
        json_t *answer =
            cli_must(s->cli, "GET", cli_path(s->cli, "repositories", s->repository, rest), NULL, &code);
        json_object_set_nocheck(s->by_package, package,
                                answer ? json_object_get(answer, "sources") : (json_t *)s->offered);
        json_decref(answer);
    }
    return json_object_get(s->by_package, package);
}

static bool is_offered(struct arena *a, const json_t *offered, const char *digest)
{
    return merge_has_item(json_object_get(offered, "digests"), json_in(a, json_string(digest)));
}

bool source_is_served(struct sources *s, const char *url, const char *package, const char **ret_advice)
{
    const char *digest = url_source_digest(s->arena, url);
    const json_t *offered = s->offered, *claimed;
    size_t i;

    *ret_advice = NULL;
    if (is_offered(s->arena, offered, digest))
        return true;
    json_array_foreach (s->claimed, i, claimed)
        if (is_below(s->arena, url, json_string_value(claimed)))
            return true;
    /* A mirror cannot be recognized, so any proxy counts. If it is none, no name becomes less private. */
    if ((!offered || json_flag_at(offered, "public")) && source_is_public(s, url))
        return true;
    if (package && json_object_get(json_object_get(offered, "contested"), digest))
        offered = offered_for(s, package);
    *ret_advice = json_string_at(json_object_get(offered, "contested"), digest);
    return is_offered(s->arena, offered, digest);
}
