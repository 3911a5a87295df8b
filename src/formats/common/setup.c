/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the configuration snippets of a repository. The comment in setup.toml explains the keys of a step.
 *
 *   format_setup → client_fill, for each client of the format → step_fill, for each of its steps
 *
 * A placeholder can lack its value for this repository (values.h). Its line is then left out, and so is a
 * step that has no line left. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/packages/suite.h"
#include "pantera/parse/toml.h"
#include "pantera/registry/document.h"
#include "src/formats/common/values.h"

extern const char setup_table[]; /* setup.toml */

struct setup {
    struct arena *arena;
    const json_t *shared; /* the table [shared]: the steps that `use` can name */
    const json_t *values; /* of the placeholders */
};

/* --- values --- */

/* A setting of the repository, or `otherwise`. NULL: the text is not safe to fill in. */
static const char *setting(const char *text, const char *otherwise)
{
    text = text ? text : otherwise;
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:_+-")] ? NULL
                                                                                                     : text;
}

static json_t *values_of_repo(struct arena *a, const struct pull_place *place, const struct setup_repo *r)
{
    json_t *values = values_of_place(a, place, r->repo->name);
    bool is_signed = !place->upstream || suite_signs(r->repo);
    /* Clients that name packages by a host need one for each repository. Nobody has to resolve it. */
    const char *label = text_lower(a, values_name(a, r->repo->name, "-", true));

    values_set(values, "source_host",
               setting(r->repo->settings->host, arena_printf(a, "%s.pantera.internal", label)));
    values_set(values, "hex_name", setting(r->repo->settings->client_name, r->repo->name));
    values_set(values, "suite", r->hosted ? setting(r->hosted->settings->suite, r->hosted->name) : NULL);
    values_set_condition(a, values, "signed", is_signed);
    values_set_condition(a, values, "unsigned", !is_signed);
    values_set_condition(a, values, "hosts", r->hosted != NULL);
    values_set_condition(a, values, "proxies", r->has_proxy);
    values_set_condition(a, values, "uploads", !r->no_uploads);
    return values;
}

/* --- steps --- */

/* The lines of `text` that have all their values, each with its line break. */
static char *lines_fill(const struct setup *s, const char *text)
{
    struct strbuf filled = strbuf_in(s->arena);

    for (size_t length; *text; text += length + (text[length] == '\n')) {
        length = strcspn(text, "\n");
        const char *line = values_fill(s->arena, s->values, text, length);
        if (line)
            strbuf_printf(&filled, "%s\n", line);
    }
    return filled.text;
}

static void member_fill(const struct setup *s, json_t *step, const char *key, const json_t *from)
{
    if (json_is_string(from))
        json_object_set_new(
            step, key,
            json_string(values_fill(s->arena, s->values, json_string_value(from), json_string_length(from))));
}

static void rewrite_fill(const struct setup *s, json_t *step, json_t *rules)
{
    json_t *rule;
    size_t i;

    json_array_foreach (rules, i, rule)
        member_fill(s, rule, "with", json_object_get(rule, "with"));
    if (rules)
        json_object_set(step, "rewrite", rules);
}

/* The key under which a step has its content. */
static const char *step_type(const json_t *row)
{
    if (json_object_get(row, "file"))
        return "file";
    if (json_object_get(row, "snippet"))
        return "snippet";
    return json_object_get(row, "command") ? "command" : "note";
}

/* A step as the API shows it: a new reference, or NULL if the step does not apply. */
static json_t *step_fill(const struct setup *s, const json_t *written)
{
    static const char *const copied[] = { "syntax", "elsewhere", "lists",  "per_host",
                                          "locks",  "mark",      "relock", "others" };
    json_t *row = json_in(s->arena, json_deep_copy(written)), *step;
    const char *type, *when;
    char *text;

    json_object_update_missing(
        row, json_in(s->arena, json_deep_copy(json_object_get(s->shared, json_get_text(row, "use")))));
    when = arena_printf(s->arena, "if_%s", json_get_text(row, "when"));
    type = step_type(row);
    /* A file or a snippet has its path under `type`, and its content under "text". */
    bool has_path = json_object_get(row, "text") != NULL;
    text = lines_fill(s, json_get_text(row, has_path ? "text" : type));
    if (json_is_null(json_object_get(s->values, when)) || !*text)
        return NULL;
    if (!has_path)
        text[strlen(text) - 1] = 0;
    step = json_pack("{s:s, s:s}", "type", type, "text", text);
    member_fill(s, step, "path", json_object_get(row, has_path ? type : "changes"));
    member_fill(s, step, "replaces", json_object_get(row, "replaces"));
    const char *login = lines_fill(s, json_get_text(row, "login"));
    if (*login)
        json_object_set_new(step, "login", json_stringn(login, strlen(login) - 1));
    rewrite_fill(s, step, json_object_get(row, "rewrite"));
    for (size_t i = 0; i < sizeof copied / sizeof *copied; i++)
        if (json_object_get(row, copied[i]))
            json_object_set(step, copied[i], json_object_get(row, copied[i]));
    return step;
}

static json_t *steps_fill(const struct setup *s, const json_t *rows)
{
    json_t *steps = json_array(), *row, *step;
    size_t i;

    json_array_foreach (rows, i, row)
        if ((step = step_fill(s, row)))
            json_array_append_new(steps, step);
    return steps;
}

/* --- clients --- */

static bool client_lists(const json_t *client, const char *key, const char *wanted)
{
    const json_t *name;
    size_t i;

    json_array_foreach (json_object_get(client, key), i, name)
        if (strcmp(json_string_value(name), wanted) == 0)
            return true;
    return false;
}

const char *format_of_client(struct arena *a, const char *wanted)
{
    json_t *table, *client;
    const char *name;

    if (toml_to_json(setup_table, strlen(setup_table), &table, &(struct why){ "" }) != OK)
        return NULL;
    json_object_foreach (json_object_get(json_in(a, table), "client"), name, client)
        if (strcmp(name, wanted) == 0 || client_lists(client, "aliases", wanted))
            return json_string_value(json_array_get(json_object_get(client, "formats"), 0));
    return NULL;
}

static json_t *client_fill(const struct setup *s, const struct setup_repo *r, const char *name,
                           const json_t *client)
{
    json_t *aliases = json_object_get(client, "aliases");
    json_t *publish = r->no_uploads ? json_pack("[{s:s, s:s}]", "type", "note", "text", r->no_uploads)
                                    : steps_fill(s, json_object_get(client, "publish"));

    return json_pack("{s:s, s:o, s:o, s:o, s:o}", "name", name, "aliases",
                     aliases ? json_incref(aliases) : json_array(), "configure",
                     steps_fill(s, json_object_get(client, "configure")), "install",
                     steps_fill(s, json_object_get(client, "install")), "publish", publish);
}

enum err format_setup(struct arena *a, const struct pull_place *place, const struct setup_repo *r,
                      json_t **ret, struct why *why)
{
    json_t *table, *client, *clients;
    const char *name;
    enum err e = toml_to_json(setup_table, strlen(setup_table), &table, why);

    if (e)
        return e;
    struct setup s = { a, json_object_get(json_in(a, table), "shared"), values_of_repo(a, place, r) };
    clients = json_array();
    json_object_foreach (json_object_get(table, "client"), name, client) {
        if (!client_lists(client, "formats", r->repo->format))
            continue;
        bool is_usual = strcmp(name, r->repo->format) == 0; /* The first client is the default. */
        json_array_insert_new(clients, is_usual ? 0 : json_array_size(clients),
                              client_fill(&s, r, name, client));
    }
    if (r->repo->settings->build_cache)
        json_object_foreach (json_object_get(table, "cache"), name, client)
            json_array_append_new(clients, client_fill(&s, r, name, client));
    *ret = clients;
    return OK;
}
