/* SPDX-License-Identifier: Apache-2.0 */
/* The origins of imported files (pantera/registry/origin.h) in the table of artifacts. */
#ifndef STORAGE_META_ORIGIN_H
#define STORAGE_META_ORIGIN_H

#include <jansson.h>

#include "storage/meta/sql.h"

/* The time of change of the artifact `a`, as clients see it. */
#define SHOWN_TIME "ifnull(a.origin_ms, a.modified_ms)"

struct file_origin {
    const char *from; /* NULL: the write is no import */
    int64_t ms;       /* 0: not known */
    bool overwrite, includes_purged;
};
struct file_origin origin_parse(const json_t *args); /* reads the member "origin" */
/* artifact_put.c: the operation artifact.put for an import. */
enum err artifact_put_from(struct txn *t, const json_t *args, struct file_origin origin, json_t **ret_result,
                           struct why *why);

/* True if an import with this origin must leave the existing file alone. */
bool origin_protects(struct txn *t, int64_t repo_id, const char *path, struct file_origin origin);
void origin_write(struct txn *t, int64_t repo_id, const char *path, struct file_origin origin);
/* If a commit only imports undated images again, now with a date, sets that date and returns true. The rest
 * of the commit must not run then, because it would count as a change and a use. */
bool origin_dates_add(struct txn *t, const json_t *commit);

void file_date_set(struct txn *t, int64_t repo_id, const char *path, int64_t created_ms);
/* Gives a copy the owner and the date of its original, if this operation has written the copy. */
enum err file_authorship_copy(struct txn *t, int64_t from_repo_id, const char *from_path, int64_t repo_id,
                              const char *path);

#endif
