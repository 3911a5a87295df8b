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
#include <stdio.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

/* Converts the first document. *ret: a new reference. BAD_REQUEST: not YAML, or over a limit;
 * TOO_BIG: over the budget. */
MUST_USE enum err yaml_to_json(const char *text, size_t size, json_t **ret, struct why *why);
/* The same for an index, whose other entries must stay readable: deeper collections become empty. */
MUST_USE enum err yaml_to_json_pruned(const char *text, size_t size, json_t **ret, struct why *why);

/* A file that a person wrote, for a caller that knows the types of its values and names the lines of
 * mistakes. Every scalar is a string, merge keys (<<) are resolved, and an alias shares the value of its
 * anchor. */
struct yaml_file {
    json_t *documents; /* an array; it ends before a document that is not YAML */
    json_t *mistakes;  /* [{"line", "message"}]: syntax, repeated keys, tags. They quote no value */
    json_t *places;    /* private */
};
struct yaml_place {
    int line;   /* for a member of a mapping: that of its key */
    bool plain; /* a scalar without quotes */
};
/* `text` is UTF-8. The arena owns the result. */
struct yaml_file yaml_file_read(struct arena *a, const char *text, size_t size);
struct yaml_place yaml_place_of(const struct yaml_file *file, const json_t *node);
bool yaml_file_write(FILE *to, json_t *document); /* false: an error of writing */

#endif
