/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the outcomes of a store's requests into its health (pantera/base/dependency.h). Any thread. */
#ifndef BLOB_HEALTH_H
#define BLOB_HEALTH_H

#include "figures.h"
#include "pantera/base/dependency.h"

struct blob_health;
/* There is one for each name in the process. It is never freed. */
struct blob_health *blob_health_of(const char *name);

/* --- requests, after their retries --- */

enum failure_reason blob_failure_reason(enum err e);
void blob_health_failed(struct blob_health *h, enum blob_op op, enum failure_reason reason, const char *text);
void blob_health_worked(struct blob_health *h, enum blob_op op);

/* --- probes. `began_ms` is the time when the probe began, by the monotonic clock. Both functions return
 *     the time at which the next probe is due. --- */

uint64_t blob_probe_failed(struct blob_health *h, uint64_t began_ms, enum failure_reason reason,
                           const char *text);
uint64_t blob_probe_worked(struct blob_health *h, uint64_t began_ms);

/* --- the pace of retries --- */

/* An outage begins with an attempt that is worth a retry. It ends with any other answer, or when nothing has
 * been tried for a minute. It only decides how long requests keep retrying (blob_is_down). */
void blob_outage_note(struct blob_health *h, uint64_t began_ms);
void blob_outage_end(struct blob_health *h);
uint64_t blob_outage_ms(struct blob_health *h); /* from its beginning to its last failure; or 0 */

#endif
