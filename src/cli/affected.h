/* SPDX-License-Identifier: Apache-2.0 */
/* What `pantera affected` and `pantera contain` share. */
#ifndef SRC_CLI_AFFECTED_H
#define SRC_CLI_AFFECTED_H

#include "src/cli/list/list.h"

/* affected.c: all pages of the answer for the command's word, or else for `list`; the arena's. NULL: the
 * error was printed. */
json_t *affected_ask(struct cli *cli, const char *word, struct package_list *list, int *ret_exit);

/* spread.c: prints the lists `credentials`, `published` and `changes` of an answer. */
void spread_print(struct cli *cli, const json_t *answer);
/* These print items of those lists as a table. */
void credentials_print(struct cli *cli, const json_t *items);
void releases_print(struct cli *cli, const json_t *items);
void changes_print(struct cli *cli, const json_t *items);
/* "token 'laptop' of ann" */
const char *credential_text(struct cli *cli, const json_t *credential);

#endif
