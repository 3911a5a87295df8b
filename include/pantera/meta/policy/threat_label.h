/* SPDX-License-Identifier: Apache-2.0 */
/* The labels of threats, and counts over them.
 * Labels:  a report can carry {campaign, category, country, mitreIds}. An indicator and a block can carry a
 *          campaign. Their subject then stays in that campaign until someone removes it.
 * Counts:  they leave out cleared indicators with their reports. On a schema without labels, nothing has one.
 * Threads: the reader's. A count reads many rows, so run it on the pool. */
#ifndef PANTERA_META_THREAT_LABEL_H
#define PANTERA_META_THREAT_LABEL_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* A campaign's name as it is stored: in lower case, with hyphens for spaces. NULL stays NULL. BAD_REQUEST. */
enum err campaign_name_read(struct arena *a, const char *text, const char **ret, struct why *why);
/* The labels among the members of a report, as they are stored; the arena's. BAD_REQUEST. */
enum err threat_labels_read(struct arena *a, const json_t *report, json_t **ret, struct why *why);

struct threat_filter { /* NULL or 0: any */
    const char *type, *category, *campaign;
    int64_t since_ms;   /* of reports */
    int64_t now_ms;     /* for the status of campaigns */
    int64_t split_ms;   /* THREAT_SERIES: the length of a step. THREAT_TRENDS: when `current` begins */
    int64_t least_risk; /* THREAT_ADDRESSES: of those that have reports */
};

/* The comments name the members of each row. */
enum threat_count {
    THREAT_TOTALS,    /* one row: reports, and how many have no campaign, category, country, mitreIds */
    THREAT_COUNTRIES, /* code, count; the highest count first */
    THREAT_MITRE_IDS, /* id, count; the same */
    THREAT_SERIES,    /* step (from since_ms), newIocs, sightings; only steps in which something happened */
    THREAT_TRENDS,    /* category, current, previous */
    THREAT_ADDRESSES, /* address; those with the verdict "malicious" */
    CAMPAIGN_LIST,    /* id, status, severity, first_ms, last_ms, iocCount, mitreIds, tags; latest first */
    CAMPAIGN_MEMBERS, /* type, kind, key, package, versions, first_ms; oldest first */
};
/* Returns an array of objects that belongs to the arena. */
json_t *threat_count(struct meta_reader *r, struct arena *a, enum threat_count what,
                     const struct threat_filter *filter);

#endif
