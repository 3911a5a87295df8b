/* SPDX-License-Identifier: Apache-2.0 */
/* Marks the files that only accompany an image, such as signatures. They do not make its name ours, neither
 * while they exist nor after their deletion. A push sets the mark in its commit; copied, restored and older
 * files get it when the leader reads them (contents_queue.h). Until then they count as images.
 * Threads: the reader's. */
#ifndef PANTERA_META_ATTACHMENT_H
#define PANTERA_META_ATTACHMENT_H

#include "pantera/meta.h"

/* True if the repository has manifests or tags of this image, and all of them are marked. A manifest that a
 * proxy has fetched under the same name counts as marked. */
bool image_has_only_attachments(struct meta_reader *r, int64_t repo_id, const char *image);
bool file_is_attachment(struct meta_reader *r, int64_t repo_id, const char *path);

/* For operations. */
void attachment_mark(struct txn *t, int64_t repo_id, const char *path, bool is_attachment);
bool attachment_is_marked(struct txn *t, int64_t repo_id, const char *path);

#endif
