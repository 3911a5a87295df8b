/* SPDX-License-Identifier: Apache-2.0 */
/* The replicated negative cache: the paths that upstreams do not have (pantera/meta/artifacts/absence.h). Any
 * worker. */
#ifndef REGISTRY_ABSENCES_H
#define REGISTRY_ABSENCES_H

#include "pantera/meta/artifacts/absence.h"
#include "src/registry/internal.h"

/* The status is ABSENCE_NONE if upstream was never asked, has the path, or said so too long ago. */
struct absence absence_recall(const struct worker *w, const struct repo *proxy, const char *path);
/* The next batch stores what upstream has just said, unless the row says so already. */
void absence_remember(const struct worker *w, const struct repo *proxy, const char *path,
                      enum absence_status status, int64_t checked_ms);

#endif
