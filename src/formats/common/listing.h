/* SPDX-License-Identifier: Apache-2.0 */
/* Folder listings, for all formats with browsable repositories. */
#ifndef FORMATS_LISTING_H
#define FORMATS_LISTING_H

#include "pantera/format.h"

/* Replies with the folder's listing, in the media type that Accept prefers. `folder` can end in a slash.
 * Except in file repositories, generated documents (their paths begin with a dot) are left out. False,
 * without a reply: there is no such folder, and this node had current data when it looked. */
bool format_listing(struct http_request *req, const struct repo *repo, const char *folder);
/* The same for a path that can only be a folder: replies 404 if there is none. A proxy or group first waits
 * for the rows of files that were just sent, so a client finds what it has downloaded. */
void format_folder_get(struct http_request *req, const struct repo *repo, const char *folder);

#endif
