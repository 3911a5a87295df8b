/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the indexes that one repository's root document names (struct
 * suite_joint), for suite_join.c and suite_table.c. Pure; pool threads. */
#ifndef PACKAGES_SUITE_MEMBER_H
#define PACKAGES_SUITE_MEMBER_H

#include "pantera/base/limits.h"
#include "pantera/packages/suite.h"

#define SUITE_TEXT_MOST MIB(1024) /* one index as text, if it is in memory */

struct suite_member {
    const struct suite_joint *kind;
    const struct document_source *source;
    struct suite_parts parts; /* in the order of source->parts */
};

/* False: the index is one text, for suite_joint.merge. */
bool suite_has_entries(const struct suite_joint *j, const char *index);
/* For document_kind.parts. A root document that cannot be read has none; suite_member_read reports it.
 * `as_blocks`: an upstream's indexes with entries are for suite_blocks_open. */
unsigned suite_member_documents(const struct suite_joint *j, const struct document_source *root,
                                const char *path, const char *wanted, bool as_blocks, struct arena *a,
                                struct document *ret, unsigned room);
/* Writes the root's detached signature to `ret` and returns 1, if suite_member_verify needs it. It must be
 * the last part. */
unsigned suite_member_signature(const struct suite_joint *j, const struct document_source *root,
                                const char *path, struct arena *a, struct document *ret);
/* UPSTREAM: the root document has a `public_key`, and is not signed with it. */
enum err suite_member_verify(const struct suite_joint *j, const struct document_source *root,
                             struct why *why);
/* `root` has the parts that suite_member_documents named. After an error the member has no parts. */
enum err suite_member_read(const struct suite_joint *j, const struct document_source *root, const char *path,
                           const char *wanted, struct arena *a, struct suite_member *ret, struct why *why);
/* Appends the text of a part to `ret`, which then has data. */
enum err suite_member_text(const struct suite_member *m, unsigned part, struct arena *a, struct buf *ret,
                           struct why *why);

/* Reads the entries of an index. That of an upstream is never in memory as a whole. */
struct suite_reader {
    const struct suite_joint *kind;
    const char *index;
    struct input in;
    struct buf hosted;
    struct arena arena;
};
/* `packed`: of an upstream's index. The reader must not move while it is open. */
void suite_reader_open(struct suite_reader *r, const struct suite_joint *j, const struct document_source *s,
                       const char *index, bool packed);
/* The entry is valid until the next call. False: the end, or an error. */
bool suite_reader_next(struct suite_reader *r, struct suite_entry *ret);
enum err suite_reader_close(struct suite_reader *r, struct why *why);

#endif
