/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether and where this node ships the log when it leads. The ownership markers record that.
 * Not:     the shipping itself (src/jobs/backup/continuous).
 * Threads: the worker's. */
#ifndef PANTERA_REGISTRY_SHIPPING_H
#define PANTERA_REGISTRY_SHIPPING_H

#include "pantera/worker.h"

/* True if there is a period, and by default as soon as the cluster has something to lose. */
bool shipping_is_on(const struct worker *w);
/* How far back a restore can go. With 0, only the newest state is whole, and no object is kept for it. */
int64_t shipping_period_ms(const struct worker *w);
/* The name is valid until this thread's next call, or its next setting_now. */
const char *shipping_storage(const struct worker *w);
/* True if nobody has chosen a location, and the log goes to another one because `default` is unusable. */
bool shipping_replaces_default(const struct worker *w);
/* These two read a value of the setting "backup", and give NULL if it has no such location. */
const char *backup_setting_schedule(const json_t *setting);
const char *backup_setting_log(const json_t *setting);
/* False if the log is off or goes elsewhere, and while changes wait because the shipper fails or hangs.
 * `reached_before` is the previous answer, which may be that of another process. */
bool shipping_reaches(const struct worker *w, const char *storage, bool reached_before);

#endif
