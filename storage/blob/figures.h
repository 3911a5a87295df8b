/* SPDX-License-Identifier: Apache-2.0 */
/* Latency and errors of each store, by the name of its alias: for the metrics, and for a warning
 * when a store fails. Any thread. */
#ifndef BLOB_FIGURES_H
#define BLOB_FIGURES_H

#include <stdint.h>

#include "pantera/base/err.h"

enum blob_op { BLOB_READ, BLOB_WRITE, BLOB_DELETE, BLOB_OPS };

struct blob_figures;
/* One for each name in the process, never freed. */
struct blob_figures *blob_figures_of(const char *name);
/* The store answered after so many microseconds. */
void blob_took(struct blob_figures *f, enum blob_op op, uint64_t us);
/* One attempt has failed, even if a retry succeeds. Logs the first failure, then one a minute. */
void blob_failed(struct blob_figures *f, enum blob_op op, enum err e, const char *text);
void blob_worked(struct blob_figures *f); /* logs that it works again */

/* An outage begins with an attempt that is worth a retry. It ends with any other answer, or when nothing has
 * been tried for a minute. `began_ms`: of the attempt, by the monotonic clock. */
void blob_outage_note(struct blob_figures *f, uint64_t began_ms);
void blob_outage_end(struct blob_figures *f);
uint64_t
blob_outage_ms(struct blob_figures *f); /* from its beginning to its last failure; 0: there is none */

#endif
