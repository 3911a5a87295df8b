/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses plans that the server would accept but that are harmful, such as one that deletes a needed object
 * or takes the caller's own access away.
 *
 *   creation_guard    new objects that contradict each other, if the judge sees only one at a time
 *   deletions_guard   objects that refer to one that --prune would delete
 *   access_guard      replays the steps on the caller's roles, and finds those that lose a permission */
#include <string.h>

#include "pantera/auth/loss.h"
#include "src/cli/config/config.h"

/* --- deletions --- */

static bool plan_deletes(const struct config_run *run, enum config_kind_id kind)
{
    for (size_t i = 0; i < run->steps.count; i++)
        if (run->steps.items[i]->kind == kind && run->steps.items[i]->change == CONFIG_DELETE)
            return true;
    return false;
}

static bool kind_can_lose_target(const struct config_run *run, enum config_kind_id kind)
{
    for (const struct config_link *link = config_kinds[kind].links; link->key; link++)
        if (!link->optional && plan_deletes(run, link->to))
            return true;
    if (kind == CONFIG_OWN_STORAGE)
        return plan_deletes(run, CONFIG_REPOSITORY);
    return kind == CONFIG_REPOSITORY && plan_deletes(run, CONFIG_OWN_STORAGE);
}

/* The server would change or delete the objects that name a deleted one, also those that no file made. */
static void deletions_guard(struct config_run *run, enum config_kind_id kind)
{
    if (!kind_can_lose_target(run, kind) || !config_list(run, kind, false))
        return;
    for (size_t i = 0; i < run->objects.count; i++) {
        struct config_item *o = run->objects.items[i];
        if (o->kind != kind || o->change == CONFIG_DELETE)
            continue;
        if (o->listed && config_kinds[kind].is_configuration &&
            !config_kinds[kind].is_configuration(o->listed))
            continue;
        config_fetch(run, o);
        for (const struct config_target *t = config_targets(run, o, o->file ? o->wanted : o->current);
             t->object; t++)
            if (!t->link->optional && t->object->change == CONFIG_DELETE)
                config_mistake(run, o, config_node_named(o->written, t->object->name),
                               "it depends on the %s, which --prune would delete",
                               config_title(run, t->object));
    }
}

/* --- the caller's access --- */

struct caller {
    const char *name, *provider;
    json_t *roles;   /* names */
    json_t *changed; /* the roles that the steps so far have changed, by name; null for a deleted one */
};

/* The permissions of each enabled role of the caller. */
static json_t *caller_permissions(struct config_run *run, const struct caller *caller)
{
    json_t *all = json_in(run->arena, json_array()), *name;
    size_t i;

    config_list(run, CONFIG_ROLE, true);
    json_array_foreach (caller->roles, i, name) {
        struct config_item *role = config_find_or_add(run, CONFIG_ROLE, json_string_value(name));
        config_fetch(run, role);
        const json_t *changed = json_object_get(caller->changed, role->name);
        const json_t *value = changed ? changed : role->current;
        if (json_is_true(json_object_get(value, "enabled")))
            json_array_append(all, json_object_get(value, "permissions"));
    }
    return all;
}

/* Applies a step to `caller`. Returns what the caller loses by it, or NULL. */
static const char *caller_step(struct config_run *run, struct caller *caller, const struct config_item *o)
{
    bool is_account =
        (o->kind == CONFIG_USER || o->kind == CONFIG_SERVICE_ACCOUNT) && strcmp(o->name, caller->name) == 0;
    bool is_held = o->kind == CONFIG_ROLE && texts_have(caller->roles, o->name);
    json_t *name;
    size_t i;

    if (o->kind == CONFIG_PROVIDER && strcmp(o->name, caller->provider) == 0)
        return "your sign-in method";
    if (is_account && !json_is_true(json_object_get(o->wanted, "enabled")))
        return "your account";
    json_t *before = is_account || is_held ? caller_permissions(run, caller) : NULL;
    if (o->kind == CONFIG_ROLE)
        json_object_set(caller->changed, o->name, o->wanted ? o->wanted : json_null());
    if (is_account) {
        json_t *roles = json_in(run->arena, json_copy(json_object_get(o->wanted, "roles")));
        json_array_foreach (caller->roles, i, name) /* those that every user of a provider has */
            if (!texts_have(json_object_get(o->current, "roles"), json_string_value(name)))
                json_array_append(roles, name);
        caller->roles = roles;
    }
    return before && grants_are_lost(before, caller_permissions(run, caller)) ? "permissions" : NULL;
}

/* Looks at each step, because the following ones need the access too. */
static void access_guard(struct config_run *run)
{
    const json_t *me = run->caller;
    struct caller caller = { json_get_text(me, "name"), json_get_text(me, "context"),
                             json_object_get(me, "roles"), json_in(run->arena, json_object()) };

    for (size_t i = 0; i < run->steps.count; i++) {
        struct config_item *o = run->steps.items[i];
        if (o->change != CONFIG_CREATE && o->change != CONFIG_UPDATE && o->change != CONFIG_DELETE)
            continue;
        const char *lost = caller_step(run, &caller, o);
        if (lost)
            config_mistake(run, o, NULL,
                           "this %s could cause you (%s) to lose %s; use another account to apply it",
                           o->change == CONFIG_DELETE ? "deletion" : "change", caller.name, lost);
    }
}

/* --- contradictions, for judges that see one object at a time --- */

static const json_t *wanted_of(struct config_run *run, enum config_kind_id kind, const char *name)
{
    const struct config_item *o = config_find(run, kind, name);

    return o ? o->wanted : NULL;
}

static json_int_t character_count(const char *text)
{
    json_int_t count = 0;

    for (; *text; text++)
        count += (*text & 0xc0) != 0x80;
    return count;
}

static void creation_guard(struct config_run *run, struct config_item *o)
{
    if (o->kind == CONFIG_REPOSITORY && texts_have(wanted_of(run, CONFIG_SETTING, "prefixes"), o->name))
        config_mistake(run, o, NULL, "its name conflicts with an entry in settings.prefixes");
    if (o->kind != CONFIG_USER)
        return;
    if (wanted_of(run, CONFIG_SERVICE_ACCOUNT, o->name))
        config_mistake(run, o, NULL, "a service account with this name already exists");
    json_int_t least =
        json_integer_value(json_object_get(wanted_of(run, CONFIG_SETTING, "password"), "min_length"));
    if (json_object_get(o->wanted, CONFIG_PASSWORD) &&
        character_count(json_get_text(o->wanted, CONFIG_PASSWORD)) < least)
        config_mistake(run, o, json_object_get(o->written, CONFIG_PASSWORD),
                       "the password is shorter than settings.password.min_length");
}

void config_guard(struct config_run *run)
{
    /* A server would find these mistakes itself. */
    for (size_t i = 0; run->judge == CONFIG_OFFLINE && i < run->steps.count; i++)
        if (run->steps.items[i]->change == CONFIG_CREATE)
            creation_guard(run, run->steps.items[i]);
    for (enum config_kind_id kind = 0; kind < CONFIG_KINDS; kind++)
        deletions_guard(run, kind);
    if (run->caller)
        access_guard(run);
}
