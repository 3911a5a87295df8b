/* SPDX-License-Identifier: Apache-2.0 */
/* The index entries of a proxy's stored files (pantera/registry/recall.h).
 * Ops:     artifact.cache and upstream.seen store one, if they have `served`: {scope, entry}.
 *          served.forget {repo_id, path}: deletes the entry, and leaves the file.
 * Threads: the reader's. */
#ifndef PANTERA_META_SERVED_H
#define PANTERA_META_SERVED_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct served_entry {
    const char *package, *version, *path;
    const char *text;    /* file_facts.entry */
    int64_t released_ms; /* 0: unknown */
    struct digest_values digests;
};
struct served_entries {
    struct served_entry *list;
    unsigned count;
};

/* Only files that are still stored have an entry. */
struct served_entries served_entries_of(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                        const char *scope);
/* The stored files of a package (NULL: of any), each with an empty text. */
struct served_entries served_files_of(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                      const char *package);
bool served_entry_exists(struct meta_reader *r, int64_t repo_id, const char *path);

#endif
