/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration files of clients on this machine. A function that fails prints the reason. */
#ifndef SRC_CLI_SETUP_FILES_H
#define SRC_CLI_SETUP_FILES_H

#include "src/cli/cli.h"

/* A path with the home folder for "~", and with XDG_CONFIG_HOME for "~/.config". */
const char *setup_path_expand(struct arena *a, const char *path);
/* Where the client looks for the file of a step: `elsewhere`, otherwise `path`. NULL: it failed. */
const char *setup_file_find(struct arena *a, const json_t *step);
bool setup_file_can_change(struct arena *a, const char *path);
/* The file's text, "" if it is missing. NULL: it is not a text file that we can read and replace. */
const char *setup_file_read(struct arena *a, const char *path);
/* Keeps `text` beside `path`, under a name that is not in use. Returns that name, or NULL. */
const char *setup_file_keep(struct arena *a, const char *path, const char *text);
/* Replaces the file in one step; if it is a link, the linked file. `secret`: only its owner may read it. */
bool setup_file_write(struct arena *a, const char *path, const char *text, bool secret);
/* Our own JSON files below "~/.config". One that is missing or damaged reads as an empty object. */
json_t *setup_notes_read(struct arena *a, const char *path);
bool setup_notes_write(struct arena *a, const char *path, json_t *notes);
json_t *setup_keys(json_t *object); /* as a new array */

/* --- setup.c --- */

/* The server's host, port and sub-path, from the answer of GET .../setup. */
const char *setup_site_of(struct arena *a, const json_t *answer);

/* --- folders.c --- */

/* The project's folders down to `depth`, as shell patterns that end with a slash. The first is "". */
json_t *setup_folders(struct arena *a, unsigned depth);

/* --- locks.c: a note is a step with `locks`; other steps are ignored --- */

#define SETUP_OTHER_SOURCES "other sources" /* the destination of a setting without a URL */

json_t *setup_locks_find(struct arena *a, const json_t *notes, const json_t *folders); /* {path: [note]} */
/* The text without comments, and without the escapes that Yarn and JSON use in addresses. */
const char *setup_lock_simplify(struct arena *a, const char *text);
const char *setup_lock_read(struct arena *a, const char *path); /* NULL: it cannot be checked */
/* The words for the other registry that the text leads to, or NULL if it leads only to `own_site`. */
const char *setup_lock_destination(struct arena *a, const char *text, const json_t *note,
                                   const char *own_site);
void setup_lock_warn(const char *path, const char *destination, const json_t *note);
void setup_locks_warn(struct arena *a, const json_t *notes, const char *own_site); /* all of the above */

/* --- journal.c --- */

struct setup_change {
    const char *path; /* NULL: it is not known what `command` has changed */
    const char *command;
    const char *syntax, *before, *after;
    bool existed;
    unsigned mode; /* before the change */
};

/* `run` has what all changes of one set-up share: names, repository, source, host and tokens. */
bool setup_journal_add(struct arena *a, const json_t *run, const struct setup_change *change);
bool setup_journal_has_host(struct arena *a, const char *host);
/* The repository that the last set-up of this client and host made the default source, or NULL. */
const char *setup_journal_source(struct arena *a, const json_t *run);
int setup_undo(struct cli *cli, int argc, char **argv); /* [CLIENT [REPOSITORY]]; the exit code */

/* --- scope.c --- */

/* A scope is the `repositories` of a token. The functions take the files that have one token for the whole
 * `host`, as the keys of an object. */
/* Adds what earlier set-ups of other repositories need from these files to `scope`. */
void setup_scope_widen(struct cli *cli, const char *host, const json_t *paths, const char *repository,
                       json_t *scope);
bool setup_scope_remember(struct cli *cli, const char *host, const json_t *paths, const char *repository,
                          const json_t *scope);
void setup_scope_forget(struct arena *a, const char *host, const char *path, const char *repository);
bool setup_scope_is_known(struct cli *cli, const char *host, const char *path);

#endif
