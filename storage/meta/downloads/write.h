/* SPDX-License-Identifier: Apache-2.0 */
/* What other operations do to the record of downloads. */
#ifndef STORAGE_META_DOWNLOAD_WRITE_H
#define STORAGE_META_DOWNLOAD_WRITE_H

#include "pantera/meta.h"

/* Removes name, tokens and addresses. The downloads stay, so that no version looks unused. */
void downloads_erase_user(struct txn *t, const char *user);
/* The node (0: every node) will never report again, so the time since its last report becomes a gap. */
void download_reporters_lose(struct txn *t, int64_t node, int64_t now_ms);

#endif
