/* SPDX-License-Identifier: Apache-2.0 */
/* What lists and searches know about a package without opening a file: its description, its keywords, and
 * which of its files are yanked. The leader reads them in the background (src/jobs/summaries.c). It follows
 * the numbers of the files, so one cursor finds uploads, cached files and those from before an upgrade.
 * Ops:     summary.put {packages: [{repo_id, name, yanked?: [path], path?, description?, keywords?, retry?}],
 *            cursor}: `path` names the file that describes the package; "" deletes the summary. `yanked` does
 *            not overrule a yank or its reversal that a commit has recorded.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_SUMMARY_H
#define PANTERA_META_SUMMARY_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct package_summary {
    const char *description; /* or NULL */
    const char *path; /* of the file that describes the package; NULL: none, or it must be read again */
};
struct package_summary summary_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name);
bool file_is_yanked(struct meta_reader *r, int64_t repo_id, const char *path);

/* --- for the leader's reader --- */

struct summary_subject {
    int64_t doc; /* the number of one of the package's files; 0 for a summary that is due */
    int64_t repo_id;
    const char *repo, *name;
};
int64_t summaries_cursor(struct meta_reader *r);
/* These two fill at most `limit` subjects and return how many. */
unsigned summaries_after(struct meta_reader *r, struct arena *a, int64_t cursor, unsigned limit,
                         struct summary_subject *ret);
unsigned summaries_due(struct meta_reader *r, struct arena *a, int64_t now_ms, unsigned limit,
                       struct summary_subject *ret);
/* True if the cursor will meet the package again, so that it need not be read now. */
bool summary_has_later_file(struct meta_reader *r, const struct summary_subject *subject);

/* --- for operations --- */

/* Call it after a path has got new bytes or was deleted. */
void summary_file_changed(struct txn *t, int64_t repo_id, const char *path);
/* Hides the package's summary until it has been read again, because it may come from a purged file. */
void summary_withdraw(struct txn *t, int64_t repo_id, const char *name);
/* `yanks` is {path: true or false}, or NULL. */
void files_set_yanked(struct txn *t, int64_t repo_id, const json_t *yanks);
/* Deletes the summaries of a repository. True: the budget is spent. */
bool summaries_forget(struct txn *t, int64_t repo_id);
/* The leader looks at the files after `cursor` once more. */
void summaries_rewind(struct txn *t, int64_t cursor);

#endif
