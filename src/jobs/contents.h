/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the contents of stored files in the background (pantera/meta/artifacts/contents_queue.h). */
#ifndef JOBS_CONTENTS_H
#define JOBS_CONTENTS_H

#include "pantera/worker.h"

void contents_tick(struct worker *w); /* on the leader, always from the same loop */
bool contents_idle(void);             /* any thread */

#endif
