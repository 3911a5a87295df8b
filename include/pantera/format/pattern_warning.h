/* SPDX-License-Identifier: Apache-2.0 */
/* Finds patterns that are valid, but hardly mean what their author wants.
 * Threads: any. */
#ifndef PANTERA_FORMAT_PATTERN_WARNING_H
#define PANTERA_FORMAT_PATTERN_WARNING_H

#include "pantera/meta/policy/notation.h"

/* A sentence that says how pattern_read understands `text`, and what is odd; NULL: nothing is. `type` is NULL
 * if the pattern is for all formats. `prefix` is what people write before the pattern. Memory: the arena. */
const char *pattern_warning(struct arena *a, const char *type, enum pattern_use use, const char *prefix,
                            const char *text);

#endif
