/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a version keep its bytes. This applies to the files that an upload cannot overwrite, once the version
 * was downloaded or promoted. With `write_policy: once` or `keep_deleted`, it applies from the start. When
 * such a file is deleted or promoted, a pin records its digest until someone frees it.
 *
 * Ops: pin.free {repo_id, package, version} or {repo_id, path} → {files, more}. `path` can be a folder,
 * and `package` a pattern. */
#ifndef STORAGE_META_ARTIFACTS_PIN_H
#define STORAGE_META_ARTIFACTS_PIN_H

#include "storage/meta/artifacts/objects.h"

/* Checks a file whose path is new. CONFLICT: a pin, or a file with another spelling, has different bytes. */
enum err pin_refuses(struct txn *t, const struct written_file *file, struct why *why);
/* Call this before the file's row is deleted. */
void pin_deleted(struct txn *t, int64_t repo_id, const char *path);
/* Pins a copy, and also its source. Otherwise a group of both repositories could later serve other bytes from
 * the source. */
void pin_promoted(struct txn *t, int64_t from_repo_id, const char *from_path, int64_t repo_id,
                  const char *path);
bool pins_forget(struct txn *t, int64_t repo_id); /* of a deleted repository; true: more may be left */

#endif
