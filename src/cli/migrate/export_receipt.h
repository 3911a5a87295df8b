/* SPDX-License-Identifier: Apache-2.0 */
/* A receipt says what the exports have delivered under one name: a file's path, or IMAGE:TAG. It outlasts the
 * file, so an import can tell a file that was deleted from one that never arrived, however long ago that was.
 * The repository stores it as a label without a file (pantera/meta/artifacts/import_label.h). */
#ifndef SRC_CLI_MIGRATE_EXPORT_RECEIPT_H
#define SRC_CLI_MIGRATE_EXPORT_RECEIPT_H

#include "src/cli/import/import.h"

struct receipt {
    const char *name;
    const char *sha256;  /* in hex; NULL: no export has delivered this name */
    int64_t exported_ms; /* of the newest export that did; 0: it has no date */
};

/* Both return NULL or the first error. Texts belong to the arena. */
const char *receipts_read(struct import *im, struct arena *a, struct receipt *list, size_t count);
const char *receipts_write(struct import *im, struct arena *a, const struct receipt *list, size_t count);

#endif
