/* SPDX-License-Identifier: Apache-2.0 */
/* Sorts the changes of a configuration by their dependencies: a storage comes before its repository, and a
 * member before its group. The objects that an object refers to are its targets.
 *
 * config_targets finds the targets by the `links` of the object's kind. config_order sorts by kind, and
 * within a kind by a depth-first search. config_reorder later applies the order that the server has found. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "src/cli/config/config.h"

struct target_list {
    struct config_target *items;
    size_t count;
};

static void target_add(struct config_run *run, struct target_list *list, struct config_item *o,
                       const struct config_link *link)
{
    list->items = arena_grow(run->arena, list->items, list->count, sizeof *list->items);
    list->items[list->count++] = (struct config_target){ o, link };
}

static void targets_collect(struct config_run *run, struct target_list *list, const struct config_link *link,
                            const json_t *value)
{
    const json_t *child;
    const char *key;
    size_t i;

    if (json_is_string(value) &&
        !strchr(json_string_value(value), ':')) /* a webhook keeps "deleted:NAME:EVENT" */
        target_add(run, list, config_find_or_add(run, link->to, json_string_value(value)), link);
    json_array_foreach (value, i, child)
        targets_collect(run, list, link, child);
    json_object_foreach ((json_t *)value, key, child) {
        if (link->by_keys)
            target_add(run, list,
                       config_find_or_add(run, link->to, arena_strndup(run->arena, key, strcspn(key, "/"))),
                       link);
        if (!link->by_keys || json_is_object(child))
            targets_collect(run, list, link, child);
    }
}

/* The storage of the repository `o`, if it belongs to that repository alone; or NULL. Listing such storages
 * takes a request for each repository, so it is done only if no global storage has the name. */
struct config_item *config_own_storage(struct config_run *run, const struct config_item *o,
                                       const json_t *value)
{
    const char *name = json_get_text(value, "storage");

    if (o->kind != CONFIG_REPOSITORY || !*name)
        return NULL;
    if (o->listed && config_list(run, CONFIG_STORAGE, false) &&
        !config_find_or_add(run, CONFIG_STORAGE, name)->listed)
        config_list(run, CONFIG_OWN_STORAGE, false);
    return config_find(run, CONFIG_OWN_STORAGE, arena_printf(run->arena, "%s/%s", o->name, name));
}

struct config_target *config_targets(struct config_run *run, const struct config_item *o, const json_t *value)
{
    static const struct config_link to_owner = { "", .to = CONFIG_REPOSITORY };
    struct config_item *own_storage = config_own_storage(run, o, value);
    struct target_list list = { 0 };

    if (o->kind == CONFIG_OWN_STORAGE)
        target_add(run, &list, config_find_or_add(run, CONFIG_REPOSITORY, config_owner_name(run, o)),
                   &to_owner);
    for (const struct config_link *link = config_kinds[o->kind].links; link->key; link++)
        if (own_storage && link->to == CONFIG_STORAGE)
            target_add(run, &list, own_storage, link);
        else
            targets_collect(run, &list, link, json_get_nested(value, link->key));
    target_add(run, &list, NULL, NULL);
    return list.items;
}

/* --- the order --- */

struct ordering {
    struct config_run *run;
    bool deleting;
    struct config_items trail, result; /* trail: the path of the depth-first search, which reveals cycles */
};

/* True if `o` is already on the trail. The cycle is then reported as a mistake. */
static bool cycle_report(struct ordering *order, struct config_item *o)
{
    struct strbuf names = strbuf_in(order->run->arena);

    for (size_t i = 0; i < order->trail.count; i++)
        if (names.length || order->trail.items[i] == o) {
            order->trail.items[i]->faulty = true;
            strbuf_printf(&names, "%s -> ", order->trail.items[i]->name);
        }
    if (names.length)
        config_mistake(order->run, o, json_object_get(o->written, "members"),
                       "the group would contain itself: %s%s", names.text, o->name);
    return names.length > 0;
}

/* A repository and its own storage name each other. The storage is first only if the repository stays. */
static bool must_precede(const struct config_item *target, const struct config_item *o)
{
    if (target->kind == CONFIG_OWN_STORAGE)
        return o->listed && o->change != CONFIG_DELETE;
    return target->kind == o->kind;
}

static void object_order(struct ordering *order, struct config_item *o)
{
    struct config_run *run = order->run;

    if (o->ordered || (o->change == CONFIG_DELETE) != order->deleting || cycle_report(order, o))
        return;
    config_fetch(run, o); /* a group outside the document can be a part of a cycle */
    config_items_add(run->arena, &order->trail, o);
    for (const struct config_target *t = config_targets(run, o, o->file ? o->wanted : o->current); t->object;
         t++)
        if (must_precede(t->object, o))
            object_order(order, t->object);
    order->trail.count--;
    o->ordered = true;
    config_items_add(run->arena, &order->result, o);
}

static struct config_items objects_order(struct config_run *run, bool deleting)
{
    struct ordering order = { .run = run, .deleting = deleting };

    for (enum config_kind_id kind = 0; kind < CONFIG_KINDS; kind++)
        for (size_t i = 0; i < run->objects.count; i++) {
            struct config_item *o = run->objects.items[i];
            if (o->kind == kind && (o->file || o->wanted || o->change != CONFIG_NONE))
                object_order(&order, o);
        }
    return order.result;
}

/* Deletions come last and in reverse order, so that nothing refers to an object when it is deleted. */
void config_order(struct config_run *run)
{
    run->steps = objects_order(run, false);
    struct config_items deletions = objects_order(run, true);
    while (deletions.count)
        config_items_add(run->arena, &run->steps, deletions.items[--deletions.count]);
}

void config_reorder(struct config_run *run, struct config_items order)
{
    size_t next = 0;

    for (size_t i = 0; i < order.count; i++)
        order.items[i]->ordered = false;
    for (size_t i = 0; i < run->steps.count && next < order.count; i++)
        if (!run->steps.items[i]->ordered)
            run->steps.items[i] = order.items[next++];
}
