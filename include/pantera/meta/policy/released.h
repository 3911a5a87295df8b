/* SPDX-License-Identifier: Apache-2.0 */
/* Versions that people have let pass the cooldown and the blocks of that moment.
 * Ops:     cooldown.unblock (cooldown.h) makes a release, and also takes {reason?, until_ms?}.
 *          cooldown.unrelease {repo, package, version}: takes it back, in all spellings. NOT_FOUND.
 * Threads: the reader's. */
#ifndef PANTERA_META_RELEASED_H
#define PANTERA_META_RELEASED_H

#include "pantera/meta.h"

struct released {
    int64_t repo_id, created_ms, until_ms; /* until_ms 0: no end */
    const char *repo, *type, *key, *version;
    const char *reason, *by; /* or NULL */
};
/* Calls `each` for the releases of a key in all formats, or with NULL for all releases, newest first, also if
 * they have ended. Strings are valid until `each` returns. */
void released_each(struct meta_reader *r, const char *key,
                   void (*each)(const struct released *release, void *arg), void *arg);

#endif
