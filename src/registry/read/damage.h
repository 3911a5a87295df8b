/* SPDX-License-Identifier: Apache-2.0 */
/* Some downloads send bytes before they are verified (blob_get.sends_unverified), and break off if those turn
 * out to be wrong. Clients then keep their part and ask any node for the rest, which may be right. So the
 * cluster notes such a download, and refuses to continue it.
 * Threads: the worker's loop. */
#ifndef REGISTRY_DAMAGE_H
#define REGISTRY_DAMAGE_H

#include "src/registry/internal.h"

/* Notes the path, and flushes the ledger. Calls `done` later, when all nodes have both notes or
 * writing has failed, but not if the request ends first. */
void damaged_download_note(struct http_request *req, int64_t repo_id, const char *path,
                           void (*done)(void *arg), void *arg);
/* True if the request has a range that may continue such a download, also after a repair. */
bool damaged_download_is_resumed(struct http_request *req, int64_t repo_id, const char *path);

#endif
