/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of retention share. */
#ifndef STORAGE_META_RETENTION_INTERNAL_H
#define STORAGE_META_RETENTION_INTERNAL_H

#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/repository.h"

#define FOLDERS_TYPE "file" /* In other repositories, the format decides what a version is. */

/* --- retention.c --- */

/* Fills t->rules and t->warnings. Needs t->repo and t->type. */
void retention_rules_load(struct arena *a, const json_t *rules, struct retention *t);

/* --- retention_patterns.c --- */

const char *glob_colon(const char *pattern); /* between an image's name and its tag; or NULL */
bool glob_is_for_tags(const char *pattern);  /* It can be read as TAG or NAME:TAG. */
/* `value` is a pattern, a list of patterns, or NULL. Returns NULL after the last one. */
const char *retention_pattern_at(const json_t *value, size_t index);

/* True if `packages`, `versions`, `folders` and `untagged` all match, and `match` matches any file. */
bool retention_is_in_scope(const struct retention_rule *rule, const struct retention_facts *f);
/* The same, but a `match` that may be for tags counts in either meaning. Use it where a match keeps data. */
bool retention_may_be_in_scope(const struct retention_rule *rule, const struct retention_facts *f);
/* A file of the version that `match` does not select, or NULL. Signatures and checksums follow their
 * files. */
const char *retention_unmatched_file(const struct retention_rule *rule, const struct retention_facts *f);

#endif
