/* SPDX-License-Identifier: Apache-2.0 */
/* Signs that advisories are missing. A quiet feed looks like a frozen mirror, so they only give warnings. */
#ifndef PANTERA_META_ADVISORIES_AGE_H
#define PANTERA_META_ADVISORIES_AGE_H

#include "pantera/meta/advisories/advisory.h"

/* True if the source has records, and none is from the last 30 days. */
bool advisory_source_is_quiet(const struct advisory_source *source);
/* A static text if a followed source of the family is overdue, or if all of them are quiet; or NULL. */
const char *advisories_age_warning(struct meta_reader *r, const char *type);

#endif
