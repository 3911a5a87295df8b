/* SPDX-License-Identifier: Apache-2.0 */
/* The list of digests in an exported folder. `export --since` reads it to leave out what was carried before,
 * and `import` to notice damage on the way.
 *
 *     {"repository": NAME, "name": the folder's name, "exported_ms": N,
 *      "files": {PATH: {"sha256": HEX, "published_ms"?: N, "generated"?: true, HISTORY}},
 *      "tags": {IMAGE:TAG: {"sha256": HEX, HISTORY}}}
 *
 * A "generated" file is an index or a layer, which a repository does not list as a file. The date is listed
 * because copying a folder can change the dates of its files. It is 0 if it is unknown. HISTORY is:
 *
 *     "earlier": true     it was in an earlier export, and is not in this one
 *     "repeated": true    it was in an earlier export, and is in this one only to complete an image layout
 *     "export": NAME      the name of that export, if it has one
 *     "withdrawn": true   it was in an earlier export, but has been blocked or taken down since
 *     "reason": TEXT      why it was withdrawn
 *     "left_over": true   an earlier run wrote it into this folder, and it is no longer exported
 *
 * Lists of 0.7.0 have only "repository" and "files", and of HISTORY only "earlier". */
#ifndef SRC_CLI_MIGRATE_EXPORT_LIST_H
#define SRC_CLI_MIGRATE_EXPORT_LIST_H

#include "src/cli/import/import.h"

#define EXPORT_LIST_NAME ".pantera-export.json"
#define EXPORT_DRAFT_NAME ".pantera-export" /* With "-" and a digit, it names a file that is being written. */
enum { EXPORT_LIST_MIB_MAX = 128 };         /* A parsed list takes several times its size. */

bool export_is_draft(const char *path); /* `path` is below the export's folder. */
bool export_list_exists(struct arena *a, const char *folder);
/* Returns the list at `path`, or in the folder `path`. Prints the error and returns NULL if the
 * list cannot be read. The result belongs to the command's arena. */
json_t *export_list_read(struct cli *cli, const char *path);
bool export_list_has(const json_t *entries, const char *key, const char *sha256_hex);
/* For messages: "the export 2027-01", or "an earlier export" if the entry does not say which. */
const char *export_list_origin(struct arena *a, const json_t *entry);
bool file_has_sha256(const char *path, const char *sha256_hex); /* The digest may be NULL. */

#endif
