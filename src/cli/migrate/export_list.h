/* SPDX-License-Identifier: Apache-2.0 */
/* The list of digests in an exported folder. `export --since` reads it to leave out what was carried before,
 * and `import` to notice damage on the way.
 *
 *     {"repository": NAME,
 *      "files": {PATH: {"sha256": HEX, "published_ms"?: N, "earlier"?: true, "generated"?: true}}}
 *
 * An "earlier" file belongs to the repository, but was in an earlier export. A "generated" file is an index
 * or a layer, which a repository does not list as a file. The date is listed because copying a folder can
 * change the dates of its files. It is 0 if it is unknown. */
#ifndef SRC_CLI_MIGRATE_EXPORT_LIST_H
#define SRC_CLI_MIGRATE_EXPORT_LIST_H

#include "src/cli/import/import.h"

#define EXPORT_LIST_NAME ".pantera-export.json"

/* Returns the list at `path`, or in the folder `path`. Prints the error and returns NULL if the
 * list cannot be read. The result belongs to the command's arena. */
json_t *export_list_read(struct cli *cli, const char *path);
bool export_list_has(const json_t *files, const char *path, const char *sha256_hex);
bool file_has_sha256(const char *path, const char *sha256_hex); /* The digest may be NULL. */

/* Checks `folder` against its list, if it has one, and counts each damaged or missing file as failed. Returns
 * an object whose keys are the paths that must not be imported, or NULL if the list itself is damaged. */
json_t *export_verify(struct import *im, const char *folder);

#endif
