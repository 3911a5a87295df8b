/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/young.h: removes versions that policy blocks from upstream's metadata. Pool
 * threads. */
#ifndef FORMATS_MAVEN_YOUNG_H
#define FORMATS_MAVEN_YOUNG_H

#include "pantera/registry/document.h"
#include "src/formats/maven/metadata.h"

/* Removes the versions that an earlier member owns, and those that `s->policy` blocks. */
void maven_leave_out(struct maven_metadata *m, struct entry_owners *owners, const struct document_source *s);
/* struct document_kind's `undated`. */
unsigned maven_undated(const struct document_source *s, const struct document *d, struct arena *a,
                       struct document_date *ret, unsigned room);

#endif
