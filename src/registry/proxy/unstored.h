/* SPDX-License-Identifier: Apache-2.0 */
/* Unstored copies: what a proxy has fetched and verified, but its store does not have. The bytes are still on
 * their way to a bucket, or the store fails, or they are not worth storing.
 * What:    such a copy has no row and no object. This process keeps the flight's scratch for a minute, and
 *          readers take it in the place of the path's row, so policy and formats treat it like any copy.
 *          It ends early if the path's row changes, if the proxy is purged, or if newer ones need the room.
 * Threads: any. */
#ifndef REGISTRY_UNSTORED_H
#define REGISTRY_UNSTORED_H

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/upstream.h"

struct scratch;

/* Adds a reference to `bytes`, and copies the rest. */
void unstored_put(struct meta_reader *reader, int64_t repo_id, const char *path,
                  const struct artifact_row *row, const struct upstream_row *origin, struct scratch *bytes);
/* As artifact_get, but an unstored copy comes first. Only then is *ret_fd set, to a descriptor that you
 * close. `ret_fd` may be NULL. */
enum err served_row_get(struct meta_reader *reader, struct arena *a, int64_t repo_id, const char *path,
                        struct artifact_row *ret, int *ret_fd);
/* False: the path has no unstored copy. */
bool unstored_origin(struct arena *a, int64_t repo_id, const char *path, struct upstream_row *ret);
void unstored_drop(int64_t repo_id, const char *path);
void unstored_sweep(void); /* drops the old ones; call it regularly */

#endif
