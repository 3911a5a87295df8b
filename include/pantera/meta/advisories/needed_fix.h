/* SPDX-License-Identifier: Apache-2.0 */
/* The security fixes that a proxy's users need, and the mark on those that its cooldown holds back.
 * What:      a fix is needed if it is the first one above a version that someone has downloaded, and that
 *            version is affected or the proxy rejects the affected ones. Waived advisories do not count.
 * Not here:  whether a fix is in cooldown. Only the upstream's index has its date
 *            (api/policy/waiting_fixes.h).
 * Ops:       cooldown.fix takes the arguments of cooldown.block, and `data` for the event. It marks the row
 *            as a fix. Only the first mark causes an event.
 * Ownership: results belong to the arena.
 * Threads:   the reader's. */
#ifndef PANTERA_META_NEEDED_FIX_H
#define PANTERA_META_NEEDED_FIX_H

#include "pantera/meta/policy/advisory_rule.h"

struct needed_fix {
    const char *package, *version; /* as the advisories spell them */
    enum severity severity;        /* the highest of the advisories */
    json_t *advisories;            /* their ids, the most severe first */
    json_t *downloaded;            /* the affected versions that were downloaded */
};
struct needed_fixes {
    struct needed_fix *items;
    unsigned count;
};
struct needed_fixes fixes_needed(struct meta_reader *r, struct arena *a, const struct advisory_rule *proxy,
                                 const char *key);
/* The keys of the proxy's downloaded packages for which some advisory names a fix, as a JSON array. */
json_t *fixable_keys(struct meta_reader *r, struct arena *a, const struct advisory_rule *proxy);

struct marked_fix {
    const char *repo, *key, *version;
};
/* The marked rows that have not ended, the newest first. Returns their number. */
unsigned fixes_marked(struct meta_reader *r, struct arena *a, struct marked_fix **ret);

#endif
