/* SPDX-License-Identifier: Apache-2.0 */
/* Release dates for suites whose indexes have none. */
#ifndef PACKAGES_SUITE_DATES_H
#define PACKAGES_SUITE_DATES_H

#include "pantera/packages/suite.h"

/* The date of the entry's version, or NULL if suite_joint_undated did not ask for it. */
const struct document_date *suite_entry_date(const struct document_source *s, const struct suite_entry *e,
                                             struct arena *a);

/* Defined in suite_join.c. */
const struct suite_joint *suite_joint_of(const struct document_kind *kind);
const char *suite_joint_wanted(struct arena *a, const struct document *d); /* see suite_joint_get */

#endif
