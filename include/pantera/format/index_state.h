/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the command line which state a format keeps only in its indexes, so that plain files lack it.
 * Threads: any. */
#ifndef PANTERA_FORMAT_INDEX_STATE_H
#define PANTERA_FORMAT_INDEX_STATE_H

#include <stdbool.h>

struct index_state {
    bool has_yanks;
    const char *text; /* static words for a message, such as "retirements"; or NULL */
};

/* An unknown format has no such state. */
struct index_state format_index_state(const char *name);

#endif
