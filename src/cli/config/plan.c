/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what happens to each object, and lets the server check that in dry runs. Writes nothing. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/config/config.h"

enum { OPTIONAL_ASSUMPTIONS_BYTES = 6000 }; /* proxies limit a header to 8 KiB */

/* --- dry runs --- */

/* The header that names what earlier steps will have created, or NULL. */
static const char *assumptions_header(struct config_run *run, const struct config_item *o)
{
    struct strbuf header = strbuf_in(run->arena);

    for (const struct config_target *t = config_targets(run, o, o->wanted); t->object; t++) {
        const struct config_item *other = t->object;
        if (other->listed || !other->file ||
            (t->link->optional && header.length > OPTIONAL_ASSUMPTIONS_BYTES))
            continue;
        const char *name = other->kind == CONFIG_OWN_STORAGE ? path_file_name(other->name) : other->name;
        const char *type = other->kind == CONFIG_REPOSITORY ? json_get_text(other->wanted, "type") : NULL;
        if (!type || *type)
            cli_assume(&header, config_kinds[t->link->to].name, name, type);
    }
    return header.length ? header.text : NULL;
}

static struct config_answer dry_run(struct config_run *run, const struct config_item *o, json_t *value)
{
    struct cli_request request = config_request(run, o, value, true);

    /* The storage of a repository that does not exist yet has no address. Global storages have the same
     * rules. */
    if (o->kind == CONFIG_OWN_STORAGE &&
        !config_find_or_add(run, CONFIG_REPOSITORY, config_owner_name(run, o))->listed)
        request.path =
            cli_path(run->cli, "storages", text_replace(run->arena, o->name, "/", " of "), "?dry_run=true");
    request.headers[1] = assumptions_header(run, o);
    return config_send(run, request, config_body(run, o, value));
}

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

/* The server names one mistake at a time, so this asks again without the key that has it. */
static void refusals_report(struct config_run *run, struct config_item *o, struct config_answer answer)
{
    json_t *rest = json_in(run->arena, json_copy(o->wanted));

    while (answer.status != 200 && !run->failure) {
        struct culprit culprit = culprit_of(run, o, answer.body);
        bool is_news = culprit.key && value_is_whole(json_object_get(rest, culprit.key),
                                                     json_object_get(o->written, culprit.key));
        const char *message = config_without_secrets(run, o, json_get_text(answer.body, "message"));
        if (is_news || !o->faulty)
            config_mistake(run, o, culprit.node, "%s", *message ? message : "the server refuses it");
        if (!culprit.key || json_object_del(rest, culprit.key) != 0)
            return;
        answer = dry_run(run, o, rest);
    }
}

/* --- the objects of the document --- */

/* False: a dry run would only repeat a mistake. */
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
                           "the %s is neither in the files nor on the server",
                           config_without_secrets(run, o, config_title(run, other)));
    }
    return usable;
}

/* Only the server knows the defaults of settings. Leaves out the keys that have theirs already. */
static void unset_settings_drop(struct config_run *run, struct config_item *o)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe (o->wanted, next, key, value)
        if (json_is_null(value) &&
            changes_nothing(dry_run(run, o, json_in(run->arena, json_pack("{s:n}", key))))) {
            json_object_del(o->current, key);
            json_object_del(o->wanted, key);
        }
}

static bool has_our_mark(struct config_run *run, const struct config_item *o)
{
    return strcmp(json_get_text(config_mark(run, o), "source"), run->source) == 0;
}

bool config_may_release(const struct config_run *run)
{
    return texts_have(json_get_nested(run->caller, "permissions.api_admin_permissions"), "admin");
}

static enum config_change mark_change(struct config_run *run, const struct config_item *o)
{
    if (!o->file)
        return config_may_release(run) ? CONFIG_RELEASE : CONFIG_NONE;
    bool keeps_mark = config_mark(run, o) && (!run->source_is_named || has_our_mark(run, o));
    return keeps_mark || config_kinds[o->kind].immutable ? CONFIG_NONE : CONFIG_ADOPT;
}

static void write_plan(struct config_run *run, struct config_item *o)
{
    o->change = mark_change(run, o);
    if (o->change == CONFIG_NONE && json_equal(o->wanted, o->current))
        return;
    if (!json_equal(o->wanted, o->current) && !targets_check(run, o))
        return;
    struct config_answer answer = dry_run(run, o, o->wanted);
    refusals_report(run, o, answer);
    if (o->faulty || json_equal(o->wanted, o->current) || (o->listed && changes_nothing(answer)))
        return;
    o->change = o->listed ? CONFIG_UPDATE : CONFIG_CREATE;
    o->warnings = answer.warnings;
    if (o->kind == CONFIG_SETTING)
        unset_settings_drop(run, o);
    config_differences(run, o);
}

/* --- the objects that have left the document --- */

static void prune_choose(struct config_run *run)
{
    const char *key;
    json_t *mark;

    json_object_foreach (run->marks, key, mark)
        for (enum config_kind_id kind = 0; kind < CONFIG_KINDS; kind++)
            if (strcmp(json_get_text(mark, "kind"), config_kinds[kind].name) == 0 &&
                strcmp(json_get_text(mark, "source"), run->source) == 0)
                config_list(run, kind, true);
    for (size_t i = 0; i < run->objects.count; i++) {
        struct config_item *o = run->objects.items[i];
        if (o->file || !o->listed || !has_our_mark(run, o))
            continue;
        o->change = mark_change(run, o);
        if (o->kind == CONFIG_SETTING)
            o->wanted = config_defaults(run, o);
        else if (json_is_true(json_object_get(config_mark(run, o), "made")))
            o->change = CONFIG_DELETE;
    }
}

static void deletion_plan(struct config_run *run, struct config_item *o)
{
    struct config_answer answer = dry_run(run, o, NULL);
    const char *message = json_get_text(answer.body, "message");
    bool is_storage = o->kind == CONFIG_STORAGE || o->kind == CONFIG_OWN_STORAGE;

    /* Earlier steps may free a storage; guards.c finds the repositories that would still use it. */
    if (answer.status == 200 || (answer.status == 409 && is_storage))
        return;
    if (o->kind == CONFIG_REPOSITORY && strstr(message, "is not empty"))
        config_mistake(run, o, NULL, "it has files, so --prune deletes it only together with --delete-files");
    else
        config_mistake(run, o, NULL, "--prune cannot delete it: %s", message);
}

void config_plan(struct config_run *run)
{
    bool prunes = cli_option(run->cli, "prune") != NULL;

    run->caller = config_get(run, "/auth/me");
    /* Two teams can have files of the same name. A file with a mistake can hide objects that must stay. */
    if (prunes && !run->source_is_named)
        config_mistake_at(run, NULL, 0,
                          arena_printf(run->arena,
                                       "--prune needs the name of this configuration: add 'source: NAME' or "
                                       "--source NAME. Without one, these files mark their objects with '%s'",
                                       run->source));
    else if (prunes && !json_array_size(run->mistakes))
        prune_choose(run);
    config_order(run);
    for (size_t i = 0; i < run->steps.count && !run->failure; i++) {
        struct config_item *o = run->steps.items[i];
        if (o->change == CONFIG_DELETE)
            deletion_plan(run, o);
        else if (o->wanted)
            write_plan(run, o);
    }
    config_guard(run);
}
