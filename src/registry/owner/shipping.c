/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether and where the log is shipped. A saved setting overrides the configuration file. */
#include "pantera/registry/shipping.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/cluster/outbox.h"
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

bool shipping_reaches(const struct worker *w, const char *storage, bool reached_before)
{
    struct shipping_report report;

    if (shipping_period_ms(w) == 0 || strcmp(shipping_storage(w), storage) != 0)
        return false;
    outbox_status(w->cluster, &report);
    /* A shipper that has just started waits for a marker, and its lag says nothing about earlier failures. */
    if (report.state == SHIPPING_STARTING)
        return reached_before;
    if (report.state != SHIPPING_WORKS && !reached_before)
        return false;
    return shipping_lag_seconds(&report) <= USUAL_LAG_MAX_S;
}
