/* SPDX-License-Identifier: Apache-2.0 */
/* What the files that serve a purge share. Threads: the worker's loop. */
#ifndef API_REPOSITORIES_PURGE_H
#define API_REPOSITORIES_PURGE_H

#include "api/artifacts/artifacts.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/artifacts/purge_scope.h"
#include "pantera/worker/periodic.h"

#define LAYERS_FOLDER "/_blobs/" /* follows the image's name in a layer's path */

/* deletions.c: finds the deletion that the route names. False: the error has been sent. */
bool deletion_find(struct http_request *req, struct deletion *ret);
/* deleted.c: as artifacts_path, but people can also name an image by its tag or digest. */
const char *deleted_path(struct http_request *req, const struct repo *repo, const char *text,
                         enum artifacts_path_kind kind);

/* purge_remains.c: replies with `preview`, after adding the field `remains`. Takes `preview`. */
void purge_preview_reply(struct http_request *req, const struct purge_scope *scope, const char *repository,
                         json_t *preview);

/* layer_images.c: gives each {repository, path} in `layers` the names of its `images`, if it can read all of
 * that name's manifests. Calls `done` once, unless the client disconnects. */
void layer_images_add(struct http_request *req, json_t *layers, void (*done)(struct http_request *req));

/* purge_upkeep.c */
periodic_fn purged_files_unlist, erasure_order;

#endif
