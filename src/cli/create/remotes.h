/* SPDX-License-Identifier: Apache-2.0 */
/* The upstreams of a new proxy, as the key "remotes" of its configuration. The results are the arena's. */
#ifndef SRC_CLI_REMOTES_H
#define SRC_CLI_REMOTES_H

#include "src/cli/cli.h"

/* Reads --remote and the options for credentials. *ret is NULL without --remote or --preset. False: the error
 * was printed. */
bool remotes_from_options(struct cli *cli, json_t **ret);
/* Gives all remotes the key of --remote-key, because mirrors of one archive share it. False: the error was
 * printed. */
bool remotes_key_add(struct cli *cli, json_t *remotes);

#endif
