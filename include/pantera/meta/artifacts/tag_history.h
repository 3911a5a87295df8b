/* SPDX-License-Identifier: Apache-2.0 */
/* Who has set, moved or deleted the tags of hosted images. Each change is recorded in its own transaction.
 * An entry lasts for two years, and for as long as the image that the tag has left is stored.
 * Rights:  nothing here filters.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_TAG_HISTORY_H
#define PANTERA_META_TAG_HISTORY_H

#include "pantera/meta.h"

struct tag_change {
    int64_t id, time_ms;
    const char *tag, *actor;
    const char *action;                  /* "push", "promote", "import", "restore" or "delete" */
    const char *old_digest, *new_digest; /* NULL: the tag did not exist before, or afterwards */
    const char *source_repo;             /* of a promotion, by its present name; or NULL */
};

struct tag_history_query {
    int64_t repo_id;
    const char *package;
    const char *tag; /* NULL: all tags, except those of signatures ("sha256-HEX.sig") */
    int64_t before_id;
    unsigned limit;
};
/* Newest first. Returns the number of entries. */
unsigned tag_history_list(struct meta_reader *r, struct arena *a, const struct tag_history_query *query,
                          struct tag_change **ret);

/* --- for operations; other paths than those of tags are ignored --- */

/* Call it before the path gets the bytes with this digest. `sha256` NULL: before the path is deleted. */
void tag_history_add(struct txn *t, int64_t repo_id, const char *path, const unsigned char *sha256,
                     const char *action);
/* Notes that the change which this operation has just made is a promotion. */
void tag_history_set_source(struct txn *t, int64_t repo_id, const char *path, int64_t source_repo_id);
bool tag_history_forget(struct txn *t, int64_t repo_id); /* of a deleted repository; true: more may be left */

#endif
