/* SPDX-License-Identifier: Apache-2.0 */
/* Release dates that an index does not have. */
#ifndef REGISTRY_DATES_H
#define REGISTRY_DATES_H

#include "src/registry/index/source.h"

/* Finds the release dates that `undated` of the document's kind asks for, and puts them into
 * s->pub.dates. The source must have been read. `done` runs once, later. */
void dates_learn(struct source *s, void (*done)(struct source *s));

#endif
