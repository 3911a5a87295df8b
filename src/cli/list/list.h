/* SPDX-License-Identifier: Apache-2.0 */
/* A list of packages from a blog or a spreadsheet. Everything belongs to the command's arena. */
#ifndef SRC_CLI_LIST_LIST_H
#define SRC_CLI_LIST_LIST_H

#include "src/cli/cli.h"

struct list_entry {
    unsigned line;
    const char *package;  /* FORMAT:NAME, a package URL, or the id of an advisory */
    const char *versions; /* in the format's notation; NULL: the line has none beside its package */
    const char *fixes;    /* the text in the row's columns such as Patched; or NULL */
    bool has_versions;    /* also inside a package URL, or as an image's tag */
};

struct package_list {
    struct cli *cli;
    const char *path, *format; /* --from and --format */
    struct list_entry *entries;
    unsigned count, problems;
    bool has_versions; /* in any line */
    bool is_ambiguous; /* a problem casts doubt on the lines that were read */
    bool lacks_format; /* in any line */
    bool is_quiet;     /* problems are only counted */
};

enum list_input { LISTS_ONLY, LISTS_AND_LOCK_FILES };

/* A command takes either one package as its word, or a list. False: the error was printed. */
bool package_list_options_fit(const struct cli *cli, int argc);
/* Reads --from, and names each line that it cannot read. Returns an exit code, which is CLI_OK if there is
 * at least one entry. */
int package_list_read(struct cli *cli, enum list_input input, struct package_list *ret);
/* Prints and counts the problem of a line. The entries of lock files have line 0. */
void package_list_problem(struct package_list *list, unsigned line, const char *message);

/* entry.c: reads `text`, which is a name and its versions. `format` may be NULL. NOT_FOUND: the format is
 * missing. BAD_REQUEST: another mistake. */
enum err list_entry_read(struct arena *a, const char *format, const char *text, struct list_entry *ret,
                         struct why *why);

/* ambiguity.c */
bool text_has_version(const char *text);
/* True for a title or a short heading such as "Patched" or "Safe versions". */
bool text_speaks_of_fixes(struct arena *a, const char *text);
/* A version that the entry calls fixed although its own versions include it, or NULL. */
const char *list_entry_included_fix(struct arena *a, const struct list_entry *entry);
/* For a line outside of tables: why it makes the list ambiguous, or NULL. A remark is a comment or a
 * heading. */
const char *list_line_ambiguity(struct arena *a, const char *line, bool is_remark);

#endif
