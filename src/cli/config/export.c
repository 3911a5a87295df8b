/* SPDX-License-Identifier: Apache-2.0 */
/* The server's configuration as a document. Equal configurations give equal texts. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "src/cli/config/config.h"

struct exporter {
    struct config_run *run;
    const struct config_item *object;
    json_t *variables; /* the names so far, as keys */
};

static int key_compare(const void *left, const void *right)
{
    const char *a = *(const char *const *)left, *b = *(const char *const *)right;
    int type_first = (strcmp(b, "type") == 0) - (strcmp(a, "type") == 0);

    return type_first ? type_first : strcmp(a, b);
}

/* The array ends with NULL. */
static const char **keys_sorted(struct arena *a, json_t *object)
{
    const char **keys = arena_alloc(a, (json_object_size(object) + 1) * sizeof *keys), *key;
    size_t count = 0;
    json_t *value;

    json_object_foreach (object, key, value)
        keys[count++] = key;
    qsort(keys, count, sizeof *keys, key_compare);
    return keys;
}

/* "${REPOSITORY_NPM_PROXY_PASSWORD}". No two secrets share a variable, or one would go to the other's
 * server. */
static json_t *reference_new(struct exporter *e, const char *key)
{
    char *stem =
        arena_printf(e->run->arena, "%s_%s_%s", config_kinds[e->object->kind].name, e->object->name, key);
    const char *name = stem;

    for (unsigned char *c = (unsigned char *)stem; *c; c++)
        *c = isalnum(*c) ? (unsigned char)toupper(*c) : '_';
    for (int n = 2; json_object_get(e->variables, name); n++)
        name = arena_printf(e->run->arena, "%s_%d", stem, n);
    json_object_set_new(e->variables, name, json_true());
    return json_sprintf("${%s}", name);
}

/* A mask stays, because it stands for the stored address. */
static bool is_referenced(struct exporter *e, const char *key, const char *text)
{
    return config_is_secret(e->object, key) ||
           (config_is_secret_address(e->object, key, text) && !url_is_masked(e->run->arena, text));
}

/* Returns a new reference. */
static json_t *value_export(struct exporter *e, const char *key, json_t *value)
{
    json_t *item;
    size_t i;

    if (json_is_string(value) && is_referenced(e, key, json_string_value(value)))
        return reference_new(e, key);
    if (json_is_string(value))
        return json_string(text_replace(e->run->arena, json_string_value(value), "${", "$${"));
    if (!json_is_object(value) && !json_is_array(value))
        return json_incref(value);
    json_t *copy = json_is_object(value) ? json_object() : json_array();
    for (const char **member = keys_sorted(e->run->arena, value); *member; member++)
        json_object_set_new(copy, *member, value_export(e, *member, json_object_get(value, *member)));
    json_array_foreach (value, i, item)
        json_array_append_new(copy, value_export(e, key, item));
    return copy;
}

/* Deleting a repository leaves objects behind that could not be created as they are. */
static void leftovers_warn(struct config_run *run, const struct config_item *o)
{
    const json_t *members = json_object_get(o->current, "members");

    if (members && !json_array_size(members))
        cli_say("warning: %s has no members, so it cannot be applied to another server",
                config_title(run, o));
    for (const struct config_target *t = config_targets(run, o, o->current); t->object; t++)
        if (!t->link->optional && !t->object->listed)
            cli_say("warning: %s refers to %s, which is missing, so it cannot be applied to another server",
                    config_title(run, o), config_title(run, t->object));
}

static json_t *object_export(struct exporter *e, struct config_item *o)
{
    json_t *defaults = config_defaults(e->run, o), *standard;
    const char *key;

    config_fetch(e->run, o);
    leftovers_warn(e->run, o);
    json_object_foreach (defaults, key, standard)
        if (json_equal(standard, json_object_get(o->current, key)))
            json_object_del(o->current, key);
    if (config_kinds[o->kind].unseen_secret)
        json_object_set_new(o->current, config_kinds[o->kind].unseen_secret, json_string(""));
    e->object = o;
    return value_export(e, "", o->current);
}

static void section_export(struct exporter *e, enum config_kind_id id, json_t *document)
{
    const struct config_kind *kind = &config_kinds[id];
    struct config_run *run = e->run;
    json_t *names = json_in(run->arena, json_object());
    json_t *section = json_in(run->arena, kind->identify ? json_array() : json_object());

    config_list(run, id, true);
    for (size_t i = 0; i < run->objects.count; i++) {
        const struct config_item *o = run->objects.items[i];
        bool has_expired = json_is_false(json_object_get(o->listed, "active"));
        if (o->kind == id && o->listed && !has_expired &&
            (!kind->is_configuration || kind->is_configuration(o->listed)))
            json_object_set_new(names, o->name, json_true());
    }
    for (const char **name = keys_sorted(run->arena, names); *name; name++) {
        json_t *value = object_export(e, config_find(run, id, *name));
        if (kind->identify)
            json_array_append_new(section, value);
        else
            json_object_set_new(section, *name, value);
    }
    if (json_object_size(names))
        json_object_set(document, kind->section, section);
}

json_t *config_export(struct config_run *run)
{
    struct exporter exporter = { .run = run, .variables = json_in(run->arena, json_object()) };
    json_t *document = json_in(run->arena, json_object());

    for (enum config_kind_id id = 0; id < CONFIG_KINDS; id++)
        section_export(&exporter, id, document);
    return document;
}
