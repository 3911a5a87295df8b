/* SPDX-License-Identifier: Apache-2.0 */
/* Goes on asking for the release dates of a large catalog after its client has stopped waiting (dates.c).
 * Threads: the worker's loop. A node has at most one backlog for each index. */
#ifndef REGISTRY_DATE_BACKLOG_H
#define REGISTRY_DATE_BACKLOG_H

#include "src/registry/index/source.h"

enum { CATALOG_AT_ONCE = 16 }; /* parallel requests for the dates of one catalog */

bool date_backlog_exists(const struct source *s);
/* Copies the dates that are unknown, and learns them in the background. */
void date_backlog_start(const struct source *s, const struct document_date *dates, unsigned count);
void date_backlogs_stop(const struct worker *w);

#endif
