/* SPDX-License-Identifier: Apache-2.0 */
/* Runs shell commands that only print something. Never pass a command that a server has sent. */
#ifndef SRC_CLI_CREATE_SHELL_H
#define SRC_CLI_CREATE_SHELL_H

#include "pantera/base/arena.h"

/* Runs all commands at the same time, without input or error messages, and returns the output of each. It is
 * "" for a command that fails, and NULL for one that is still running after `timeout_ms`. */
const char **shell_run_all(struct arena *a, const char *const *commands, size_t count, unsigned timeout_ms);

#endif
