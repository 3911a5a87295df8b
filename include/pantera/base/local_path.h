/* SPDX-License-Identifier: Apache-2.0 */
/* Compares paths of this machine's file system. The files need not exist.
 * Not:     the paths of requests and artifacts (text.h).
 * Threads: any. */
#ifndef PANTERA_LOCAL_PATH_H
#define PANTERA_LOCAL_PATH_H

#include "pantera/base/arena.h"

/* Returns the absolute path, with the symbolic links resolved in the part that exists. Blocks. */
const char *local_path_resolve(struct arena *a, const char *path);
/* Returns the rest of `path` after `folder`: "b/c" for /a/b/c and /a, and "" for the folder itself. Returns
 * NULL if the path is not in the folder. Compares only the texts, and ignores "." and repeated slashes. */
const char *local_path_below(struct arena *a, const char *path, const char *folder);
/* The opposite of local_path_below. */
const char *local_path_join(struct arena *a, const char *folder, const char *rest);

#endif
