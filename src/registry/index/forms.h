/* SPDX-License-Identifier: Apache-2.0 */
/* The forms in which an upstream can offer one index (document_kind.instead). A proxy stores each of them
 * separately, so a download can search an older form of a catalog than its client has read. On the loop. */
#ifndef REGISTRY_FORMS_H
#define REGISTRY_FORMS_H

#include "src/registry/internal.h"

bool form_next(struct arena *a, struct document *form); /* False: it is the last one, and is unchanged. */

/* The later form of the catalog `d` that has changed most recently. False: none is newer than `d`, or `d` is
 * the index of one package. */
bool form_find_newer(struct registry *r, struct arena *a, int64_t proxy_id, const struct document *d,
                     struct document *ret);
/* Has the forms of the catalog `d` revalidated if a later one has changed since they were last checked. */
void forms_doubt_outdated(struct registry *r, struct arena *a, int64_t proxy_id, const struct document *d);
/* Adds the later forms of the catalog `d`, as far as the trail has room. */
void forms_add_to_trail(struct arena *a, int64_t proxy_id, const struct document *d,
                        struct index_trail *trail);

#endif
