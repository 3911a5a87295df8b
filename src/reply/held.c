/* SPDX-License-Identifier: Apache-2.0 */
/* Parses explanation.held, which has a line for each version that an index has left out:
 *
 *     REPO_ID RELEASED_MS [PACKAGE] VERSION */
#include "pantera/reply/held.h"

#include <stdlib.h>
#include <string.h>

bool held_next(char **lines, struct held_version *ret)
{
    for (char *line; (line = strsep(lines, "\n"));) {
        ret->repo_id = strtoll(line, &line, 10);
        ret->released_ms = strtoll(line, &line, 10);
        if (*line != ' ')
            continue;
        char *space = strrchr(line, ' ');
        *space = 0;
        ret->package = space == line ? NULL : line + 1;
        ret->version = space + 1;
        return true;
    }
    return false;
}
