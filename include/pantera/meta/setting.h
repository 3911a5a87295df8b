/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of `setting`: a JSON value by name ("auth_settings", "prefixes").
 * Threads: the reader's.
 * Lease:   as for any row, check cluster_current after reading.
 * Ops:     setting.put {name, value, by?}
 *          setting.merge {name, patch, by?}: changes only the members in the patch; null deletes a
 *            member.
 *          prefixes.put {prefixes, by?}. CONFLICT: a repository has the name of a prefix. */
#ifndef PANTERA_META_SETTING_H
#define PANTERA_META_SETTING_H

#include "pantera/meta.h"

#define COMPONENTS_SETTING "components" /* component.h */

/* A new reference, or NULL if there is no such setting. */
json_t *setting_get(struct meta_reader *r, const char *name);
int64_t setting_updated_ms(struct meta_reader *r, const char *name); /* 0: there is no such setting */
/* As setting_get, but cached until GEN_POLICY changes, for use in every request. Borrowed until the
 * next call, so never the argument of json_object_foreach, which evaluates that in each round. */
const json_t *setting_now(struct meta_reader *r, const char *name);

#endif
