/* SPDX-License-Identifier: Apache-2.0 */
/* Matches: a new record or block names something that is stored, was downloaded, or is listed in an SBOM; or
 * a new SBOM or scan has findings.
 * Rows:    one for each cause, repository and package or image there. Each is an event too.
 * Ops:     advisory.match {revision, block, contents, matches: [{repo_id, name, data}]} stores the matches
 *          that are new, and moves the cursors of records, blocks and newly read files.
 * Rights:  nothing here filters. Check `repo` and `name` before you show or count a match.
 * Threads: the reader's. */
#ifndef PANTERA_META_MATCH_H
#define PANTERA_META_MATCH_H

#include <jansson.h>

#include "pantera/meta.h"

bool matches_due(struct meta_reader *r); /* there are records or blocks beyond the cursors */
/* Searches for the next of them, so call it on the pool. Returns the arguments of advisory.match.
 * *ret_has_more: there were too many for one step. */
json_t *matches_search(struct meta_reader *r, bool *ret_has_more);

struct advisory_match {
    int64_t id, found_ms;
    const char *repo, *name;
    const char *data; /* JSON: the other members of the schema AdvisoryMatch */
};
enum { MATCHES_LISTED = 5000 };
/* The newest first, without those whose cause was withdrawn or removed. It looks at the last MATCHES_LISTED
 * rows. Strings are valid until `each` returns. */
void matches_each(struct meta_reader *r, int64_t since_ms, bool urgent_first,
                  void (*each)(const struct advisory_match *match, void *arg), void *arg);
bool matches_are_unlisted(struct meta_reader *r, int64_t since_ms); /* matches_each misses some of them */
int64_t matches_total(struct meta_reader *r);                       /* in the life of the cluster */

#endif
