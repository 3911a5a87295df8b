/* SPDX-License-Identifier: Apache-2.0 */
/* The files whose contents (contents.h) the leader has yet to read. Every visible file has a rising number,
 * so one cursor finds uploads, copies, restored files and those from before an upgrade.
 * Ops:     contents.queue {files: [{repo_id, path}], cursor}
 *          contents.put {files: [{id, items?: [[family, key, versions, exact]], links?: [[whole, part,
 *            is_platform]], kind?, problem?, retry?: bool, attachment?: bool}]}: adds the items; `kind`
 *            completes the file. A file that has changed since is skipped.
 *          contents.sweep {}: deletes some items of files that are gone.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_CONTENTS_QUEUE_H
#define PANTERA_META_CONTENTS_QUEUE_H

#include "pantera/meta.h"

/* The kinds of files. */
#define CONTENT_UNREAD "unread" /* also a file that could not be read */
#define CONTENT_PACKAGE "package"
#define CONTENT_SBOM "sbom"
#define CONTENT_IMAGE "image" /* also an index of images */
#define CONTENT_OTHER "other" /* attachments, signatures and charts */

/* The stored cursor may be this far behind, so that files without contents cause few writes. */
enum { CONTENTS_CURSOR_LAG = 2000 };

struct content_file {
    int64_t id; /* from contents_after: the file's number */
    int64_t repo_id;
    const char *repo, *type, *path;
};
int64_t contents_cursor(struct meta_reader *r);
/* These two fill at most `limit` files and return how many. */
unsigned contents_after(struct meta_reader *r, struct arena *a, int64_t cursor, unsigned limit,
                        struct content_file *ret);
unsigned contents_due(struct meta_reader *r, struct arena *a, int64_t now_ms, unsigned limit,
                      struct content_file *ret);
bool contents_sweep_due(struct meta_reader *r);

/* For operations: call it after a path has got new bytes or was deleted. */
void contents_changed(struct txn *t, int64_t repo_id, const char *path);

#endif
