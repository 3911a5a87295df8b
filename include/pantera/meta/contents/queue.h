/* SPDX-License-Identifier: Apache-2.0 */
/* The files whose contents (holder.h) the leader has yet to read. Every visible file has a rising number,
 * so one cursor finds uploads, copies, restored files and those from before an upgrade.
 * Ops:     contents.queue {files: [{repo_id, path}], cursor, anew?}: `anew` forgets what is known of them.
 *          contents.put {files: [{id, items?: [[family, key, versions, exact]], links?: [[whole, part,
 *            is_platform]], platforms?: {part: name}, kind?, problem?, retry?: bool, attachment?: bool,
 *            families?, dropped?, tool?, manifest_kind?, blobs?: {digest: is_config}, source?}]}: adds the
 *            items; `kind` completes the file. A file that has changed since is skipped.
 *          scan.add {id?, items} → {id}: begins a scan, or adds to it.
 *          scan.store {id, digest, vulnerabilities: bool, families, dropped, tool, frozen?} → {scanned_ms}
 *          contents.sweep {}: deletes some items of files that are gone.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_CONTENTS_QUEUE_H
#define PANTERA_META_CONTENTS_QUEUE_H

#include <jansson.h>

#include "pantera/meta/advisories/advisory.h"

/* The kinds of files. */
#define CONTENT_UNREAD "unread" /* also a file that could not be read */
#define CONTENT_PACKAGE "package"
#define CONTENT_SBOM "sbom"
#define CONTENT_VULNERABILITY_SCAN "vulnerabilities"
#define CONTENT_IMAGE "image" /* any manifest that people pull; its `problem` says why it cannot be scanned */
#define CONTENT_OTHER "other" /* attachments */

/* The stored cursor may be this far behind, so that files without contents cause few writes. */
enum { CONTENTS_CURSOR_LAG = 2000 };

struct content_file {
    int64_t id; /* from contents_after: the file's number */
    int64_t repo_id;
    const char *repo, *type, *path;
    bool was_read;      /* by an older release; the result stays if the file cannot be read again */
    bool has_old_items; /* an older release has read it, so queue it anew first */
};
int64_t contents_cursor(struct meta_reader *r);
/* These two fill at most `limit` files and return how many. */
unsigned contents_after(struct meta_reader *r, struct arena *a, int64_t cursor, unsigned limit,
                        struct content_file *ret);
unsigned contents_due(struct meta_reader *r, struct arena *a, int64_t now_ms, unsigned limit,
                      struct content_file *ret);
/* The path with the bytes of a queued file. A proxy can have a manifest only as a tag. */
const char *contents_source(struct meta_reader *r, struct arena *a, const struct content_file *file);
/* The argument `families` for a document with these items. */
const char *contents_families(struct arena *a, const json_t *items);
bool contents_sweep_due(struct meta_reader *r);

enum contents_state { CONTENTS_NOT_QUEUED, CONTENTS_QUEUED, CONTENTS_READ };
enum contents_state contents_state_of(struct meta_reader *r, int64_t repo_id, const char *path);

/* For operations: call it after a path has got new bytes or was deleted. */
void contents_changed(struct txn *t, int64_t repo_id, const char *path);

#endif
