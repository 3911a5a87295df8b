/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the settings of the continuous backup. A saved setting overrides the configuration file. */
#include "pantera/registry/shipping.h"

#include "pantera/base/json.h"
#include "pantera/meta/setting.h"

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
