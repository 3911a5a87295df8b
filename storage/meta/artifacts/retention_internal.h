/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of retention share. */
#ifndef STORAGE_META_RETENTION_INTERNAL_H
#define STORAGE_META_RETENTION_INTERNAL_H

#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/repository.h"

/* --- retention_patterns.c --- */

/* The end of the character or the set, such as "[[:digit:]]", that begins at `at`. */
const char *glob_element_end(const char *at);
const char *glob_colon(const char *pattern); /* between an image's name and its tag; or NULL */
bool glob_is_for_tags(const char *pattern);  /* TAG or NAME:TAG, and not a path */
/* `value` is a pattern, a list of patterns, or NULL. Returns NULL after the last one. */
const char *retention_pattern_at(const json_t *value, size_t index);

/* True if `match`, `packages` and `versions` all match. */
bool retention_is_in_scope(const struct retention_rule *rule, const struct retention_facts *f);
bool retention_is_excepted(const struct retention_rule *rule, const struct retention_facts *f);
bool retention_excepts_digest(const struct retention *t, const unsigned char sha256[32]); /* in any rule */
/* True for a `match` that the repository has had since before patterns could match tags. */
bool retention_pattern_is_old(struct meta_reader *r, int64_t repo_id, const char *pattern);
/* Call it when the rules change, after the repository has got its row in `retention`. */
void retention_patterns_note(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules);

#endif
