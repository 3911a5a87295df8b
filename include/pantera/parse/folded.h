/* SPDX-License-Identifier: Apache-2.0 */
/* Changes a large JSON document without parsing the parts that stay as they are (ADR 0030).
 * What:    a *folded* value stands for an object or array that is still text. It takes about 100 bytes,
 *          while a parsed value can take 80 times the size of its text. A change opens only the containers on
 *          its way, and folded_write copies the text of the others. All functions also take ordinary values.
 * Owns:    nothing of the text. A folded value must not be read after its text has been freed.
 * Beware:  to jansson, a folded value is a string that it refuses to write. json_get_text gives "" for it.
 * Threads: any; pure.
 *
 *     json_t *document = folded_read(data, size);
 *     json_object_del(folded_open_member(document, "versions"), "1.0.0");
 *     e = folded_write(out, document, 0); */
#ifndef PANTERA_PARSE_FOLDED_H
#define PANTERA_PARSE_FOLDED_H

#include <jansson.h>

#include "pantera/base/buf.h"
#include "pantera/parse/span.h"

/* These return a new reference, or NULL if there is no such value or the thread's budget is spent. */
json_t *folded_read(const char *data, size_t size); /* an object, opened */
json_t *folded_from(struct span value);             /* only a container is folded */
json_t *folded_open(json_t *value);                 /* one level: the containers within it stay folded */
json_t *folded_parse(json_t *value);                /* all levels */
json_t *folded_get(const json_t *object, const char *key); /* does not open the object */

/* Replaces a member of an opened object by its opened form, and returns that. Borrowed; or NULL. */
json_t *folded_open_member(json_t *object, const char *key);
/* A copy of the member if it is a string, otherwise "". Does not open the object. */
const char *folded_get_text(struct arena *a, const json_t *object, const char *key);
bool folded_has(const json_t *object, const char *key);

/* As json_write. JSON_SORT_KEYS does not sort the keys within a folded value. */
enum err folded_write(struct buf *b, json_t *value, size_t flags);

#endif
