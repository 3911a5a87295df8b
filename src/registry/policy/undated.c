/* SPDX-License-Identifier: Apache-2.0 */
/* Checks entries that have no date in their index (pantera/registry/undated.h). */
#include "pantera/registry/undated.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/repositories/format.h"
#include "src/registry/policy/policy_view.h"

static bool has_old_date(const struct document_source *s)
{
    for (unsigned i = 0; i < s->date_count; i++) {
        int64_t released_ms = s->dates[i].released_ms;
        if (released_ms > 0 && cooldown_rule_judge(&s->policy->rule, released_ms, 0, clock_wall_ms()).allowed)
            return true;
    }
    return false;
}

struct policy_verdict_of policy_judge_entry(const struct document_source *s, const char *version,
                                            int64_t released_ms, const struct digest_values *listed,
                                            const char *path)
{
    if (released_ms)
        return policy_judge_file(s->policy, version, released_ms, listed, path);
    const struct document_date *date = path ? document_date_find(s, path) : NULL;
    if (!date)
        date = document_date_find(s, version);
    if (!date && has_old_date(s)) /* `undated` has stopped at a higher version that is old enough. */
        return policy_known(s->policy, version, listed);
    return policy_judge_file(s->policy, version, date && date->released_ms > 0 ? date->released_ms : 0,
                             listed, path);
}

bool policy_ignores_age(const struct policy_view *v, const char *version)
{
    int64_t now_ms = clock_wall_ms();

    return policy_age_verdict(v, version, now_ms, now_ms).allowed;
}

static int highest_first(const void *left, const void *right, void *format)
{
    const struct document_date *a = left, *b = right;
    const struct meta_format *rules = format;
    int order = rules->version_compare(b->version, a->version);

    return order ? order : strcmp(a->path, b->path);
}

void policy_sort_files(const struct policy_view *v, struct document_date *files, unsigned count)
{
    if (count)
        qsort_r(files, count, sizeof *files, highest_first, (void *)type_rules(v->type));
}
