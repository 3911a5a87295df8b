/* SPDX-License-Identifier: Apache-2.0 */
/* The folders of a hosted repository. One exists through its files, or for a day after a client has made it
 * (pantera/meta/artifacts/made_folder.h). Paths have no slash at the end, and "" is the root. The caller
 * checks permissions and the lease.
 * Threads: the request's loop. */
#ifndef PANTERA_REGISTRY_FOLDERS_H
#define PANTERA_REGISTRY_FOLDERS_H

#include "pantera/registry.h"

bool folder_has_files(struct http_request *req, const struct repo *repo, const char *folder);
bool folder_exists(struct http_request *req, const struct repo *repo, const char *folder);
/* The keys of the result name the children that lead to a made folder, as far as the caller can see them.
 * They can have files too. The request's memory. */
json_t *folder_made_children(struct http_request *req, const struct repo *repo, const char *folder);

/* CONFLICT: a file has this path. */
void folder_make(struct http_request *req, const struct repo *repo, const char *folder,
                 registry_done_cb *done);
/* Forgets the made folders at and below this one. */
void folder_forget(struct http_request *req, const struct repo *repo, const char *folder,
                   registry_done_cb *done);

#endif
