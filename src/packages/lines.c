/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the maintained lines among the versions of a package. */
#include "pantera/packages/lines.h"

#include <string.h>

enum { NEWEST_LINES = 16, NEWEST_MAJORS = 16 };

/* The length of "3" in "3.2.5". */
static size_t major_length(const char *version)
{
    return strcspn(version, ".-_");
}

/* The length of "3.2" in "3.2.5", or of "31.1" in "31.1-jre". */
static size_t line_length(const char *version)
{
    size_t n = major_length(version);

    return version[n] ? n + 1 + major_length(version + n + 1) : n;
}

static bool begins_alike(const char *above, const char *version, size_t (*length_of)(const char *))
{
    return above && length_of(above) == length_of(version) && strncmp(above, version, length_of(above)) == 0;
}

bool line_walk_next(struct line_walk *walk, const char *version)
{
    bool begins_line = !begins_alike(walk->above, version, line_length);
    bool begins_major = !begins_alike(walk->above, version, major_length);

    walk->above = version;
    walk->lines += begins_line;
    walk->majors += begins_major;
    if (begins_line)
        walk->is_maintained = walk->lines <= NEWEST_LINES || (begins_major && walk->majors <= NEWEST_MAJORS);
    return begins_line;
}
