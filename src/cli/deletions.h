/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a command that deletes or overwrites tell its user how to undo that. The commands that undo and
 * purge share the rest. */
#ifndef SRC_CLI_DELETIONS_H
#define SRC_CLI_DELETIONS_H

#include "src/cli/cli.h"

/* If the command can do either, gives all its requests one request ID, which makes them one deletion. */
void deletions_begin(struct cli *cli, const struct cli_command *command);
/* Prints the command that undoes each deletion that has the ID cli->request_id. */
void deletions_tell(struct cli *cli);

/* Each step of an undo or a purge can be repeated, so the command outlasts a failover. The arena owns the
 * response. NULL: the error has been printed. */
json_t *deletion_step_send(struct cli *cli, const char *path, const json_t *body, int *ret_exit);
const char *cli_files_text(struct cli *cli, long long count); /* "1 file" */

#endif
