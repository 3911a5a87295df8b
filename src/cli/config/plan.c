/* SPDX-License-Identifier: Apache-2.0 */
/* Decides for each object whether it is created, updated, deleted or left alone, and reports the changes that
 * would be refused (judge.c). Writes nothing.
 *
 * config_plan takes these steps:
 *
 *   1. It plans for the objects that have left the files (ownership.c), and sorts all objects (order.c).
 *   2. change_propose compares each object's wanted and current value.
 *   3. The judge checks the proposed changes. It names one mistake for each object, so refusals_report
 *      removes the key at fault (the *culprit*). The judge is asked again until nothing new shows up.
 *   4. change_settle drops the changes that were only of spelling, and lists the differences of the others.
 *   5. The guards reject what is harmful (ownership.c, guards.c). */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/config/config.h"

static bool changes_nothing(struct config_answer answer)
{
    return strcmp(json_get_text(answer.body, "change"), "none") == 0;
}

/* --- the line of a refusal --- */

struct culprit {
    const char *key; /* of the object; the node is in its value */
    json_t *node;
};

/* Follows a path such as "remotes[0].url" as far as it exists. Keys can have dots. */
static struct culprit culprit_at(json_t *node, const char *path)
{
    struct culprit found = { NULL, node };
    const char *key;
    json_t *child;

    path += *path == '.';
    if (*path == '[') {
        char *end;
        child = json_array_get(node, strtoul(path + 1, &end, 10));
        if (child && *end == ']' && (end > path + 1 || json_array_size(node) == 1))
            found.node = culprit_at(child, end + 1).node;
    }
    json_object_foreach (node, key, child)
        if (strncmp(path, key, strlen(key)) == 0 && strchr(".[", path[strlen(key)]))
            found = (struct culprit){ key, culprit_at(child, path + strlen(key)).node };
    return found;
}

/* An error without a field usually quotes the key or the value. */
static struct culprit culprit_of(struct config_run *run, const struct config_item *o, const json_t *error)
{
    const char *field = json_get_text(error, "field"), *wrapper = config_wrapper(o), *key;
    const char *quote = strchr(json_get_text(error, "message"), '\'');
    json_t *child;

    if (wrapper && strncmp(field, wrapper, strlen(wrapper)) == 0)
        field += strlen(wrapper);
    struct culprit found = culprit_at(o->written, field);
    if (found.key || !quote)
        return found;
    const char *quoted = arena_strndup(run->arena, quote + 1, strcspn(quote + 1, "'"));
    if (o->kind == CONFIG_SETTING && strncmp(quoted, o->name, strlen(o->name)) == 0)
        quoted += strlen(o->name);
    found = culprit_at(o->written, quoted);
    json_object_foreach (o->written, key, child)
        if (!found.key && config_node_named(child, quoted))
            found = (struct culprit){ key, config_node_named(child, quoted) };
    return found;
}

/* False: values.c has left out a part, and has reported why. */
static bool value_is_whole(const json_t *value, json_t *node)
{
    bool whole = value != NULL;
    const char *key;
    json_t *child;
    size_t i;

    json_object_foreach (node, key, child)
        whole = whole && value_is_whole(json_object_get(value, key), child);
    json_array_foreach (node, i, child)
        whole = whole && value_is_whole(json_array_get(value, i), child);
    return whole;
}

/* True if the refusal of `o` may only follow from a mistake in a new object that it names. */
static bool lacks_faulty_target(struct config_run *run, const struct config_item *o)
{
    for (const struct config_target *t = config_targets(run, o, o->wanted); t->object; t++)
        if (t->object->faulty && !t->object->listed && t->object->verdict.status != 200)
            return true;
    return false;
}

/* The judge names one mistake at a time. True: the key with this one is removed, so ask again. */
static bool refusal_report(struct config_run *run, struct config_item *o)
{
    const char *message = config_without_secrets(run, o, json_get_text(o->verdict.body, "message"));

    if (o->change == CONFIG_DELETE) {
        if (o->kind == CONFIG_REPOSITORY &&
            cause_by_name(json_string_at(o->verdict.body, "cause")) == CAUSE_NOT_EMPTY)
            config_mistake(run, o, NULL, "it contains files; add --delete-files to let --prune delete it");
        else
            config_mistake(run, o, NULL, "--prune cannot delete it: %s", message);
        return false;
    }
    struct culprit culprit = culprit_of(run, o, o->verdict.body);
    bool is_news = culprit.key && value_is_whole(json_object_get(o->wanted, culprit.key),
                                                 json_object_get(o->written, culprit.key));
    if (is_news || !o->faulty)
        config_mistake(run, o, culprit.node, "%s", *message ? message : "the server rejected it");
    return culprit.key && json_object_del(o->wanted, culprit.key) == 0;
}

/* True: another check can show further mistakes. */
static bool refusals_report(struct config_run *run, struct config_items checked)
{
    bool may_have_more = false;

    for (size_t i = 0; i < checked.count && !run->failure; i++) {
        struct config_item *o = checked.items[i];
        if (o->verdict.status == 200 || o->is_given_up)
            continue;
        if (lacks_faulty_target(run, o))
            o->faulty = true;
        else if (refusal_report(run, o))
            may_have_more = true;
        else
            o->is_given_up = true;
    }
    return may_have_more;
}

/* --- the objects of the document --- */

/* False: the judge would only repeat a mistake. */
static bool targets_check(struct config_run *run, struct config_item *o)
{
    bool usable = true;

    for (const struct config_target *t = config_targets(run, o, o->wanted); t->object; t++) {
        const struct config_item *other = t->object;
        if (t->link->optional || !config_list(run, other->kind, false) || other->listed || other->wanted)
            continue;
        usable = false;
        json_t *node = (json_t *)json_get_nested(o->written, t->link->key);
        if (!other->file)
            config_mistake(run, o, config_node_named(node, other->name),
                           "the %s is neither defined in the configuration files nor present on the server",
                           config_without_secrets(run, o, config_title(run, other)));
    }
    return usable;
}

/* Only the server knows the defaults of settings. Leaves out the keys that have theirs already. */
static void unset_settings_drop(struct config_run *run, struct config_item *o)
{
    struct config_items resets = { 0 };
    const char *key;
    json_t *value;

    json_object_foreach (o->wanted, key, value)
        if (json_is_null(value)) {
            struct config_item reset = { .kind = o->kind, .name = o->name, .change = CONFIG_UPDATE };
            reset.wanted = json_in(run->arena, json_pack("{s:n}", key));
            config_items_add(run->arena, &resets, arena_memdup(run->arena, &reset, sizeof reset));
        }
    config_judge(run, resets);
    for (size_t i = 0; i < resets.count; i++)
        if (changes_nothing(resets.items[i]->verdict)) {
            key = json_object_iter_key(json_object_iter(resets.items[i]->wanted));
            json_object_del(o->current, key);
            json_object_del(o->wanted, key);
        }
}

/* Only the server can compare a masked address. Keeps the member `key` out of the differences if that member
 * alone changes nothing. */
static void masked_member_compare(struct config_run *run, struct config_item *o, const char *key)
{
    struct arena *a = run->arena;
    json_t *wanted = json_object_get(o->wanted, key), *current = json_object_get(o->current, key);
    struct config_item probe = { .kind = o->kind, .name = o->name, .change = CONFIG_UPDATE };
    struct config_items probes = { 0 };

    if (!wanted || !current || !strstr(json_text(a, json_pack("[O, O]", wanted, current)), "/***"))
        return;
    probe.current = o->current;
    probe.wanted = json_in(a, json_copy(o->current));
    json_object_set(probe.wanted, key, wanted);
    config_items_add(a, &probes, &probe);
    config_judge(run, probes);
    if (changes_nothing(probe.verdict))
        json_object_set(o->current, key, wanted);
}

/* Sets the change that the values suggest. True: the judge must see it. */
static bool change_propose(struct config_run *run, struct config_item *o)
{
    if (!o->wanted)
        return o->change == CONFIG_DELETE;
    if (json_equal(o->wanted, o->current)) {
        o->change = config_mark_change(run, o);
        return o->change == CONFIG_ADOPT;
    }
    if (!targets_check(run, o))
        return false;
    o->change = o->listed ? CONFIG_UPDATE : CONFIG_CREATE;
    return true;
}

/* Values can differ in their spelling alone, which only the judge knows. */
static void change_settle(struct config_run *run, struct config_item *o)
{
    if (o->change != CONFIG_CREATE && o->change != CONFIG_UPDATE)
        return;
    if (o->faulty || (o->listed && changes_nothing(o->verdict))) {
        o->change = config_mark_change(run, o);
        o->verdict.warnings = NULL;
        return;
    }
    if (o->kind == CONFIG_SETTING) {
        unset_settings_drop(run, o);
        masked_member_compare(run, o, "sources");
    } else {
        masked_member_compare(run, o, o->kind == CONFIG_REPOSITORY ? "remotes" : "url");
    }
    config_differences(run, o);
}

void config_plan(struct config_run *run)
{
    struct config_items checked = { 0 };

    if (run->judge == CONFIG_PLAN)
        run->caller = config_get(run, "/auth/me");
    config_leavers_plan(run);
    config_order(run);
    for (size_t i = 0; i < run->steps.count && !run->failure; i++)
        if (change_propose(run, run->steps.items[i]))
            config_items_add(run->arena, &checked, run->steps.items[i]);
    config_reorder(run, config_judge(run, checked));
    while (refusals_report(run, checked))
        config_judge(run, checked);
    for (size_t i = 0; i < checked.count && !run->failure; i++)
        change_settle(run, checked.items[i]);
    config_owners_guard(run);
    config_guard(run);
}
