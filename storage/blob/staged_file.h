/* SPDX-License-Identifier: Apache-2.0 */
/* A file without a name that collects the parts of an object, for a client that can only send it whole.
 * All its disk work runs on the pool. */
#ifndef BLOB_STAGED_FILE_H
#define BLOB_STAGED_FILE_H

#include "pantera/base/err.h"
#include "pantera/base/loop.h"

struct staged_file;

/* `folder` is borrowed until the first append has ended. */
struct staged_file *staged_file_new(struct loop *loop, const char *folder);
/* One append at a time. `data` is borrowed until on_done. */
void staged_file_append(struct staged_file *f, const char *data, size_t size,
                        void (*on_done)(void *arg, enum err e), void *arg);
int staged_file_fd(const struct staged_file *f); /* after an append has succeeded */
void staged_file_free(struct staged_file *f);    /* when no append runs; `f` may be NULL */

#endif
