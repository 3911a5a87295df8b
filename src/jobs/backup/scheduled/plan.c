/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the schedule of backups from the setting "backup". */
#include "pantera/jobs/backup_plan.h"

#include "pantera/base/json.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/shipping.h"

static int64_t number_or(const json_t *setting, const char *key, int64_t standard)
{
    const json_t *value = json_object_get(setting, key);

    return json_is_integer(value) ? json_integer_value(value) : standard;
}

struct backup_plan backup_plan_get(struct meta_reader *r, struct arena *a)
{
    const json_t *setting = json_in(a, setting_get(r, "backup"));

    return (struct backup_plan){ .storage = backup_setting_schedule(setting),
                                 .interval_ms = number_or(setting, "interval", BACKUP_INTERVAL_MS),
                                 .keep = number_or(setting, "keep", BACKUP_KEEP),
                                 .setup_job = number_or(setting, "setup_job", 0),
                                 .saved_key = json_string_at(setting, "saved_key"),
                                 .configured_to = json_string_at(setting, "configured_to") };
}

/* Each change of the keys makes a new chain, so its address identifies them all. */
static const struct seal_key *_Atomic kept_keys;

void backup_key_note_kept(const struct seal_key *keys)
{
    kept_keys = keys;
}

bool backup_key_is_kept(const struct worker *w)
{
    struct cluster_figures figures;

    if (kept_keys && kept_keys == cluster_seal_key(w->cluster))
        return true;
    cluster_figures(w->cluster, &figures);
    return w->config->seal_key_file && !figures.key_file_incomplete;
}
