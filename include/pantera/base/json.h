/* SPDX-License-Identifier: Apache-2.0 */
/* Reads JSON that other programs have written, even with invalid text in it;
 * releases JSON with an arena.
 * What:    JSON strings can contain invalid Unicode (RFC 8259, section 8.2). A README in UTF-16, or
 *          a description that was cut inside an emoji, must not make a package unusable.
 * Not for: configuration, requests of the management API, and signed documents. Use json_read for
 *          them, which is strict.
 * Threads: any. */
#ifndef PANTERA_JSON_H
#define PANTERA_JSON_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"

/* Makes JSON values count against the budget of their thread (budget.h). Call it before threads start. */
void json_prepare(void);

/* Like json_loadb, but within a budget, because "{}," has three bytes and needs over 200 when it is parsed.
 * Returns a new reference, or NULL. `data` may be NULL if `size` is 0. */
json_t *json_read(const char *data, size_t size, size_t flags, json_error_t *ret_error);
/* Like json_read, but replaces NUL characters, halves of surrogate pairs and invalid UTF-8 by
 * U+FFFD. Returns a new reference, or NULL. */
json_t *json_read_foreign(const char *data, size_t size, size_t flags, json_error_t *ret_error);

/* Returns the parser's message without its quote of the input, which may be a secret. Changes `error`. */
const char *json_error_reason(json_error_t *error);

/* The member of an object if it is a string, otherwise "". */
const char *json_get_text(const json_t *object, const char *key);
const char *json_string_at(const json_t *object, const char *key); /* the same, but otherwise NULL */
bool json_flag_at(const json_t *object, const char *key);          /* the member is true */
bool json_has_text(const json_t *list, const char *text);          /* both may be NULL */
void json_release(void *json);                                     /* json_decref, as a callback */
/* Gives `json` (or NULL) to the arena, which releases it, and returns it. */
json_t *json_in(struct arena *a, json_t *json);
/* A JSON string with the text, repaired in the same way. A new reference. */
json_t *json_text_foreign(const char *text, size_t size);
/* A value as compact text in the arena. Takes the value. NULL, which is what jansson makes of a text that is
 * not UTF-8, gives "null". */
const char *json_text(struct arena *a, json_t *value);
/* Appends a value as compact text. `flags`: further ones of jansson. Returns buf_err. */
enum err json_write(struct buf *b, const json_t *value, size_t flags);

/* The member at a path such as "cache.negative.ttl", or NULL. Borrowed. */
const json_t *json_get_nested(const json_t *object, const char *path);
/* The keys of an object for a message: "a, b and 3 more", if `shown_max` is 2. */
const char *json_keys_text(struct arena *a, json_t *object, size_t shown_max);

#endif
