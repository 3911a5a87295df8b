/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a process that crashes say what the crashing thread was doing (ADR 0037).
 * What:    a thread names its work, the "suspect". If that thread crashes, it stays where it is until another
 *          thread has passed the suspect on. Then the process ends as it would have without this file.
 * Not:     what the cluster does about it (cluster/quarantine.h), and kills, which no process can notice.
 * Threads: any.
 *
 *     crash_watch("the backup job");
 *     ...
 *     crash_watch(NULL); */
#ifndef PANTERA_BASE_CRASH_H
#define PANTERA_BASE_CRASH_H

/* Call it once, before other threads call crash_watch. */
void crash_handlers_install(void);

/* Borrows the text until this thread's next call. NULL: this thread's work is not to blame for a crash. */
void crash_watch(const char *suspect);

/* For a thread that is about to end the process. Waits up to a few seconds if the thread has a suspect. */
void crash_hold(void);

const char *crash_suspect(void); /* the pointer that a crashed thread had given to crash_watch, or NULL */
void crash_release(void);        /* the suspect is passed on, so the process may end */

/* The fault points "overflow.KIND.NAME", "abort.KIND.NAME" and "fatal.KIND.NAME" (fault.h). */
void crash_if_planted(const char *kind, const char *name);

#endif
