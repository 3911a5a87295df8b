/* SPDX-License-Identifier: Apache-2.0 */
/* A claim is the memory that the node has promised to the job of the calling thread (docs/adr/0022).
 * What:     a job starts when its estimate fits into the node's total. If it then needs more, it asks first.
 *           The pool (work.h) begins and ends claims; budgets (budget.h) and the sandbox extend them.
 * Not here: the total itself (memory.h).
 * Threads:  any. Only a claim in LANE_LOOP never blocks. */
#ifndef PANTERA_CLAIM_H
#define PANTERA_CLAIM_H

#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/limits.h"
#include "pantera/base/memory.h"

#define LARGE_INPUT_FROM MIB(4)

/* Jobs of one lane get their memory in order. The only job of a lane always starts, with what is free. */
enum claim_lane {
    LANE_NONE, /* the thread has no claim */
    LANE_SMALL,
    LANE_LARGE, /* leaves room for the other lanes */
    LANE_PASSWORDS,
    LANE_LOOP, /* parsing on an event loop, which gets what is free at once or fails */
    LANES
};

/* What a job may need if it parses so much text as a whole. */
size_t claim_for_text(size_t text_bytes);
/* What such a job begins with. Most need far less, so a text that is not large begins in LANE_SMALL. */
size_t claim_estimate(size_t text_bytes);
enum claim_lane claim_lane_for(size_t estimate);
size_t claim_large_most(void); /* the most that one input may need */

/* Call it before work that adds to a share. It waits while the share is full, for at most half a minute. */
void claim_await_share(enum memory_share share);
void claim_begin(enum claim_lane lane, size_t estimate);
void claim_end(void);
/* For a second try after claim_cover has failed. The jobs that wait go first, and free their inputs. */
void claim_requeue(void);
/* Leaves the memory promised when the claim ends. Returns the bytes for memory_withdraw. */
size_t claim_pass_on(void);
/* SIZE_MAX if the thread has no claim. */
size_t claim_size(void);
/* Extends the claim to at least `needed`. `in_server` bytes of these are in this process already, and so are
 * part of the total. False: the node has no room, and the job must fail with memory_refuse. */
bool claim_cover(size_t needed, size_t in_server);

/* A file that is read into memory usually waits there for a job. So unless memory is plentiful, files take
 * turns with the large jobs, instead of filling the memory that those need. The first function never blocks;
 * call the second in WORK_LOADS. After either has succeeded, the memory is promised until claim_end_load,
 * which any thread may call. */
MUST_USE bool claim_try_load(size_t file_bytes);
MUST_USE enum err claim_await_load(size_t file_bytes, struct why *why);
void claim_end_load(size_t file_bytes);

#endif
