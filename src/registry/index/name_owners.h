/* SPDX-License-Identifier: Apache-2.0 */
/* Applies pantera/meta/repositories/name_source.h to a catalog, in which each entry can have another name. */
#ifndef REGISTRY_NAME_OWNERS_H
#define REGISTRY_NAME_OWNERS_H

#include "src/registry/index/source.h"

/* --- in the server --- */

/* On the loop. NULL: no source of the catalog can lose a name. The result belongs to the arena. */
struct name_owners *name_owners_new(struct arena *a, const struct repo *group, struct source *const *sources,
                                    unsigned count);
/* On the pool, because a group can have too many records for a loop. */
enum err name_owners_load(struct name_owners *owners, const char *data_dir, struct arena *a, struct why *why);
/* After `compose`: records the names that a private proxy has kept from another, so that downloads know. */
void name_owners_record(const struct name_owners *owners, struct worker *w);

/* --- for the sandbox --- */

/* Finds the names that the private proxies have, and sets document_source.name_owners. */
void name_owners_begin(const struct document_request *q, struct document_source *sources, unsigned count,
                       size_t result_limit);
/* False: the name belongs to another member. */
bool name_owners_allow(const struct document_source *source, const char *package);
void name_owners_parcel(struct parcel *p, struct name_owners **owners);
void name_owners_results_parcel(struct parcel *p, struct name_owners *owners);

#endif
