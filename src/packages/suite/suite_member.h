/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the indexes that one repository's root document names (struct
 * suite_joint), for suite_join.c and suite_table.c. Pure; pool threads. */
#ifndef PACKAGES_SUITE_MEMBER_H
#define PACKAGES_SUITE_MEMBER_H

#include "pantera/base/limits.h"
#include "pantera/packages/suite.h"

#define SUITE_TEXT_MOST MIB(1024) /* one index as text */

struct suite_member {
    const struct document_source *source;
    struct suite_parts parts; /* in the order of source->parts */
};

/* For document_kind.parts. A root document that cannot be read has none; suite_member_read reports it. */
unsigned suite_member_documents(const struct suite_joint *j, const struct document_source *root,
                                const char *path, const char *wanted, struct arena *a, struct document *ret,
                                unsigned room);
/* `root` has the parts that suite_member_documents named. After an error the member has no parts. */
enum err suite_member_read(const struct suite_joint *j, const struct document_source *root, const char *path,
                           const char *wanted, struct arena *a, struct suite_member *ret, struct why *why);
/* Appends the text of a part to `ret`, which then has data. */
enum err suite_member_text(const struct suite_member *m, unsigned part, struct arena *a, struct buf *ret,
                           struct why *why);
/* The same for an index as upstream sent it. */
enum err suite_upstream_text(const struct document_source *s, bool packed, struct buf *ret, struct why *why);

#endif
