/* SPDX-License-Identifier: Apache-2.0 */
/* Paths that a proxy's upstream does not have. A build needs these answers too while upstream fails.
 * Limits: a proxy has ABSENCES_REGULAR_MAX rows that only age removes, so a flood of unknown names cannot
 *         push out what builds needed before. Further rows replace each other in an overflow, oldest first.
 * Op:     absence.note {rows: [{repo_id, path, remotes, status, checked_ms}]} → {done}: the number of rows
 *         that the budget allowed. Storing the path, or purging it, deletes its row. */
#ifndef PANTERA_META_ABSENCE_H
#define PANTERA_META_ABSENCE_H

#include "pantera/meta.h"

enum { ABSENCES_REGULAR_MAX = 50000, ABSENCES_OVERFLOW_MAX = 25000 };
#define ABSENCE_AGE_MAX_MS (30LL * 24 * 3600 * 1000)

enum absence_status {
    ABSENCE_NONE = 0,
    ABSENCE_UNLISTED = 200, /* upstream's index lacks the file */
    ABSENCE_BY_401 = 401,   /* upstream refuses unknown names */
    ABSENCE_BY_403 = 403,
    ABSENCE_BY_404 = 404,
};

struct absence {
    enum absence_status status;
    int64_t checked_ms;
    bool is_doubted; /* A repository was saved since, or something was purged from the proxy. */
};

/* `remotes` is a hash of the proxy's remotes: what other remotes have said does not count. */
struct absence absence_get(struct meta_reader *r, int64_t repo_id, int64_t remotes, const char *path);
bool remotes_answer_404(struct meta_reader *r, int64_t repo_id, int64_t remotes);
/* Changes with each purge of the proxy. absence.note passes over a row that has another `purge_serial`. */
int64_t absence_purge_serial(struct meta_reader *r, int64_t repo_id);

#endif
