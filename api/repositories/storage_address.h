/* SPDX-License-Identifier: Apache-2.0 */
/* Checks whether a storage location can get a new address: all of its objects must be there.
 * Threads: the worker's loop. */
#ifndef API_STORAGE_ADDRESS_H
#define API_STORAGE_ADDRESS_H

#include <jansson.h>

#include "pantera/http.h"

/* Instead of a number of objects: some are missing, but the storage has only files that the default period
 * keeps, and those never make a request fail. */
enum { ONLY_DELETED_OBJECTS = -1 };

/* `config` has the new address and its secrets in the clear, and is not used after the call. If the address
 * is acceptable, calls `then` later with the number of objects that were found. Otherwise sends the error. */
void storage_address_check(struct http_request *req, const char *store, const json_t *config,
                           void (*then)(struct http_request *req, int64_t object_count));

#endif
