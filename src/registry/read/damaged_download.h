/* SPDX-License-Identifier: Apache-2.0 */
/* A download breaks off before its end if the store has sent wrong bytes. Clients then keep their part and
 * ask any node for the rest, and no digest covers a range. So the cluster notes such a download, and refuses
 * ranges of that content for a while.
 * Threads: the worker's loop. */
#ifndef REGISTRY_DAMAGED_DOWNLOAD_H
#define REGISTRY_DAMAGED_DOWNLOAD_H

#include "src/registry/internal.h"

/* Calls `done` later, when all nodes have the note or writing it has failed, but not if the request ends
 * first. */
void damaged_download_note(struct http_request *req, const unsigned char sha256[32], void (*done)(void *arg),
                           void *arg);
bool damaged_download_is_recent(struct worker *w, const unsigned char sha256[32]);

#endif
