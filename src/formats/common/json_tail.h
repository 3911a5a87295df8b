/* SPDX-License-Identifier: Apache-2.0 */
/* For formats whose document is one JSON object, and whose tail has one such object on each line
 * (pantera/registry/tail.h). Merging copies text without parsing it, because every first read waits for it.
 * Threads: any; pure. */
#ifndef FORMATS_JSON_TAIL_H
#define FORMATS_JSON_TAIL_H

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/parse/span.h"

struct json_tail {
    struct span base;
    struct span *entries; /* oldest first; the arena's */
    unsigned count;       /* at least 1 */
};
/* Validates the entries, and trusts the base. INTERNAL: an entry is damaged. */
enum err json_tail_read(struct arena *a, const struct buf *base, const struct buf *tail,
                        struct json_tail *ret);

/* These three continue the object or array that is open in `out`, with a comma where one is needed. */
void json_put_key(struct buf *out, struct span key);
void json_put_item(struct buf *out, struct span value);
void json_put_contents(struct buf *out, struct span object_or_array);
/* Writes the members of `base_object`, and then those of the object `name` of each entry. A key may occur
 * twice in the result; readers take the later value. */
void json_tail_put_members(struct buf *out, struct span base_object, const struct json_tail *tail,
                           const char *name);

#endif
