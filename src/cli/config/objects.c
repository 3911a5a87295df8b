/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the list of objects that a run of `pantera config` has found in the files and on the server, and
 * collects the errors to report. */
#include <string.h>

#include "src/cli/config/config.h"

void config_items_add(struct arena *a, struct config_items *list, struct config_item *o)
{
    list->items = arena_grow(a, list->items, list->count, sizeof(struct config_item *));
    list->items[list->count++] = o;
}

static const char *position_key(struct config_run *run, enum config_kind_id kind, const char *name)
{
    return arena_printf(run->arena, "%s/%s", config_kinds[kind].name, name);
}

struct config_item *config_find(struct config_run *run, enum config_kind_id kind, const char *name)
{
    const json_t *position = json_object_get(run->positions, position_key(run, kind, name));

    return position ? run->objects.items[json_integer_value(position)] : NULL;
}

struct config_item *config_find_or_add(struct config_run *run, enum config_kind_id kind, const char *name)
{
    struct config_item *o = config_find(run, kind, name);

    if (o)
        return o;
    o = arena_alloc(run->arena, sizeof *o);
    *o = (struct config_item){ .kind = kind, .name = arena_strdup(run->arena, name) };
    json_object_set_new(run->positions, position_key(run, kind, name),
                        json_integer((json_int_t)run->objects.count));
    config_items_add(run->arena, &run->objects, o);
    return o;
}

/* The name of a block or an exemption is made of its values, which can come from references. */
const char *config_shown_name(struct config_run *run, const struct config_item *o)
{
    return config_kinds[o->kind].identify ? config_without_secrets(run, o, o->name) : o->name;
}

const char *config_title(struct config_run *run, const struct config_item *o)
{
    char *title = arena_printf(run->arena, "%s%s%s", config_kinds[o->kind].name, *o->name ? " " : "",
                               config_shown_name(run, o));

    cli_tame(title);
    return title;
}

/* Keeps the mistakes in the order of files and lines. */
void config_mistake_at(struct config_run *run, const char *path, int line, const char *message)
{
    json_t *mistake = json_object();
    size_t at = json_array_size(run->mistakes);

    if (path)
        json_object_set_new(mistake, "file", json_text_foreign(path, strlen(path)));
    if (line)
        json_object_set_new(mistake, "line", json_integer(line));
    json_object_set_new(mistake, "message", json_text_foreign(message, strlen(message)));
    for (; at > 0; at--) {
        const json_t *before = json_array_get(run->mistakes, at - 1);
        int order = strcmp(json_get_text(before, "file"), json_get_text(mistake, "file"));
        if (order < 0 || (order == 0 && json_integer_value(json_object_get(before, "line")) <= line))
            break;
    }
    json_array_insert_new(run->mistakes, at, mistake);
}

void config_mistake(struct config_run *run, struct config_item *o, const json_t *node, const char *fmt, ...)
{
    char text[2048];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    o->faulty = true;
    const char *message = arena_printf(run->arena, "%s: %s", config_title(run, o), text);
    if (o->file)
        config_mistake_at(run, o->file->path, yaml_place_of(&o->file->yaml, node ? node : o->written).line,
                          message);
    else
        config_mistake_at(run, NULL, 0, message);
}

json_t *config_node_named(json_t *node, const char *text)
{
    json_t *found = json_object_get(node, text), *child;
    const char *key;
    size_t i;

    if (json_is_string(node) && strcmp(json_string_value(node), text) == 0)
        return node;
    json_object_foreach (node, key, child)
        if (!found)
            found = config_node_named(child, text);
    json_array_foreach (node, i, child)
        if (!found)
            found = config_node_named(child, text);
    return found;
}
