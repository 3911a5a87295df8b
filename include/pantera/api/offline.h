/* SPDX-License-Identifier: Apache-2.0 */
/* What the management API can answer without a node, for `pantera config validate`. */
#ifndef PANTERA_API_OFFLINE_H
#define PANTERA_API_OFFLINE_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

/* The answers to GET /openapi.json, /repository-types and /repository-types/TYPE, as new references. */
json_t *api_description(void);
json_t *api_repository_types(void);
json_t *api_repository_type_describe(const char *type, bool all_fields); /* NULL: there is no such type */

/* Runs those checks of an object's request body that need no stored data. May respell values in `body`. */
enum err api_object_check(struct arena *a, const char *kind, const char *name, json_t *body, struct why *why);

#endif
