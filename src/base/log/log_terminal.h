/* SPDX-License-Identifier: Apache-2.0 */
/* Formats JSON log lines for a terminal. Only log_queue.c calls it. */
#ifndef SRC_BASE_LOG_TERMINAL_H
#define SRC_BASE_LOG_TERMINAL_H

#include <stddef.h>

/* Rewrites whole JSON lines for people. Lines of the level info appear only if debug is logged too. The
 * caller frees the result. */
char *log_for_terminal(const char *lines, size_t length, size_t *ret_length);

#endif
