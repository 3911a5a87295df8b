/* SPDX-License-Identifier: Apache-2.0 */
/* Where a proxy keeps the response to a URL with a query: "tool/9.7?os=mac" is stored as "tool/?HASH/9.7".
 * The path has only a hash, because a query can hold a secret and can be longer than any path.
 * Threads: any; pure. */
#ifndef PANTERA_QUERY_PATH_H
#define PANTERA_QUERY_PATH_H

#include "pantera/base/arena.h"

const char *file_path_with_query(struct arena *a, const char *path, const char *query);
/* The path that the client asked for, which is what blocks and patterns name. Any other path is returned. */
const char *file_path_without_query(struct arena *a, const char *path);

#endif
