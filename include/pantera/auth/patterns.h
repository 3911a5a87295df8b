/* SPDX-License-Identifier: Apache-2.0 */
/* Rights on a part of a repository, which roles grant as "REPOSITORY/PATTERN".
 * What:     the grammar of patterns, and which patterns a principal has. In a pattern, `*` stands for any
 *           text without a slash and `**` for any text. may_repo ignores patterns, so code that does not know
 *           them refuses such a user.
 * Not here: how each format spells names, and the checks of requests (registry/reach.h).
 * Threads:  pattern_* are pure; the other functions run on the worker's loop. */
#ifndef PANTERA_AUTH_PATTERNS_H
#define PANTERA_AUTH_PATTERNS_H

#include "pantera/auth.h"

enum { PATTERN_BYTES = 255 };

/* Returns what is wrong with a pattern and what would be right, or NULL if the pattern is valid. */
const char *pattern_mistake(const char *pattern);
bool pattern_matches(const char *pattern, const char *name);
/* True if the pattern matches a name that begins with `start`. */
bool pattern_continues(const char *pattern, const char *start);
/* True if `wide` matches every name that `narrow` matches, however a format spells the two. */
bool pattern_covers(const char *wide, const char *narrow);

/* The REPO_* bits of an action or its synonym, in any case; 0: not an action. Roles, tokens and trust rules
 * all read actions here. */
unsigned repo_actions_parse(const char *text);
unsigned repo_actions_of(const json_t *words); /* of a list */

/* True if `action` is allowed on the whole repository or on the names of at least one pattern. */
bool may_part(const struct principal *p, const char *repo, enum repo_action action);
/* The patterns for which `action` is allowed in `repo`. The list ends with NULL and belongs to the arena. */
const char **may_patterns(struct arena *a, const struct principal *p, const char *repo,
                          enum repo_action action);

#endif
