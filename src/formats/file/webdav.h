/* SPDX-License-Identifier: Apache-2.0 */
/* The part of WebDAV (RFC 4918) that sccache and rclone need, for hosted repositories. */
#ifndef FORMATS_FILE_WEBDAV_H
#define FORMATS_FILE_WEBDAV_H

#include "pantera/format.h"

/* Handles PROPFIND, MKCOL, COPY, MOVE and the DELETE of a folder, including their permissions. False: this is
 * another request, and nothing was sent. */
bool webdav_handle(struct http_request *req, const struct repo *repo, const char *path);

#endif
