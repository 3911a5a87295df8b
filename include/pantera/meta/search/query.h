/* SPDX-License-Identifier: Apache-2.0 */
/* Parses search queries into a tree.
 *
 *     query  := and { "OR" and }
 *     and    := not { ["AND"] not }
 *     not    := "NOT" not | "(" query ")" | [field ":"] value
 *     value  := word | "quoted phrase"          field := name | version | repo | type | property
 *
 * AND binds tighter than OR, and NOT tighter than AND. Operators are upper case; "and" is a word.
 * "x:y" with an unknown field x is a word, so "http://x" works. A field's value can contain blanks
 * in quotes. Everything inside quotes is plain text.
 * Not: what a query matches (meta/search/search.h). Threads: any. Errors: BAD_REQUEST; `why` names the
 *      place. */
#ifndef PANTERA_SEARCH_H
#define PANTERA_SEARCH_H

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

enum { SEARCH_TERMS = 32, SEARCH_QUERY_BYTES = 1024, SEARCH_DEPTH = 12 };

enum search_kind { SEARCH_TERM, SEARCH_AND, SEARCH_OR, SEARCH_NOT };
enum search_field { SEARCH_ANY, SEARCH_NAME, SEARCH_VERSION, SEARCH_REPO, SEARCH_TYPE, SEARCH_PROPERTY };

struct search_node {
    enum search_kind kind;
    enum search_field field;         /* of a term */
    const char *text;                /* of a term: never empty */
    const struct search_node *a, *b; /* of AND and OR; NOT has only `a` */
};

/* "tree AND field:text". `tree` may be NULL. */
const struct search_node *search_also(struct arena *a, const struct search_node *tree,
                                      enum search_field field, const char *text);
enum err search_parse(struct arena *a, const char *query, const struct search_node **ret, struct why *why);

#endif
