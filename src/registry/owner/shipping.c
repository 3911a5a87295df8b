/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether and where the log is shipped. A saved setting overrides the configuration file. */
#include "pantera/registry/shipping.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/cluster/outbox.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/meta/setting.h"

enum { USUAL_LAG_MAX_S = 5 }; /* The shipper stores a piece every second. */

int64_t shipping_period_ms(const struct worker *w)
{
    const json_t *saved = json_object_get(setting_now(w->reader, "backup"), "period");

    return json_is_integer(saved) ? json_integer_value(saved) : (int64_t)w->config->backup_period_ms;
}

/* Only `pantera backup setup` writes "to", so no configuration file can take it away by accident. */
const char *backup_setting_schedule(const json_t *setting)
{
    const json_t *interval = json_object_get(setting, "interval");

    return json_is_integer(interval) && json_integer_value(interval) == 0 ? NULL
                                                                          : json_string_at(setting, "to");
}

/* Exported configurations name `default` although nobody has chosen it, so the schedule comes before it. */
const char *backup_setting_log(const json_t *setting)
{
    const char *saved = json_string_at(setting, "storage"), *of_schedule = backup_setting_schedule(setting);

    return of_schedule && (!saved || strcmp(saved, DEFAULT_STORAGE) == 0) ? of_schedule : saved;
}

static const char *storage_wanted(const struct worker *w)
{
    const char *saved = backup_setting_log(setting_now(w->reader, "backup"));

    return saved ? saved : w->config->backup_storage;
}

const char *shipping_storage(const struct worker *w)
{
    static thread_local char usable[ALIAS_NAME_BYTES];
    const char *wanted = storage_wanted(w);

    if (strcmp(wanted, DEFAULT_STORAGE) == 0 &&
        alias_first_usable(w->reader, !cluster_alone(w->cluster), usable))
        return usable;
    return wanted;
}

bool shipping_replaces_default(const struct worker *w)
{
    return strcmp(storage_wanted(w), shipping_storage(w)) != 0;
}

/* A new cluster may be waiting for a restore, or for its storage's real address, so it leaves no trace yet.
 * The marker keeps the backup on if everything is deleted again. */
static bool has_something_to_lose(const struct worker *w)
{
    struct storage_claim claim;
    struct why ignored;

    if (storage_claim_get(w->reader, shipping_storage(w), CLAIM_ARTIFACTS, &claim) && *claim.marker)
        return true;
    return meta_unused(w->reader, &ignored) != OK;
}

/* During an upgrade, a leader of the previous release would not continue the log. */
bool shipping_is_on(const struct worker *w)
{
    if (shipping_period_ms(w) > 0)
        return true;
    return w->config->backup_automatic && meta_job_available(w->reader, "backup_setup") &&
           has_something_to_lose(w);
}

bool shipping_reaches(const struct worker *w, const char *storage, bool reached_before)
{
    struct shipping_report report;

    if (!shipping_is_on(w) || strcmp(shipping_storage(w), storage) != 0)
        return false;
    outbox_status(w->cluster, &report);
    /* A shipper that has just started waits for a marker, and its lag says nothing about earlier failures. */
    if (report.state == SHIPPING_STARTING)
        return reached_before;
    if (report.state != SHIPPING_WORKS && !reached_before)
        return false;
    return shipping_lag_seconds(&report) <= USUAL_LAG_MAX_S;
}
