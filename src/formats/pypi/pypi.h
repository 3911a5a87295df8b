/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/pypi.h: shared by the files of this folder that handle requests. */
#ifndef PYPI_PYPI_H
#define PYPI_PYPI_H

#include "pantera/base/text.h"
#include "pantera/packages/package.h"
#include "pantera/reply.h"
#include "src/formats/common/account_routes.h"

/* Replies 301 to `to`, which is relative to the requested path (with its trailing slash, if
 * any). */
void pypi_redirect(struct http_request *req, const char *to);

/* Hidden paths of a repository. */
const char *pypi_document_path(struct arena *a, const char *project);
char *pypi_metadata_path(struct arena *a, const char *project, const char *file_name);
char *pypi_provenance_path(struct arena *a, const char *project, const char *file_name);
char *pypi_quarantine_path(struct arena *a, const char *project); /* exists if the project is quarantined */

/* accept.c: chooses an index's format by "?format=" or Accept (RFC 9110 §12.5.1): "json", "html",
 * "html-v1". NULL: the client accepts none of them. */
const char *pypi_variant(const char *accept, const char *format);

extern const struct publish pypi_upload;                                                /* upload.c */
enum err pypi_importable(const struct repo *repo, const char *path, struct why *why);   /* upload.c */
void pypi_import(struct imported *m);                                                   /* upload.c */
enum err pypi_validate(const struct response *r, struct why *why);                      /* index.c */
void pypi_page(struct http_request *req, const struct repo *repo, const char *project); /* index.c */
void pypi_file(struct http_request *req, const struct repo *repo, const char *project, const char *version,
               const char *name); /* index.c */
void pypi_legacy(struct http_request *req, const struct repo *repo, const char *project,
                 const char *version);                             /* index.c */
void pypi_root(struct http_request *req, const struct repo *repo); /* root.c */

/* change.c, PEP 792: "active", "deprecated", "archived" (no uploads), "quarantined" (no uploads and no
 * downloads). Takes any spelling of the name. */
void pypi_set_status(struct http_request *req, const struct repo *repo, const char *project,
                     const char *status, const char *reason, registry_done_cb *done);

extern const struct account_route pypi_account_routes[]; /* publisher.c */

#endif
