/* SPDX-License-Identifier: Apache-2.0 */
/* The metrics of this process's requests to LDAP servers. */
#include "src/auth/ldap/directory.h"

static _Atomic uint64_t counts[DIRECTORY_EVENTS];

static const struct {
    const char *name, *labels, *help; /* help NULL: the row continues the metric above it */
} series[DIRECTORY_EVENTS] = {
    [DIRECTORY_ACCEPTED] = { "pantera_ldap_checks_total", "{result=\"accepted\"}",
                             "Password checks sent to the directory." },
    [DIRECTORY_REFUSED] = { "pantera_ldap_checks_total", "{result=\"refused\"}", NULL },
    [DIRECTORY_UNAVAILABLE] = { "pantera_ldap_checks_total", "{result=\"unavailable\"}", NULL },
    [DIRECTORY_SERVER_FAILED] = { "pantera_ldap_server_failures_total", "",
                                  "Number of times a directory server was unavailable." },
    [DIRECTORY_SYNCED] = { "pantera_ldap_syncs_total", "{result=\"done\"}",
                           "Synchronizations of all linked users with the directory." },
    [DIRECTORY_SYNC_FAILED] = { "pantera_ldap_syncs_total", "{result=\"failed\"}", NULL },
    [DIRECTORY_DISABLED] = { "pantera_ldap_users_disabled_total", "",
                             "Users who were disabled because they are no longer in the directory." },
};

void directory_count(enum directory_event event)
{
    counts[event]++;
}

void directory_metrics(struct buf *b)
{
    for (unsigned i = 0; i < DIRECTORY_EVENTS; i++) {
        if (series[i].help)
            buf_printf(b, "# HELP %s %s\n# TYPE %s counter\n", series[i].name, series[i].help,
                       series[i].name);
        buf_printf(b, "%s%s %llu\n", series[i].name, series[i].labels, (unsigned long long)counts[i]);
    }
}
