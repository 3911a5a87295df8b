/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the lowest cluster version that supports the arguments of a write (ADR 0020). The tables of keys,
 * types and kinds say which release has introduced each row; this file knows which argument of which
 * operation to look up in them. It runs on the cluster thread before the operation has validated its
 * arguments, so any member may be missing. */
#include <string.h>

#include "api/settings.h"
#include "pantera/api.h"
#include "pantera/auth/sso.h"
#include "pantera/base/json.h"
#include "pantera/blob.h"
#include "pantera/format.h"
#include "pantera/jobs.h"

/* The settings that settings.def does not describe. */
static const struct stored_setting {
    const char *name;
    int since;
    const char *ignorable; /* why it is never refused, or NULL */
} stored_settings[] = {
    { "cooldown", V0_1, NULL },
    { "components", V0_2, NULL },
    { "sweeps", V0_2, "this setting only records when the last sweep ran" },
    { "old_server", V0_3, NULL },
    { "presets", V0_3, NULL },
    { "deletions_held", V0_3, "API requests can lift the hold on deletions, but cannot set it" },
    { "predecessors", V0_4, "this setting is only written during a restore" },
    { "takeover", V0_5,
      "API requests can only lift these restrictions, so older nodes can safely ignore the change" },
    { "advisories", V0_4, NULL },
    { "account_rate_limits", V0_6, NULL },
    { "upgrade", V0_4,
      "a leader on an older release cannot raise the cluster version, so the upgrade stays on hold" },
    { 0 },
};

static void setting_change_needs(const json_t *args, struct version_need *need)
{
    const char *name = json_get_text(args, "name");

    for (const struct stored_setting *row = stored_settings; row->name; row++)
        if (!row->ignorable && strcmp(row->name, name) == 0)
            version_need_note(need, row->since, "the setting '%s'", name);
    settings_needs(name, json_object_get(args, "patch"), need);
    settings_needs(name, json_object_get(args, "value"), need);
}

static void repo_put_needs(const json_t *args, struct version_need *need)
{
    enum format_caps kind;
    const struct format *format = format_of_type(json_get_text(args, "type"), &kind);

    if (!format)
        return;
    version_need_note(need, format->since, "the format '%s'", format->name);
    repository_needs(json_get_nested(args, "config.repo"), need);
}

static void quickstart_needs(const json_t *args, struct version_need *need)
{
    const json_t *put;
    size_t i;

    json_array_foreach (json_object_get(args, "puts"), i, put)
        repo_put_needs(put, need);
}

static void alias_put_needs(const json_t *args, struct version_need *need)
{
    blob_store_needs(json_object_get(args, "config"), need);
}

static void provider_change_needs(const json_t *args, struct version_need *need)
{
    provider_needs(json_string_value(json_object_get(args, "type")), json_object_get(args, "config"), need);
}

static void role_put_needs(const json_t *args, struct version_need *need)
{
    role_permissions_needs(json_object_get(args, "permissions"), need);
}

static void job_start_needs(const json_t *args, struct version_need *need)
{
    const char *kind = json_get_text(args, "kind");

    version_need_note(need, job_kind_since(kind), "the job '%s'", kind);
}

static const struct {
    const char *op;
    void (*needs)(const json_t *args, struct version_need *need);
} changes[] = {
    { "repo.put", repo_put_needs },
    { "repo.quickstart", quickstart_needs },
    { "alias.put", alias_put_needs },
    { "provider.create", provider_change_needs },
    { "provider.config", provider_change_needs },
    { "role.put", role_put_needs },
    { "setting.put", setting_change_needs },
    { "setting.merge", setting_change_needs },
    { "job.start", job_start_needs },
};

void api_change_needs(const char *op, const json_t *args, struct version_need *need)
{
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
        if (strcmp(changes[i].op, op) == 0)
            changes[i].needs(args, need);
}
