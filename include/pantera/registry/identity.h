/* SPDX-License-Identifier: Apache-2.0 */
/* Says what each storage location's folder or bucket must contain (pantera/blob/identity.h).
 * Threads: the reader's. */
#ifndef PANTERA_REGISTRY_IDENTITY_H
#define PANTERA_REGISTRY_IDENTITY_H

#include "pantera/blob/identity.h"
#include "pantera/meta.h"

/* `cluster` is the id of the cluster that has this metadata. An unknown or deleted location is blank. */
void storage_identity_get(struct meta_reader *r, const char *cluster, const char *store,
                          struct blob_identity *ret);
/* The same for a location that is a bucket. */
void bucket_identity_get(struct meta_reader *r, const char *cluster, const char *store,
                         struct blob_identity *ret);
/* Returns the path of the location, or NULL if it is a bucket, unknown or deleted. */
const char *storage_folder(struct meta_reader *r, struct arena *a, const char *store);
/* Returns a location that has objects in a folder that is not "shared", or NULL. */
const char *storage_unshared(struct meta_reader *r, struct arena *a);

#endif
