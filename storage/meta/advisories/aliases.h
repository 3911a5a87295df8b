/* SPDX-License-Identifier: Apache-2.0 */
/* What the reading and the storing of advisories share. */
#ifndef STORAGE_META_ADVISORIES_ALIASES_H
#define STORAGE_META_ADVISORIES_ALIASES_H

/* The table `alias_set` has the id ?1 and its aliases, which are symmetric and transitive. The limit bounds
 * the work for a feed that joins everything. */
#define WITH_ALIAS_SET                                                                                       \
    "WITH RECURSIVE alias_set(id) AS (SELECT ?1 "                                                            \
    "UNION SELECT l.alias FROM alias_set s JOIN advisory_alias l ON l.id = s.id "                            \
    "UNION SELECT l.id FROM alias_set s JOIN advisory_alias l ON l.alias = s.id LIMIT 200) "

#endif
