/* SPDX-License-Identifier: Apache-2.0 */
/* Adds settings to the text of a configuration file and keeps everything else. Pure. */
#ifndef SRC_CLI_MERGE_H
#define SRC_CLI_MERGE_H

#include "pantera/base/arena.h"

/* Each "key = value" of `more` replaces the same key in the same [section] of `text`, or is added at the end
 * of the section. For ini and simple toml files, and files without sections. */
const char *merge_keys(struct arena *a, const char *text, const char *more);
/* The members of `more` are merged into the object `text`; "" is an empty one. NULL: `text` is no JSON
 * object. */
const char *merge_json(struct arena *a, const char *text, const char *more);

#endif
