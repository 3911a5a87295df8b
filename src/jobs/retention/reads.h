/* SPDX-License-Identifier: Apache-2.0 */
/* Reads small stored files into memory, several at a time, because a bucket is slow to begin a response. */
#ifndef JOBS_RETENTION_READS_H
#define JOBS_RETENTION_READS_H

#include "src/jobs/retention/verdict.h"

struct stored_read { /* must exist until the read has ended */
    const char *path, *store, *key;
    int64_t size;
    void *arg;
};

struct reads;
/* Called for each read that has ended, in any order. `content` is empty if `e` is an error. An error that the
 * function returns ends all reads. */
typedef enum err read_ended_fn(void *arg, const struct stored_read *file, enum err e,
                               const struct buf *content, struct why *why);

/* Do not call judge_read or judge_open until reads_end has returned, because they can close the store. */
struct reads *reads_begin(struct judge *j, struct arena *a, read_ended_fn *ended, void *arg);
/* Starts a read, after waiting for earlier ones if necessary. An error means that it was not started. */
MUST_USE enum err reads_add(struct reads *all, struct stored_read *file, struct why *why);
/* Waits for the remaining reads. Call it always, also after an error. Returns the first error of `ended`. */
MUST_USE enum err reads_end(struct reads *all, struct why *why);
/* Adds the file's path to the message in `why`, and returns `e`. */
enum err read_fail(const char *path, enum err e, struct why *why);

#endif
