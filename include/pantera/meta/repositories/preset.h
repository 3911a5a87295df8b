/* SPDX-License-Identifier: Apache-2.0 */
/* Presets: addresses of upstreams by name. They are the members of one setting.
 * Ops: preset.put {name, preset: {format, url, description?}, by}. BAD_REQUEST: there are too many.
 *      preset.delete {name, by}. NOT_FOUND. */
#ifndef PANTERA_META_PRESET_H
#define PANTERA_META_PRESET_H

#include "pantera/meta.h"

/* A new array of {name, format, url, description?}, in the order in which they were first saved. */
json_t *preset_list(struct meta_reader *r);
/* A new reference to {format, url, description?}, or NULL. */
json_t *preset_get(struct meta_reader *r, const char *name);

#endif
