/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of this process's requests to LDAP servers. */
#include "pantera/base/metrics.h"
#include "src/auth/ldap/directory.h"

static _Atomic uint64_t counts[DIRECTORY_EVENTS];

static const struct {
    enum metric metric;
    const char *result; /* NULL: the metric has no label */
} series[DIRECTORY_EVENTS] = {
    [DIRECTORY_ACCEPTED] = { METRIC_LDAP_CHECKS_TOTAL, "accepted" },
    [DIRECTORY_REFUSED] = { METRIC_LDAP_CHECKS_TOTAL, "refused" },
    [DIRECTORY_UNAVAILABLE] = { METRIC_LDAP_CHECKS_TOTAL, "unavailable" },
    [DIRECTORY_SERVER_FAILED] = { METRIC_LDAP_SERVER_FAILURES_TOTAL, NULL },
    [DIRECTORY_SYNCED] = { METRIC_LDAP_SYNCS_TOTAL, "done" },
    [DIRECTORY_SYNC_FAILED] = { METRIC_LDAP_SYNCS_TOTAL, "failed" },
    [DIRECTORY_DISABLED] = { METRIC_LDAP_USERS_DISABLED_TOTAL, NULL },
};

void directory_count(enum directory_event event)
{
    counts[event]++;
}

void directory_metrics(struct scrape *s)
{
    for (unsigned i = 0; i < DIRECTORY_EVENTS; i++)
        metric_set(s, series[i].metric, (double)counts[i], LABELS(series[i].result));
}
