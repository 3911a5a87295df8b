/* SPDX-License-Identifier: Apache-2.0 */
/* The settled time: a replicated clock that decides when old rows are deleted.
 * The wall clock cannot decide that, because it can jump, and deleted rows do not come back. While
 * there is a leader, the settled time approaches the wall clock at no more than twice the real
 * speed. It accepts a clock that is more than a day ahead only after a week. After a long time
 * without power it is late, so rows stay longer.
 * Use: to decide whether something has expired, use the wall clock. To decide whether its row may
 *      be deleted, use the settled time. Date such a row with txn_date.
 * Op:  time.settle {elapsed_ms: how long the proposer has led since the last one, at most
 *      TIME_SETTLE_MS} */
#ifndef PANTERA_META_TIME_H
#define PANTERA_META_TIME_H

#include "pantera/meta.h"

#define TIME_SETTLE_MS 600000 /* ten minutes */

/* 0: there is none yet, so no row may be deleted. */
int64_t time_settled(struct meta_reader *r);

/* The date of a new row: the leader's wall clock, unless that is behind the cluster's time. Otherwise the row
 * would look old once the clock is corrected. A clock that stays behind is accepted after a week. */
int64_t txn_date(struct txn *t);

#endif
