/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/compose.h: writes what clients read: the full document, the abbreviated one, one
 * version, or the tags. Merges several repositories and leaves out versions that policy blocks.
 * Pure: for a pool thread. */
#ifndef NPM_COMPOSE_H
#define NPM_COMPOSE_H

#include "pantera/parse/span.h"
#include "pantera/registry/document.h"
#include "pantera/registry/response.h"

#define NPM_FULL "full"   /* variants */
#define NPM_SHORT "short" /* application/vnd.npm.install-v1+json */
#define NPM_TAG_LIST "tags"
#define NPM_ONE "one " /* followed by a version or a tag */

enum err npm_compose(const struct document_request *q, const struct document_source *sources, unsigned count,
                     struct buf *ret, struct document_answer *answer, struct why *why);
/* Reads from upstream's document a tarball's URL, digests and release time. */
enum err npm_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                    struct file_facts *ret, struct why *why);
enum err npm_find_package(const struct document_source *list, const struct file_want *want, struct arena *a,
                          struct file_facts *ret, struct why *why);
enum err npm_validate(const struct response *r, struct why *why);
/* document_kind.targets. A target's date is that of the newest release that existed while it had the tag. */
unsigned npm_targets(const struct document_source *s, struct arena *a, struct target *ret, unsigned room);

/* pins.c: a new array of [PACKAGE, VERSION, RANGE]. */
json_t *npm_pins_read(struct arena *a, struct span manifest);

#endif
