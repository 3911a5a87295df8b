/* SPDX-License-Identifier: Apache-2.0 */
/* Applies version_owner.h to the entries of the indexes that a group merges. */
#ifndef REGISTRY_OWNERS_H
#define REGISTRY_OWNERS_H

#include "pantera/registry/admit.h"
#include "src/registry/index/served.h"

/* --- in the server --- */

struct merging_group {
    int64_t id;
    const char *type;
    struct members members;
    bool records_owners;
};

/* On the loop. NULL: no member competes with another for the document's entries. The result borrows
 * the group's strings and members, and belongs to the arena. */
struct entry_owners *owners_new(struct meta_reader *r, struct arena *a, const struct merging_group *group,
                                const struct document *d, struct source *const *sources, unsigned count);
/* On the pool, because a catalog can have too many stored files for a loop. */
enum err owners_load_catalog(struct entry_owners *owners, const char *data_dir, struct arena *a,
                             struct why *why);
/* After `compose`: adds the stored files for which entries were left out. */
void owners_end(const struct entry_owners *owners, struct arena *a, struct deciding_files *ret);

/* --- for the sandbox --- */

/* Entries that are left out get a line in `held` (explanation.held). */
void owners_begin(const struct document_request *q, struct strbuf *held);
/* After owners_begin: notes which entries their recorded owners still list, because the merge reads earlier
 * members first. */
void owners_survey(const struct document_request *q, const struct document_source *sources, unsigned count);
/* Only the format can read an index. So a survey lets it merge one source, rejects every entry that it asks
 * about, and discards the result. */
void source_compose_alone(struct document_request q, struct document_source source, size_t result_limit);
/* False: another member owns the entry, so the result must not list it. `owners` may be NULL. */
bool owners_claim(struct entry_owners *owners, const struct document_source *source,
                  const struct index_entry *entry);
void owners_parcel(struct parcel *p, struct entry_owners **owners);
void owners_results_parcel(struct parcel *p, struct entry_owners *owners);

#endif
