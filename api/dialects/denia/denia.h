/* SPDX-License-Identifier: Apache-2.0 */
/* api/dialects/denia/denia.h: what the files of this folder share. Where Denia has the id of a user, a
 * project or a registry, we have the name. */
#ifndef API_DENIA_H
#define API_DENIA_H

#include "api/dialects/dialect.h"
#include "api/internal.h"
#include "pantera/meta/accounts/project.h"
#include "pantera/meta/repositories/repository.h"

#define ROUTE(method, pattern, permission, handler, ...) void handler(struct http_request *req);
#include "api/dialects/denia/routes.def"
#undef ROUTE

/* --- projects.c: a project is a hosted repository for images, with members --- */

/* Finds the project req->params[0]. The caller needs at least `need` in it; administrators have every level.
 * False: the error response has been sent. */
bool denia_project(struct http_request *req, enum project_level need, struct repository_row *ret);
/* Proposes repo.put with the configuration `repo`, which it takes. `project`: whose members can read the
 * repository too, or NULL. */
void denia_repo_put(struct http_request *req, const char *name, json_t *repo, const char *expect,
                    const char *project, void (*then)(struct http_request *req, json_t *result));
/* Deletes an empty project. Its route passes through api/hosting/projects.c first. */
void denia_projects_delete(struct http_request *req);
/* "docker" and "docker-proxy" */
const char *denia_type(struct http_request *req, bool proxy);
/* A callback of api_propose: {"deleted": true}. */
void denia_deleted(struct http_request *req, json_t *result);

#endif
