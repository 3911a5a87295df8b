/* SPDX-License-Identifier: Apache-2.0 */
/* Documents that an upstream's index refers to, such as further pages. */
#ifndef REGISTRY_PARTS_H
#define REGISTRY_PARTS_H

#include "src/registry/index/source.h"

/* Reads the documents that `parts` of the document's kind names, and puts them into s->pub.parts. The source
 * must have been read. On failure it sets s->err. `done` runs once, later. */
void parts_read(struct source *s, void (*done)(struct source *s));
void parts_free(struct parts *p); /* NULL is allowed */

#endif
