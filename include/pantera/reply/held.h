/* SPDX-License-Identifier: Apache-2.0 */
/* Reads explanation.held (explain.h): the versions that a rehearsed index has left out.
 * Threads: any. */
#ifndef PANTERA_REPLY_HELD_H
#define PANTERA_REPLY_HELD_H

#include <stdbool.h>
#include <stdint.h>

struct held_version {
    int64_t repo_id;
    int64_t released_ms; /* 0: unknown; or HELD_BY_OWNER */
    const char *package; /* NULL: the index is about one package */
    const char *version;
};
/* Takes the next version from *lines, which may be NULL. Splits the text in place, and *ret points into it.
 * False: there is none left. */
bool held_next(char **lines, struct held_version *ret);

#endif
