/* SPDX-License-Identifier: Apache-2.0 */
/* The policy for entries that have no date in their index. pantera/packages/undated.h chooses the dates that
 * the registry requests for them. Pure. */
#ifndef PANTERA_REGISTRY_UNDATED_H
#define PANTERA_REGISTRY_UNDATED_H

#include "pantera/registry/document.h"

/* policy_judge_file with the source's policy. If `released_ms` is 0, the entry has the date that the source
 * has for `path` (or NULL), or else for the version. */
struct policy_verdict_of policy_judge_entry(const struct document_source *s, const char *version,
                                            int64_t released_ms, const struct digest_values *listed,
                                            const char *path);

/* True if even a new file of the version would skip the cooldown, for example because it is exempt. */
bool policy_ignores_age(const struct policy_view *v, const char *version);

/* Sorts files from the highest version down, in the order of the policy's format. */
void policy_sort_files(const struct policy_view *v, struct document_date *files, unsigned count);

#endif
