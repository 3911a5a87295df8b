/* SPDX-License-Identifier: Apache-2.0 */
/* Answers a large download with a short-lived link into its bucket, if the storage says so. The caller has
 * checked rights and policy, and has counted the download. */
#ifndef REGISTRY_REDIRECT_H
#define REGISTRY_REDIRECT_H

#include "src/registry/internal.h"

bool redirect_is_wanted(struct http_request *req, const struct repo *repo, const struct warm_entry *entry);
/* Returns false, without an answer, while the store has no credentials to sign with. */
bool redirect_reply(struct http_request *req, struct blob_store *store, const struct artifact_row *row);

#endif
