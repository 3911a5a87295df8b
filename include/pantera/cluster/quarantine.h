/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps work that has crashed one node from crashing the others (ADR 0037).
 * What:    the suspects (base/crash.h) of recent crashes on any node. Each is rejected for a minute, and for
 *          twice as long after each further crash.
 * Threads: any. */
#ifndef PANTERA_CLUSTER_QUARANTINE_H
#define PANTERA_CLUSTER_QUARANTINE_H

#include "pantera/base/err.h"

struct cluster;

/* Call it before the work. INTERNAL: the work must not run now. */
enum err quarantine_refuses(struct cluster *c, const char *suspect, struct why *why);
unsigned quarantine_count(struct cluster *c); /* of the suspects that are rejected now */

#endif
