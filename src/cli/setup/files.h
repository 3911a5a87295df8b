/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration files of clients on this machine. A function that fails prints the reason. */
#ifndef SRC_CLI_SETUP_FILES_H
#define SRC_CLI_SETUP_FILES_H

#include "src/cli/cli.h"

/* A path with the home folder for "~", and with XDG_CONFIG_HOME for "~/.config". */
const char *setup_path_expand(struct cli *cli, const char *path);
/* Where the client looks for the file of a step: `elsewhere`, otherwise `path`. NULL: it failed. */
const char *setup_file_find(struct cli *cli, const json_t *step);
/* The file's text, "" if it is missing. NULL: it is not a text file that we can read and replace. */
const char *setup_file_read(struct cli *cli, const char *path);
/* Keeps `text` beside the file, under a name that is not in use. */
bool setup_file_keep(struct cli *cli, const char *path, const char *text);
/* Replaces the file in one step; if it is a link, the linked file. `secret`: only its owner may read it. */
bool setup_file_write(struct cli *cli, const char *path, const char *text, bool secret);

/* --- locks.c --- */

/* Prints the note for each of its lock files that names another host. Other steps have no lock files. */
void setup_locks_warn(const json_t *note, const char *own_host);

/* --- scope.c --- */

/* A scope is the `repositories` of a token. The functions take the files that have one token for the whole
 * `host`, as the keys of an object. */
/* Adds what earlier set-ups of other repositories need from these files to `scope`. */
void setup_scope_widen(struct cli *cli, const char *host, const json_t *paths, const char *repository,
                       json_t *scope);
bool setup_scope_remember(struct cli *cli, const char *host, const json_t *paths, const char *repository,
                          const json_t *scope);
bool setup_scope_is_known(struct cli *cli, const char *host, const char *path);

#endif
