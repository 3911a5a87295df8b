/* SPDX-License-Identifier: Apache-2.0 */
/* Records what each audit entry changed, so that users can find it by repository and package.
 * The code that makes a change notes it, and the notes are stored with the running operation's entry. If the
 * operation gets no entry, they are dropped. The notes are an index, and are not part of the hash chain. */
#ifndef STORAGE_META_AUDIT_CHANGE_H
#define STORAGE_META_AUDIT_CHANGE_H

#include "storage/meta/audit/audit.h"

struct noted_change {
    struct audit_change change; /* A missing effect or resource is taken from the entry. */
    struct audit_keys keys;
};

/* Notes a file while its row exists. Hidden files and the caches of proxies are left out. */
void audit_note_file(struct txn *t, const char *effect, int64_t repo_id, const char *path);
/* Notes the changes inside a document, which the format has described (commit_edits). */
void audit_note_edits(struct txn *t, int64_t repo_id, const json_t *edits);
/* Notes a package outside of any repository. It does nothing unless `type` is a format. */
void audit_note_package(struct txn *t, const char *type, const char *package, const char *versions);

void audit_changes_write(struct txn *t, const struct audit_row *row, const struct audit_entry *entry);
/* Adds the notes of a request's later step to the entry that its first step has written. */
void audit_changes_continue(struct txn *t, const struct audit_trace *trace);
/* Deletes an entry's changes within the write budget, and returns true if some may be left. */
bool audit_changes_forget(struct txn *t, int64_t seq);

#endif
