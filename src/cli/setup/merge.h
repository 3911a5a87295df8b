/* SPDX-License-Identifier: Apache-2.0 */
/* Puts entries into the text of a configuration file and keeps everything else. Pure.
 *
 *   ini    sections and keys, as Python's configparser reads them
 *   env    "key=value" on single lines; lists have commas
 *   script a program; our lines are as in env, end with "# pantera setup", and are moved to the end
 *   toml   tables and keys
 *   yaml   nested keys and lists, in block style
 *   json   members; an object in an array is known by its first member
 *   xml    elements, known by their attribute `key`, their child <id>, or their text
 *   netrc  one entry for each machine
 *   own    the whole file, unless somebody else wrote it */
#ifndef SRC_CLI_MERGE_H
#define SRC_CLI_MERGE_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

struct merge {
    struct arena *arena;
    const char *entries; /* in the file's own syntax */
    const json_t *lists; /* ini, env: keys to which the first item of our value is added; or NULL */
    const char *host;    /* own: a file that names this server is ours */
    struct why *why;
};

/* The file's new text; `old` is "" for a missing file. A byte order mark and Windows line ends stay.
 * NULL: the text cannot be changed safely, and m->why says why. */
const char *merge(const struct merge *m, const char *syntax, const char *old);

/* --- for the editors. Their `old` is not empty, has no byte order mark, and every line ends with "\n".
 * --- */

const char *merge_ini(const struct merge *m, const char *old);
const char *merge_env(const struct merge *m, const char *old);
const char *merge_script(const struct merge *m, const char *old);
const char *merge_toml(const struct merge *m, const char *old);
const char *merge_yaml(const struct merge *m, const char *old);
const char *merge_json(const struct merge *m, const char *old);
const char *merge_xml(const struct merge *m, const char *old);
const char *merge_netrc(const struct merge *m, const char *old);

const char *merge_refuse(const struct merge *m, const char *fmt, ...) PRINTF_LIKE(2, 3); /* returns NULL */
/* `text` with `piece` instead of its part from `begin` to `end`. */
const char *merge_splice(const struct merge *m, const char *text, const char *begin, const char *end,
                         const char *piece);
const char *merge_next_line(const char *at);
bool merge_has_item(const json_t *list, const json_t *wanted); /* `list` may be NULL */
/* True if `all` has every member and item of `part`. Editors check their result with it. */
bool merge_contains(const json_t *all, const json_t *part);

#endif
