/* SPDX-License-Identifier: Apache-2.0 */
/* Tells which lines of a package (1.4, 1.5, 2.0) may still get releases. An index without dates asks upstream
 * about these lines only (document_kind.undated). */
#ifndef PANTERA_PACKAGES_LINES_H
#define PANTERA_PACKAGES_LINES_H

#include <stdbool.h>

/* A walk over the versions from the highest down. It begins zeroed. */
struct line_walk {
    const char *above; /* the previous version; borrowed */
    unsigned lines, majors;
    bool is_maintained; /* the line is one of the newest, or the last one of a recent major version */
};

/* Moves on to `version`. True if that begins a new line. */
bool line_walk_next(struct line_walk *walk, const char *version);

#endif
