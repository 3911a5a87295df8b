/* SPDX-License-Identifier: Apache-2.0 */
/* Tells how much space a retention preview would free. */
#ifndef CLI_SPACE_H
#define CLI_SPACE_H

#include "src/cli/cli.h"

void cli_freed_add(json_t *total, const json_t *page); /* `total` can be NULL */
/* Prints to standard error, so that scripts get only the list. */
void cli_freed_say(struct cli *cli, const char *repository, const json_t *total);

#endif
