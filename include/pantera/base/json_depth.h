/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how deeply JSON is nested.
 * Why:     Pantera wraps a value in further levels when it stores, forwards or audits it, and must then read
 *          it again. jansson stops at 2,048 levels, SQLite at 1,000, and some clients at 512.
 * What:    new input is rejected far below those limits. An upstream's index is pruned instead, so that one
 *          entry cannot make the others unreadable. Stored documents can be deeper, because earlier releases
 *          accepted all that jansson reads. Every thread's stack is large enough for them (src/process.c).
 * Threads: any. */
#ifndef PANTERA_JSON_DEPTH_H
#define PANTERA_JSON_DEPTH_H

#include <jansson.h>
#include <stdbool.h>

#include "pantera/base/err.h"

/* Lists and objects inside each other: "[{}]" has two levels. docs/guide/limits.md repeats these numbers. */
enum {
    JSON_DEPTH_INPUT = 256,   /* of uploads and API requests */
    JSON_DEPTH_WRAPPED = 500, /* of upstream indexes and operations, which wrap such input */
    JSON_DEPTH_STORED = 2048, /* jansson's limit */
};

/* True if the text has more than `levels` levels. The text need not be valid JSON. */
bool json_text_is_deeper(const char *text, size_t size, unsigned levels);
bool json_is_deeper(const json_t *value, unsigned levels);

/* BAD_REQUEST if the text has more than JSON_DEPTH_INPUT levels. `what` names the input in `why`. */
MUST_USE enum err json_depth_check(const char *text, size_t size, const char *what, struct why *why);

/* Between these calls, json_read applies JSON_DEPTH_INPUT to each text that the thread reads. This covers
 * JSON that only a format can find, such as a manifest in an archive. json_input_end returns `e`, or the
 * error of json_depth_check. */
void json_input_begin(void);
MUST_USE enum err json_input_end(enum err e, const char *what, struct why *why);
bool json_input_rejects(const char *text, size_t size); /* for json_read */

/* Overwrites the contents of the lists and objects on level `levels` with blanks, if they contain further
 * levels. All offsets stay the same. A list or object whose end is missing is left as it is. True: the
 * text has changed. */
bool json_prune(char *text, size_t size, unsigned levels);

#endif
