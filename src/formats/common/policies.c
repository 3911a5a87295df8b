/* SPDX-License-Identifier: Apache-2.0 */
/* Derives a format's policies from its declarations (pantera/format/policies.h). */
#include "pantera/format/policies.h"

#include <string.h>

#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/meta/repositories/settings.h"

const char *format_policy_name(enum format_policy policy)
{
    static const char *const names[FORMAT_POLICIES] = {
        [FORMAT_BLOCKS] = "blocks",
        [FORMAT_COOLDOWN] = "cooldown",
        [FORMAT_ADVISORIES] = "advisories",
        [FORMAT_PULL_RULE] = "pull_rule",
        [FORMAT_PROMOTION_RULE] = "promotion_rule",
    };

    return names[policy];
}

static bool has_hosted_setting(const struct format *format, const char *key)
{
    const struct fields settings = { repo_fields, IN_LOCAL, format->name };

    return fields_find(&settings, key) != NULL;
}

bool format_enforces(const char *type, enum format_policy policy)
{
    const struct format *format = format_of_type(type, NULL);

    if (!format)
        return false;
    switch (policy) {
    case FORMAT_BLOCKS:
    case FORMAT_COOLDOWN: return true;
    case FORMAT_ADVISORIES: return format_clients(format->name)->osv != NULL;
    case FORMAT_PULL_RULE: return has_hosted_setting(format, "pulls.refuse_from");
    case FORMAT_PROMOTION_RULE: return has_hosted_setting(format, "advisories.refuse_unknown_contents");
    case FORMAT_POLICIES: break;
    }
    return false;
}

/* `key` is `section` itself, or a key inside it. */
static bool is_in_section(const char *key, const char *section)
{
    return strcspn(key, ".") == strlen(section) && strncmp(key, section, strlen(section)) == 0;
}

bool format_ignores_setting(const char *type, const char *key)
{
    bool checks_promotions = !type_is_proxy(type) && format_enforces(type, FORMAT_PROMOTION_RULE);

    if (is_in_section(key, "advisories"))
        return !format_enforces(type, FORMAT_ADVISORIES) && !checks_promotions;
    return false;
}
