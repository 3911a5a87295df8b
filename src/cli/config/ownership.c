/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps several sets of configuration files ("sources") from changing each other's objects. The server marks
 * each object with the source that manages it. This file decides when a mark changes, which objects --prune
 * deletes, and which changes need --take-over.
 *
 * To *adopt* an object gives it this source's mark, and to *release* it removes the mark. An object with
 * another source's mark is *foreign*. A *leaver* has this source's mark, but is no longer in the files.
 * Without --adopt, --prune deletes a leaver only if its mark has the flag "made": the source has created the
 * object, or an earlier --adopt has claimed it. */
#include <string.h>

#include "src/cli/config/config.h"

bool config_may_mark(const struct config_run *run)
{
    return run->judge == CONFIG_PREVIEW ||
           texts_have(json_get_nested(run->caller, "permissions.api_admin_permissions"), "admin");
}

/* "" for an object without a mark. */
static const char *owner_of(struct config_run *run, const struct config_item *o)
{
    return json_get_text(config_mark(run, o), "source");
}

/* Files that get a `source` keep the objects that they have marked with their file name. */
static bool is_foreign(struct config_run *run, const struct config_item *o)
{
    const char *owner = owner_of(run, o);

    return *owner && strcmp(owner, run->source) != 0 && strcmp(owner, run->file_name) != 0;
}

const char *config_next_source(struct config_run *run, const struct config_item *o)
{
    return is_foreign(run, o) && !cli_option(run->cli, "take-over") ? owner_of(run, o) : run->source;
}

enum config_change config_mark_change(struct config_run *run, const struct config_item *o)
{
    if (!o->file)
        return config_may_mark(run) ? CONFIG_RELEASE : CONFIG_NONE;
    if (strcmp(config_next_source(run, o), run->source) != 0)
        return CONFIG_NONE;
    if (config_kinds[o->kind].immutable && !config_may_mark(run))
        return CONFIG_NONE;
    bool becomes_prunable = cli_option(run->cli, "adopt") && !json_flag_at(config_mark(run, o), "made");
    return becomes_prunable || strcmp(owner_of(run, o), run->source) != 0 ? CONFIG_ADOPT : CONFIG_NONE;
}

/* --- the objects that have left the files --- */

/* Two teams can have files of the same name, so a file name is no proof of ownership. */
static void options_check(struct config_run *run)
{
    static const char *const options[] = { "prune", "adopt", "take-over" };

    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (cli_option(run->cli, options[i]) && !run->source_is_named)
            config_mistake_at(
                run, NULL, 0,
                arena_printf(run->arena,
                             "--%s requires a name for this configuration; add 'source: NAME' or --source "
                             "NAME. Objects from these files currently use the default source name '%s'",
                             options[i], run->source));
    if (cli_option(run->cli, "adopt") && !config_may_mark(run))
        config_mistake_at(run, NULL, 0, "--adopt requires an administrator");
}

static void leaver_plan(struct config_run *run, struct config_item *o)
{
    bool is_prunable = o->kind == CONFIG_SETTING || json_flag_at(config_mark(run, o), "made") ||
                       cli_option(run->cli, "adopt");
    bool prunes = cli_option(run->cli, "prune") != NULL;

    if (!prunes || !is_prunable)
        cli_say("warning: %s is no longer in the configuration files but is still in effect; %s to remove it",
                config_title(run, o),
                is_prunable ? "use --prune" : "because these files did not create it, use --prune --adopt");
    if (!prunes)
        return;
    o->change = config_mark_change(run, o);
    if (o->kind == CONFIG_SETTING)
        o->wanted = config_defaults(run, o);
    else if (is_prunable)
        o->change = CONFIG_DELETE;
    else
        run->leftovers++;
}

void config_leavers_plan(struct config_run *run)
{
    const char *key;
    json_t *mark;

    options_check(run);
    if (!run->source_is_named ||
        json_array_size(run->mistakes)) /* a mistake can hide objects that must stay */
        return;
    json_object_foreach (run->marks, key, mark)
        for (enum config_kind_id kind = 0; kind < CONFIG_KINDS; kind++)
            if (strcmp(json_get_text(mark, "kind"), config_kinds[kind].name) == 0 &&
                strcmp(json_get_text(mark, "source"), run->source) == 0)
                config_list(run, kind, cli_option(run->cli, "prune") != NULL);
    for (size_t i = 0; i < run->objects.count; i++) {
        struct config_item *o = run->objects.items[i];
        if (!o->file && o->listed && strcmp(owner_of(run, o), run->source) == 0)
            leaver_plan(run, o);
    }
}

/* --- the objects of other sources --- */

/* Lists the harmless keys, so that each new key counts as one that could weaken policy or grant rights. */
static bool key_is_harmless(const char *key)
{
    static const char *const harmless[] = { "description", "quota", "reason", "release_contact" };

    for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++)
        if (strcmp(key, harmless[i]) == 0)
            return true;
    return false;
}

/* The first changed key that is not harmless, or NULL. */
static const char *sensitive_key(const struct config_item *o)
{
    const json_t *difference;
    size_t i;

    json_array_foreach (o->differences, i, difference)
        if (!key_is_harmless(json_get_text(difference, "key")))
            return json_get_text(difference, "key");
    return NULL;
}

/* A file without a source is a change by hand, such as one file out of its source's folder. */
void config_owners_guard(struct config_run *run)
{
    for (size_t i = 0; i < run->steps.count; i++) {
        struct config_item *o = run->steps.items[i];
        if (!o->wanted || !is_foreign(run, o))
            continue;
        const char *owner = config_without_secrets(run, o, owner_of(run, o)), *key = sensitive_key(o);
        if (cli_option(run->cli, "take-over"))
            cli_say("warning: %s previously belonged to the source '%s'", config_title(run, o), owner);
        else if (key && run->source_is_named)
            config_mistake(run, o, NULL,
                           "it belongs to the source '%s', so you cannot change '%s'; make the change in "
                           "that source's files, or add --take-over",
                           owner, key);
        else if (run->source_is_named || o->change == CONFIG_UPDATE)
            cli_say("warning: %s still belongs to the source '%s', so applying that source again may change "
                    "or delete it",
                    config_title(run, o), owner);
    }
}
