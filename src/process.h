/* SPDX-License-Identifier: Apache-2.0 */
/* src/process.h: prepares the process before panterad does anything else. For main.c. */
#ifndef PROCESS_H
#define PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

#include "pantera/base/err.h"

extern const char panterad_commit[]; /* of the source tree: cmake/commit.sh */

/* Call this first. New files are only for this user, the standard descriptors are open, all threads
 * get a stack of one size, and signals that are not meant to end the process are ignored. */
void process_prepare(void);
/* Raises the limit of open files as far as allowed, and returns freed memory to the system. Without
 * `core_dumps`, prevents core files, which would contain keys and passwords, and access to this
 * process's memory by other processes of the same user. */
void process_limits(bool core_dumps);
unsigned process_descriptors(void); /* how many descriptors this process may open */
/* Tells systemd how the start and the stop proceed: "READY=1\nSTATUS=...", as in sd_notify(3).
 * Without NOTIFY_SOCKET nobody waits for it, and nothing happens. Does not block. */
void process_notify(const char *lines);
/* Makes the data folder if it is missing, removes other users' access, and locks it until the
 * process ends, because two processes must not run as the same node. BAD_REQUEST: others may read
 * the folder, and it contains other files. */
enum err process_claim(const char *home, struct why *why);
/* Gives up root for that user, with the user's groups. False: see errno. */
bool process_become(uid_t user, gid_t group);
bool process_runs_in(const char *home); /* another process has claimed the folder */
/* The default of meta.single_port for a claimed folder. With `if_new`, a folder that has no data yet gets a
 * file that turns it on for good. So a launcher can ask for one port without changing older installations. */
enum err process_single_port(const char *home, bool if_new, bool *ret, struct why *why);

#endif
