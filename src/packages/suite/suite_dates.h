/* SPDX-License-Identifier: Apache-2.0 */
/* Release dates for suites whose indexes have none. */
#ifndef PACKAGES_SUITE_DATES_H
#define PACKAGES_SUITE_DATES_H

#include "pantera/packages/suite.h"

/* Defined in suite_join.c. */
const struct suite_joint *suite_joint_of(const struct document_kind *kind);
const char *suite_joint_wanted(struct arena *a, const struct document *d); /* see suite_joint_get */

#endif
