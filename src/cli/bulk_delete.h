/* SPDX-License-Identifier: Apache-2.0 */
/* Each function asks a person at a terminal first, and returns an exit code. */
#ifndef SRC_CLI_BULK_DELETE_H
#define SRC_CLI_BULK_DELETE_H

#include "src/cli/cli.h"

int folder_delete(struct cli *cli, const char *repository, const char *folder);
int package_delete_whole(struct cli *cli, const char *repository, const char *package);

#endif
