/* SPDX-License-Identifier: Apache-2.0 */
/* Checks JSON input against the part of JSON Schema that api/schemas uses for requests.
 * Keywords: type, enum, required, properties, additionalProperties, items, minimum, maximum, minLength,
 *           maxLength (in bytes), minItems, maxItems, readOnly. References must have been resolved.
 * Tidies:   the value is changed in place to the form that its reader expects. "TRUE" becomes true, a word
 *           of an enum gets lower case, and readOnly members are removed.
 * Threads:  any; they may share a schema. */
#ifndef PANTERA_SCHEMA_H
#define PANTERA_SCHEMA_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

struct schema_member {
    const json_t *object;     /* has the member */
    const json_t *properties; /* the schemas of the members that the object may have */
    const char *key;
};

struct schema_check {
    struct arena *arena;
    /* Gets each member that is unknown to a schema without "additionalProperties", or that is wrong and has
     * "x-lenient". `field` and `why` describe the mistake. True: the member is removed, and the check goes
     * on. Without this function, such members are errors. */
    bool (*may_ignore)(struct schema_check *c, const struct schema_member *member);
    const char *field; /* the path of the mistake, such as "remotes[0].url" */
    struct why why;
};

/* BAD_REQUEST at the first mistake. */
enum err schema_check(struct schema_check *c, const json_t *schema, json_t *object);
/* The known key that is missing in the object and that the unknown one resembles most, or NULL. */
const char *schema_key_meant(struct arena *a, const struct schema_member *unknown);

#endif
