/* SPDX-License-Identifier: Apache-2.0 */
/* The entities of HTML, for readmes and POMs. */
#ifndef PARSE_ENTITY_H
#define PARSE_ENTITY_H

#include "pantera/base/buf.h"

/* Appends the characters of an entity such as "&oslash;", or the entity itself if HTML does not have it. */
void entity_add(struct buf *to, const char *entity, size_t size);

#endif
