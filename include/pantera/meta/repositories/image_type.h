/* SPDX-License-Identifier: Apache-2.0 */
/* Tells repositories of container images from those of packages and files. Threads: any. */
#ifndef PANTERA_META_REPOSITORIES_IMAGE_TYPE_H
#define PANTERA_META_REPOSITORIES_IMAGE_TYPE_H

#include "pantera/meta/repositories/format.h"

/* `type` is a repository's type or a format. Only images keep their versions, the tags, in a folder apart
 * from their other files (meta_format.versions). */
static inline bool type_has_images(const char *type)
{
    return *type_versions(type) != '\0';
}

#endif
