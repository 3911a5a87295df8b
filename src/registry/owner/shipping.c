/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether and where the log is shipped. A saved setting overrides the configuration file. */
#include "pantera/registry/shipping.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/cluster/outbox.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/meta/setting.h"

enum { USUAL_LAG_MAX_S = 5 }; /* The shipper stores a piece every second. */

int64_t shipping_period_ms(const struct worker *w)
{
    const json_t *saved = json_object_get(setting_now(w->reader, "backup"), "period");

    return json_is_integer(saved) ? json_integer_value(saved) : (int64_t)w->config->backup_period_ms;
}

const char *shipping_storage(const struct worker *w)
{
    const char *saved = json_string_at(setting_now(w->reader, "backup"), "storage");

    return saved ? saved : w->config->backup_storage;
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
