/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --restore`. For main.c. */
#ifndef RESTORE_NODE_H
#define RESTORE_NODE_H

#include "pantera/config.h"

/* Makes the errors about a damaged database print the command, unless other nodes can repair it. */
void restore_node_advertise(const struct config *config, const char *config_file);
/* Returns the exit status. Threads may still be running, so end the process with _exit. */
int restore_node(const char *config_file);

#endif
