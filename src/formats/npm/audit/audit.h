/* SPDX-License-Identifier: Apache-2.0 */
/* Edits the lists of packages that npm audit sends, so that upstream does
 * not see private names. Pure. Two kinds: `bulk` is {name: [versions]}; the other is a tree of
 * {version, requires, dependencies}. */
#ifndef NPM_AUDIT_H
#define NPM_AUDIT_H

#include <jansson.h>
#include <stdbool.h>

/* All package names in `list`, as the keys of an object. A new reference. */
json_t *npm_audit_names(const json_t *list, bool bulk);
/* The list for upstream, a new reference. `hidden`: {name: text that replaces it}. A bulk list has
 * no line for a hidden name; in a tree the package keeps its place, because it has dependencies of
 * its own. Copies only what a search for advisories needs: not the project's name, no URLs. */
json_t *npm_audit_without(const json_t *list, bool bulk, const json_t *hidden);

#endif
