/* SPDX-License-Identifier: Apache-2.0 */
/* Folders that a client has made before their files. Clients of WebDAV and Artifactory make a folder and
 * then ask whether it exists; without it, Artifactory's would store each file under the folder's name. Other
 * folders exist only through their files, so a made one is forgotten after a day.
 *
 *   folder.make {repo_id, path}      CONFLICT: there is a file with this path
 *   folder.forget {repo_id, path}    also those below it; → {more} */
#ifndef PANTERA_META_MADE_FOLDER_H
#define PANTERA_META_MADE_FOLDER_H

#include <jansson.h>

#include "pantera/meta.h"

bool made_folder_exists(struct meta_reader *r, int64_t repo_id, const char *path); /* at or below `path` */
/* The children of `path` ("" is the root) that were made or lead to a made folder, as {path: time of
 * creation}. With `is_deep`, the made folders at any depth below `path` instead. The arena's. */
json_t *made_folders(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path, bool is_deep);

#endif
