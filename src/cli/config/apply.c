/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the writes of one step of the plan. If the command is interrupted between two requests, its next run
 * plans the remaining changes.
 *
 * A step has up to three requests (config_writes_of), and may then set or remove the object's *mark*, which
 * names the source that manages it (ownership.c). An *own storage* belongs to a single repository. */
#include "pantera/base/text.h"
#include "src/cli/config/config.h"

void config_warn(struct config_run *run, const struct config_item *o, const json_t *warnings)
{
    const json_t *warning;
    size_t i;

    json_array_foreach (warnings, i, warning)
        if (json_is_string(warning))
            cli_say("warning: %s: %s", config_title(run, o),
                    config_without_secrets(run, o, json_string_value(warning)));
}

static void answer_take(struct config_run *run, struct config_item *o, struct config_answer answer)
{
    if (run->failure)
        return;
    for (size_t i = json_array_size(answer.warnings); i-- > 0;) /* those of the plan are printed already */
        if (texts_have(o->verdict.warnings, json_string_value(json_array_get(answer.warnings, i))))
            json_array_remove(answer.warnings, i);
    config_warn(run, o, answer.warnings);
    o->etag = answer.etag;
    if (answer.status / 100 == 2)
        return;
    run->failure = CLI_FAILED;
    if (answer.status == 412)
        config_mistake(run, o, NULL,
                       "it was changed on the server while this command was running; review the changes with "
                       "`pantera config diff`");
    else
        config_mistake(run, o, NULL, "%s (%d)",
                       config_without_secrets(run, o, json_get_text(answer.body, "message")), answer.status);
}

static void value_write(struct config_run *run, struct config_item *o, json_t *value)
{
    struct cli_request request = config_request(run, o, value, false);

    request.headers[1] =
        arena_printf(run->arena, "Pantera-Source: %s", cli_escape(run->cli, config_next_source(run, o)));
    answer_take(run, o, config_send(run, request, config_body(run, o, value)));
}

/* Takes `mark`; NULL removes the mark. */
static void mark_write(struct config_run *run, struct config_item *o, json_t *mark)
{
    const char *name = percent_encode(run->arena, o->id ? o->id : o->name, true);
    struct cli_request request = {
        .method = mark ? "PUT" : "DELETE",
        .path = arena_printf(run->arena, "/config/objects/%s/%s", config_kinds[o->kind].name, name),
    };

    answer_take(run, o, config_send(run, request, json_in(run->arena, mark)));
}

static const char *any_global_storage(struct config_run *run)
{
    config_list(run, CONFIG_STORAGE, true);
    if (config_find_or_add(run, CONFIG_STORAGE, "default")->listed)
        return "default";
    for (size_t i = 0; i < run->objects.count; i++) {
        const struct config_item *o = run->objects.items[i];
        if (o->kind == CONFIG_STORAGE && (o->listed || o->wanted))
            return o->name;
    }
    return "default";
}

/* True for an own storage that is created or deleted in the step of its repository. */
static bool goes_with_owner(struct config_run *run, const struct config_item *o)
{
    if (o->kind != CONFIG_OWN_STORAGE)
        return false;
    const struct config_item *owner = config_find_or_add(run, CONFIG_REPOSITORY, config_owner_name(run, o));
    return owner->change == CONFIG_DELETE ||
           (owner->change == CONFIG_CREATE && config_own_storage(run, owner, owner->wanted) == o);
}

struct config_writes config_writes_of(struct config_run *run, struct config_item *o)
{
    struct config_item *own_storage = config_own_storage(run, o, o->wanted);
    bool only_marks = o->change == CONFIG_RELEASE || (o->change == CONFIG_ADOPT && config_may_mark(run));
    struct config_writes writes = { 0 };

    if (only_marks || goes_with_owner(run, o))
        return writes;
    if (o->change == CONFIG_UPDATE && config_kinds[o->kind].immutable)
        writes.items[writes.count++] = (struct config_write){ o, NULL };
    /* A repository must exist before its own storage, so it begins with a global one. */
    if (o->change == CONFIG_CREATE && own_storage) {
        json_t *first = json_in(run->arena, json_copy(o->wanted));
        json_object_set_new(first, "storage", json_string(any_global_storage(run)));
        writes.items[writes.count++] = (struct config_write){ o, first };
        writes.items[writes.count++] = (struct config_write){ own_storage, own_storage->wanted };
    }
    writes.items[writes.count++] = (struct config_write){ o, o->wanted };
    return writes;
}

void config_write(struct config_run *run, struct config_item *o)
{
    struct config_writes writes = config_writes_of(run, o);
    bool adopts_fully = cli_option(run->cli, "adopt") != NULL;
    bool needs_mark = o->change == CONFIG_ADOPT;

    if (goes_with_owner(run, o))
        return;
    if (adopts_fully && o->change == CONFIG_UPDATE && !config_kinds[o->kind].immutable)
        needs_mark = config_mark_change(run, o) == CONFIG_ADOPT;
    for (size_t i = 0; i < writes.count; i++)
        value_write(run, writes.items[i].object, writes.items[i].value);
    if (needs_mark && config_may_mark(run))
        mark_write(run, o, json_pack("{s:s, s:b}", "source", run->source, "made", adopts_fully));
    if (!o->file && o->change != CONFIG_DELETE && config_may_mark(run))
        mark_write(run, o, NULL);
    if (!run->failure && o->change == CONFIG_CREATE && o->kind == CONFIG_WEBHOOK &&
        !*json_get_text(o->wanted, "secret"))
        cli_say("warning: %s has a random secret; run `pantera webhook secret` to create and show a new one",
                config_title(run, o));
}
