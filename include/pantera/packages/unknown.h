/* SPDX-License-Identifier: Apache-2.0 */
/* Passes on the fields of an upstream's JSON index that a format does not know, because a newer client may.
 * Lists of `known` fields end with NULL. They name all that the format reads, writes or drops on purpose.
 * Threads: pure. */
#ifndef PANTERA_PACKAGES_UNKNOWN_H
#define PANTERA_PACKAGES_UNKNOWN_H

#include "pantera/registry/document.h"

/* The other fields of a version's entry, or NULL if it has none. The arena owns the object. */
json_t *unknown_of_entry(struct arena *a, const json_t *entry, const char *const *known);

/* The fields beside the list of versions, for package_compose (document_kind.read_fields). */
struct unknown_fields {
    const struct document_request *q;
    struct document_answer *answer;
    json_t *texts; /* private: by key, the text of each value; null if it was left out */
};
/* Adds a field with its JSON text, unless it is known or an earlier source had it. */
void unknown_fields_add(struct unknown_fields *u, const char *const *known, const char *key, const char *text,
                        size_t size);
/* The index does not list this version, so the fields that mention it are left out and reported. */
void unknown_fields_hide(struct unknown_fields *u, const char *version);
/* Adds the fields to `object`, the text of a JSON object that has members. */
enum err unknown_fields_write(const struct unknown_fields *u, struct buf *object);

#endif
