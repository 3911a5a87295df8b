/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a version listed while its successor is blocked or in cooldown, even if upstream has dropped it.
 * What:      `locate` returns a file's entry (file_facts.entry), and a proxy stores it with
 *            the file. index_admit notes the verdict on each of upstream's versions, and `compose` then adds
 *            the entries that recall_next returns.
 * Not for:   registries whose versions are permanent. They remove one only if it is broken or harmful.
 * Rule:      a stored file is recalled if the policy allows it, and if the next version that upstream lists
 *            is blocked or in cooldown. That can be the same version with other bytes.
 * Threads:   for `compose`. All functions accept NULL, which a source without such files has. */
#ifndef PANTERA_RECALL_H
#define PANTERA_RECALL_H

#include "pantera/meta/artifacts/served.h"
#include "pantera/registry/document.h"

/* Upstream lists this version. `package` NULL: the index is about one package. */
void recall_note(struct recall *r, const char *package, const char *version,
                 struct policy_verdict_of verdict);
/* The next entry to add, or NULL. Among those of one version, the newest file comes first. */
const struct served_entry *recall_next(struct recall *r);
/* For a document with several indexes: begins the next one, with the entries that belong in it. */
void recall_restart(struct recall *r, bool (*belongs)(const char *index, const char *text),
                    const char *index);
/* True if the proxy has an entry of any version of the package. */
bool recall_has_package(const struct recall *r, const char *package);
/* The entry of a stored file that the policy allows, or NULL. */
const struct served_entry *recall_find(const struct recall *r, const char *package, const char *version,
                                       const char *path);
/* The document_date.path of a build that replaces the stored file at `path`. Each build has its own date, so
 * it is named after its entry (file_facts.entry). For any thread. */
const char *recall_rebuild_path(struct arena *a, const char *path, const char *entry);

#endif
