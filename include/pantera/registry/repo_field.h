/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a repository's new configuration against the table in pantera/meta/repositories/settings.def. */
#ifndef PANTERA_REPO_FIELD_H
#define PANTERA_REPO_FIELD_H

#include "pantera/base/field.h"

void repository_understand(struct arena *a, json_t *repo); /* see field_understand */
/* BAD_REQUEST: the configuration `repo` has a key that its type does not have, lacks a required one, or has a
 * wrong value. */
enum err repository_check(const json_t *repo, struct why *why);
/* Calls `each` for the keys that a repository of this type can have, in the order in which people fill them
 * in. A row without help is not for forms, and can repeat the key of another row. */
void repository_fields(const char *type, void (*each)(const struct field *f, void *arg), void *arg);

#endif
