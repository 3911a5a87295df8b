/* SPDX-License-Identifier: Apache-2.0 */
/* retention_kind.names for formats that store a list of releases. Pure. */
#ifndef FORMATS_RELEASE_NAMES_H
#define FORMATS_RELEASE_NAMES_H

#include "pantera/format/retention.h"
#include "pantera/packages/package.h"

/* The suite or platform that a release is made for. NULL: the release has no such place. */
typedef const char *release_place(struct arena *a, const struct release *r);

/* Names each release after its place. Leaves out yanked releases, because clients do not choose them.
 * INTERNAL: the list is damaged. */
enum err release_names(struct arena *a, const char *data, size_t size, release_place *place, json_t *names,
                       struct why *why);
/* The same, if the place of a release is its variant. */
enum err release_names_by_variant(struct arena *a, const char *data, size_t size, json_t *names,
                                  struct why *why);

#endif
