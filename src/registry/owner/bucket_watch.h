/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the identity of buckets in the background. On the loop of the periodic work. */
#ifndef REGISTRY_OWNER_BUCKET_WATCH_H
#define REGISTRY_OWNER_BUCKET_WATCH_H

#include "pantera/worker.h"

/* Begins a test of the location's bucket if one is due. */
void bucket_watch_step(struct worker *w, const char *name);
bool bucket_watch_idle(void); /* any thread */

#endif
