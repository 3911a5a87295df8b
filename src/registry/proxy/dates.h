/* SPDX-License-Identifier: Apache-2.0 */
/* Release dates that an index does not have. */
#ifndef REGISTRY_DATES_H
#define REGISTRY_DATES_H

#include "src/registry/index/source.h"

/* Finds the release dates that `undated` of the document's kind asks for, and puts them into
 * s->pub.dates. The source must have been read. `done` runs once, later. */
void dates_learn(struct source *s, void (*done)(struct source *s));

/* Finds one date. It is stored under file->path, and upstream is asked for the file's URL paths. `done` runs
 * once, maybe inside the call, with 0 if upstream has no date, and with -1 if it does not answer.
 * `a` must last until then. */
typedef void date_cb(int64_t released_ms, void *arg);
void date_learn(struct worker *w, struct arena *a, const struct repo *proxy, const struct file_want *file,
                uint64_t caller, date_cb *done, void *arg);

#endif
