/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves @latest and branches to their newest allowed version (pantera/registry/targets.h).
 *
 * Once a name has moved, `compose` returns "?CURRENT CANDIDATE..." in place of an .info. The client gets the
 * first candidate whose own .info can be served. That skips a version that upstream has removed, and in an
 * outage one that is not cached. */
#ifndef FORMATS_GO_MOVING_H
#define FORMATS_GO_MOVING_H

#include "pantera/registry/targets.h"
#include "src/formats/go/go.h"

#define VARIANT_MOVING "moving" /* lets `compose` return candidates */

/* For `compose`: the allowed versions that the source's name has had, the newest first. There are none if
 * the name has never moved. `is_allowed` is the verdict on `current`. */
struct targets go_candidates(struct arena *a, const struct document_source *s, const char *current,
                             bool is_allowed);
enum err go_candidates_write(const char *current, struct targets candidates, struct buf *ret);

/* Answers with `d`, the document of @latest or of a query, or with the .info of a former version. */
void go_moving_get(struct http_request *req, const struct repo *repo, const struct go_path *p,
                   struct document d);

#endif
