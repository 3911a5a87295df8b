/* SPDX-License-Identifier: Apache-2.0 */
/* The folder at the top of a stored archive. On the loop. */
#ifndef FORMATS_TERRAFORM_TOP_FOLDER_H
#define FORMATS_TERRAFORM_TOP_FOLDER_H

#include "pantera/registry.h"

/* `folder` is borrowed. Not called if the request ends first. */
typedef void top_folder_cb(struct http_request *req, enum err e, const struct why *why, const char *folder);
void top_folder_find(struct http_request *req, const struct repo *repo, const char *path,
                     top_folder_cb *done);

#endif
