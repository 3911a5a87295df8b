/* SPDX-License-Identifier: Apache-2.0 */
/* Edits the lists of packages that npm audit sends, so that upstream does
 * not see private names. Pure. Two kinds: `bulk` is {name: [versions]}; the other is a tree of
 * {version, requires, dependencies}. */
#ifndef NPM_AUDIT_H
#define NPM_AUDIT_H

#include <jansson.h>
#include <stdbool.h>

struct arena;

/* All package names in `list`, as the keys of an object. A new reference. */
json_t *npm_audit_names(const json_t *list, bool bulk);
/* The list for upstream, a new reference. `hidden`: {name: text that replaces it}. A bulk list has
 * no line for a hidden name; in a tree the package keeps its place, because it has dependencies of
 * its own. Copies only what a search for advisories needs: not the project's name, no URLs. */
json_t *npm_audit_without(const json_t *list, bool bulk, const json_t *hidden);

/* Add this server's findings to an answer. `ours` is {list: the client's, findings: {name: [finding]}}. */
void npm_audit_merge_bulk(struct arena *a, json_t *answer, json_t *ours);
void npm_audit_merge_tree(struct arena *a, json_t *answer, json_t *ours);
/* Adds another upstream's answer to a tree. An advisory that both have is counted once. */
void npm_audit_join_tree(json_t *answer, json_t *more);
/* Adds the members that the answer to a tree lacks, and returns `report`. */
json_t *npm_audit_report_fill(json_t *report);

#endif
