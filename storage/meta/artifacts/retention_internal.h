/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of retention share. */
#ifndef STORAGE_META_RETENTION_INTERNAL_H
#define STORAGE_META_RETENTION_INTERNAL_H

#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/repository.h"

/* --- retention_patterns.c --- */

bool retention_is_excepted(const struct retention_rule *rule, const struct retention_facts *f);
/* True if the rule's `match` is a pattern for tags, and matches all of f->versions. */
bool retention_matches_by_tag(const struct retention_rule *rule, const struct retention_facts *f);
/* True for a `match` that the repository has had since before patterns could match tags. */
bool retention_pattern_is_old(struct meta_reader *r, int64_t repo_id, const char *pattern);
/* Call it when the rules change, after the repository has got its row in `retention`. */
void retention_patterns_note(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules);

/* --- retention_builds.c --- */

/* Evaluates the rules again for the manifests that a tag has left. `parts` is sorted by path. */
void retention_builds_evaluate(struct meta_reader *r, struct arena *a, const struct retention *t,
                               const char *package, int64_t now_ms, struct retention_part *parts,
                               unsigned count);

#endif
