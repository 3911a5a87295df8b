/* SPDX-License-Identifier: Apache-2.0 */
/* The versions of packages that SBOMs list, but that belong to no format: Arch's, Swift's, and so on. */
#ifndef META_NATURAL_ORDER_H
#define META_NATURAL_ORDER_H

#include "pantera/meta/policy/notation.h"

extern const struct meta_format natural_rules;

#endif
