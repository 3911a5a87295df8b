/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a storage location continue in a folder that has none of its data. */
#ifndef API_REPOSITORIES_STORAGE_ADOPTION_H
#define API_REPOSITORIES_STORAGE_ADOPTION_H

#include "pantera/http.h"

/* Makes `path` pass as the folder of the location `store`. Calls `then`, or responds with an error. */
void storage_folder_adopt(struct http_request *req, const char *store, const char *path,
                          void (*then)(struct http_request *req));

#endif
