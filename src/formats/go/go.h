/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/go.h: what the files of this format share. */
#ifndef FORMATS_GO_H
#define FORMATS_GO_H

#include "pantera/base/limits.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"
#include "src/formats/go/module.h"

/* --- upload.c --- */
const struct publish *go_publish(enum go_kind kind); /* GO_ZIP, GO_MOD or GO_INFO */

/* --- rows.c: list and @latest of a hosted module, from its folder --- */
typedef void go_give(enum err e, const struct why *why, const char *data, size_t size, void *arg);
void go_rows(struct worker *w, const struct repo *repo, const char *path, const char *package, go_give *give,
             void *arg);
#define GO_LIST_LIMIT MIB(8)
#define GO_INFO_LIMIT KIB(64)

/* struct document's `owns`: true if `repo` has a version of the module or of a module above it. */
bool go_owns(struct registry *r, struct arena *a, const struct repo *repo, const char *package);

/* --- documents.c --- */
/* .zip, .mod and .info of a proxy or a group. */
void go_elsewhere_get(struct http_request *req, const struct repo *repo, const char *path,
                      const struct go_path *p);
void go_sumdb_get(struct http_request *req, const struct repo *repo, const char *path);
void go_document_get(struct http_request *req, const struct repo *repo, const char *path,
                     const struct go_path *p);
struct document go_info_document(struct arena *a, const struct go_path *p, const char *version);

#endif
