/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of a format that concern accounts and tokens. A format lists them
 * in its routes.def, and account_routes.c checks each row's permission before the handler runs.
 *
 *     ROUTE(method, path, permission, right, handler)
 *
 * method      GET includes HEAD.
 * path        As in struct format_route, relative to the repository. A path that begins with a slash is
 *             below the format's root instead: "/v2/token". A PUBLIC one is at the root of the host, and
 *             begins with a sign: "/-/".
 * permission  PUBLIC  no credentials; PUT or POST. The row answers for any repository's name, existing or not
 *             SCOPED  any caller, also the role anonymous and a subscription key
 *             NAMED   any user, also with a limited token
 *             ACCOUNT any user, but not with a token that is limited to repositories or images
 * right       On the repository: READ, or ANY, which a path below the root needs.
 *
 * tests/integration/auth/test_routes.py calls every row as callers who lack its permission. */
#ifndef FORMATS_ACCOUNT_ROUTES_H
#define FORMATS_ACCOUNT_ROUTES_H

#include "pantera/format.h"

/* `values`: as in struct format_route. `repo` is NULL for PUBLIC rows and below the root. */
typedef void account_handler(struct http_request *req, const struct repo *repo, const char *const *values);

struct account_route {
    unsigned method; /* 0 ends the list */
    const char *path;
    enum permission permission;
    enum account_right { RIGHT_ANY, RIGHT_READ } right;
    account_handler *handle;
};

/* Include routes.def in an array's initializer, before the row { 0 }. */
#define ROUTE(method, path, permission, right, handler)                                                      \
    { HTTP_M_##method, path, PERM_##permission, RIGHT_##right, handler },

/* Reads a small JSON body, which lives as long as the request. If it is not an object, answers 400 instead.
 * The response must not be cached. */
void account_route_body(struct http_request *req, void (*then)(struct http_request *req, const json_t *body));
/* The name of the repository in the URL of a PUBLIC row. It need not exist. */
const char *account_route_repository(const struct http_request *req);

/* Answers the request if one of the format's PUBLIC rows has its method and `path`. False: no row has. */
bool account_route_public(struct http_request *req, const struct format *format, const char *base,
                          const char *path);

#endif
