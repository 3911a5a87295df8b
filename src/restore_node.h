/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --restore`. For main.c. */
#ifndef RESTORE_NODE_H
#define RESTORE_NODE_H

#include "pantera/config.h"

/* Makes the errors about a damaged database print the command, unless other nodes can repair it. */
void restore_node_advertise(const struct config *config, const char *config_file);
/* Ends the process if the data folder has lost its database and identity, but has a backup. A start would
 * create an empty registry with a new key. */
void restore_node_refuse_loss(const struct config *config);
/* Returns the exit status. Threads may still be running, so end the process with _exit. */
int restore_node(const char *config_file);

#endif
