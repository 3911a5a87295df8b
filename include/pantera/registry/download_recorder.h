/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers this process's downloads for the record (meta/downloads/record.h).
 * Threads: every worker notes; one worker writes the batches. Before the start, notes are ignored. */
#ifndef PANTERA_DOWNLOAD_RECORDER_H
#define PANTERA_DOWNLOAD_RECORDER_H

#include "pantera/registry.h"

/* True if a scanner says that it reads an image for a scan. The pull rules and the record leave it out. */
bool download_is_for_scan(const struct http_request *req, const struct repo *repo);
/* False for exports and scans. They read everything, so they would keep it from retention and eviction. */
bool download_is_use(const struct http_request *req);

/* The request gets the file `path` of a hosted repository or a proxy. `name` and `version` are as in its row,
 * and may be NULL. The verbs that send files call this; a format only does for a version that it sends in
 * another way. */
void download_recorder_note(const struct http_request *req, const struct repo *repo, const char *path,
                            const char *name, const char *version);

/* For such a format: the first member of `repo` that has stored `path`, with the file's digests. Without such
 * a member it returns `repo`, and the digests have no kind. */
const struct repo *download_sender(struct http_request *req, const struct repo *repo, const char *path,
                                   struct digest_values *ret_digests);

/* For such a format: tells retention that the request has used this file. False: `repo` has no such file. */
bool download_note_use(struct http_request *req, const struct repo *repo, const char *path);
/* Call it on each worker's loop after its last request. Reports the uses that retention does not know yet,
 * and then calls `on_finished`: at once if there are none, and also if the report fails. */
void download_notes_finish(struct worker *w, void (*on_finished)(void *arg), void *arg);

/* True until the first report has its outcome. A kill before then leaves no gap, so requests wait. */
bool download_recorder_is_announcing(void);
void download_recorder_start(struct worker *w); /* on its loop, before any worker serves */
/* Call it on any thread after the last request. Writes what waits, for a few seconds at most, and then posts
 * `done` to `home`. */
void download_recorder_finish(struct loop *home, struct task *done);
void download_recorder_stop(void); /* on the worker's loop, when no proposal is under way */

#endif
