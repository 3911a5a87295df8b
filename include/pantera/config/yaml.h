/* SPDX-License-Identifier: Apache-2.0 */
/* Converts untrusted YAML (helm charts and their indexes) to JSON.
 * What:      mappings, sequences and scalars. An unquoted true, false, null or ~ becomes a JSON
 *            literal. Every other scalar becomes a string, so that a version 1.10 stays "1.10".
 * Not here:  our own configuration (config.h), which knows lines and keys. Tags are ignored.
 * Threads:   any; large texts belong on the pool.
 * Limits:    depth 64; aliases may add 100,000 values or 6 MiB of text; the budget (budget.h). */
#ifndef PANTERA_YAML_H
#define PANTERA_YAML_H

#include <jansson.h>
#include <stddef.h>

#include "pantera/base/err.h"

/* Converts the first document. *ret: a new reference. BAD_REQUEST: not YAML, or over a limit;
 * TOO_BIG: over the budget. */
MUST_USE enum err yaml_to_json(const char *text, size_t size, json_t **ret, struct why *why);

#endif
