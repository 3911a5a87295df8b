/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a command that deletes or overwrites tell its user how to undo that. */
#ifndef SRC_CLI_DELETIONS_H
#define SRC_CLI_DELETIONS_H

#include "src/cli/cli.h"

/* If the command can do either, gives all its requests one request ID, which makes them one deletion. */
void deletions_begin(struct cli *cli, const struct cli_command *command);
/* Prints the command that undoes each deletion that has the ID cli->request_id. */
void deletions_tell(struct cli *cli);

#endif
