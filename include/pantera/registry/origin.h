/* SPDX-License-Identifier: Apache-2.0 */
/* The origin of an imported file: {from, ms?, overwrite, include_purged?}. A write with an origin replaces
 * only files that have one, unless `overwrite` is true. It brings back a purged file only with
 * `include_purged`. `ms` is the file's publication date, and clients see it as the time of change. Without
 * it, the file is undated. Sweeps and `unused_for` keep counting from the write, because the downloads at the
 * origin are not known. */
#ifndef PANTERA_REGISTRY_ORIGIN_H
#define PANTERA_REGISTRY_ORIGIN_H

#include <jansson.h>

#include "pantera/http.h"

struct commit;

/* Reads the request's headers. *ret belongs to the arena; it is NULL if the request names no origin. */
enum err origin_read(const struct http_request *req, struct arena *a, json_t **ret, struct why *why);
void commit_origin(struct commit *c, const json_t *origin); /* NULL changes nothing */
/* Records the source package of a version (meta/artifacts/source_package.h). NULL changes nothing. */
void commit_built_from(struct commit *c, const char *package, const char *version, const char *source);

#endif
