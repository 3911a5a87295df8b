/* SPDX-License-Identifier: Apache-2.0 */
/* The earlier copy of a proxy's document whose kind has `content`. Threads: the worker's loop. */
#ifndef REGISTRY_EARLIER_H
#define REGISTRY_EARLIER_H

#include "src/registry/index/source.h"

bool earlier_exists(struct source *s);
/* Sets s->earlier if an outage needs that copy, and deletes the copy if not. `done` runs once, maybe inside
 * the call. */
void earlier_compare(struct source *s, void (*done)(struct source *s));

#endif
