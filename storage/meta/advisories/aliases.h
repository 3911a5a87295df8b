/* SPDX-License-Identifier: Apache-2.0 */
/* What the reading and the storing of advisories share. */
#ifndef STORAGE_META_ADVISORIES_ALIASES_H
#define STORAGE_META_ADVISORIES_ALIASES_H

#include "pantera/meta.h"

/* The table `alias_set` has the id ?1 and its aliases, which are symmetric and transitive. The limit bounds
 * the work for a feed that joins everything. */
#define WITH_ALIAS_SET                                                                                       \
    "WITH RECURSIVE alias_set(id) AS (SELECT ?1 "                                                            \
    "UNION SELECT l.alias FROM alias_set s JOIN advisory_alias l ON l.id = s.id "                            \
    "UNION SELECT l.id FROM alias_set s JOIN advisory_alias l ON l.alias = s.id LIMIT 200) "

/* Keep the tables of coverage.c and related.c. Call them after inserting and before deleting a record. */
void coverage_add(struct txn *t, int64_t revision);
void coverage_share(struct txn *t, int64_t revision, const char *source); /* it has the same record */
void coverage_remove(struct txn *t, int64_t revision);
void relations_add(struct txn *t, int64_t revision);
void relations_remove(struct txn *t, int64_t revision);

/* If the record or one of its aliases is malware, adds the ordinary records among them to the set `ids`. */
void malware_aliases_collect(struct txn *t, const char *id, json_t *ids);
/* The blocks that such a record has now, for feed_blocks_replace. The transaction owns the result. */
const json_t *malware_alias_record(struct txn *t, const char *id);

/* A copy with a date far in the future must not keep out its corrections. */
bool record_is_misdated(int64_t modified_ms, int64_t now_ms);

#endif
