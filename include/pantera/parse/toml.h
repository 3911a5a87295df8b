/* SPDX-License-Identifier: Apache-2.0 */
/* Converts untrusted TOML 1.0 (manifests of packages) to JSON.
 * What:      tables, arrays, strings, true and false. Numbers and dates become strings as they are
 *            written, so that 1.10 stays "1.10".
 * Not here:  a check of everything that the specification forbids. A table may be defined twice if
 *            no key is, and numbers are not examined.
 * Threads:   any.
 * Limits:    depth 64; strings cannot contain NUL. Time and memory are proportional to the text. */
#ifndef PANTERA_TOML_H
#define PANTERA_TOML_H

#include <jansson.h>
#include <stddef.h>

#include "pantera/base/err.h"

/* *ret: a new reference to an object. BAD_REQUEST: not TOML, or too deep; `why` names the line. */
MUST_USE enum err toml_to_json(const char *text, size_t size, json_t **ret, struct why *why);

#endif
