/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers and helpers of the Artifactory-compatible API. */
#ifndef API_ARTIFACTORY_H
#define API_ARTIFACTORY_H

#include "api/dialects/stand_in/catalog.h"
#include "api/dialects/stand_in/stand_in.h"

#define ROUTE(method, pattern, permission, handler, ...) void handler(struct http_request *req);
#include "api/dialects/artifactory/routes.def"
#undef ROUTE

/* --- artifactory.c --- */
void artifactory_error(struct http_request *req, struct reply_error *e);
/* The matrix parameters that the request's path had, still encoded: "a=1;b=2". NULL: it had none. */
const char *artifactory_matrix(const struct http_request *req);

/* --- addresses.c: stand_in.serve --- */
void artifactory_serve(struct http_request *req, const struct repo *repo, const char *path);
/* --- deploy.c: answers a PUT to /artifactory/KEY/PATH --- */
void artifactory_deploy(struct http_request *req, const struct repo *repo, const char *path);

/* --- storage.c --- */
/* The description of a file in api/storage; without `row` only its addresses. A new reference. */
json_t *artifactory_item_json(struct http_request *req, const char *repo, const char *path,
                              const struct artifact_row *row);

/* --- properties.c --- */
/* Reads matrix parameters into {key: [value]}, which the arena owns. BAD_REQUEST. */
enum err matrix_read(struct arena *a, const char *text, json_t **ret, struct why *why);

#endif
