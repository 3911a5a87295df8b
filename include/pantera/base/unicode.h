/* SPDX-License-Identifier: Apache-2.0 */
/* Letters outside ASCII in UTF-8. Any thread. */
#ifndef PANTERA_UNICODE_H
#define PANTERA_UNICODE_H

#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/arena.h"

bool unicode_is_letter(const char *character, size_t length); /* as Go's IsLetter */
/* Changes only capitals that form a pair with a small letter, so the Kelvin sign does not become 'k'. */
const char *unicode_lower(struct arena *a, const char *text);
/* Also merges variants of a letter, as Go's EqualFold does: the long s becomes 's'. */
const char *unicode_fold(struct arena *a, const char *text);

#endif
