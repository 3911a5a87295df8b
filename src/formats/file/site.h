/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads through a proxy or a group of plain files. */
#ifndef FORMATS_FILE_SITE_H
#define FORMATS_FILE_SITE_H

#include "pantera/registry.h"

void site_get(struct http_request *req, const struct repo *repo, const char *path);

#endif
