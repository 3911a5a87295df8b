/* SPDX-License-Identifier: Apache-2.0 */
/* A download breaks off before its end if the store has sent wrong bytes. Clients then keep their part and
 * ask any node for the rest, and no digest covers a range. So the cluster notes such a download, and refuses
 * to continue it. The notes about damaged objects are in pantera/registry/mend.h.
 * Threads: the worker's loop. */
#ifndef REGISTRY_DAMAGE_H
#define REGISTRY_DAMAGE_H

#include "src/registry/internal.h"

/* Notes the path, and that its object is damaged. Calls `done` later, when all nodes have both notes or
 * writing has failed, but not if the request ends first. */
void damaged_download_note(struct http_request *req, int64_t repo_id, const char *path, const char *key,
                           void (*done)(void *arg), void *arg);
/* True if the request has a range that may continue such a download, also after a repair. */
bool damaged_download_is_resumed(struct http_request *req, int64_t repo_id, const char *path);
/* Withdraws the note about an object that has just had the right digest, if there is one. */
void object_note_intact(struct worker *w, const char *key);

#endif
