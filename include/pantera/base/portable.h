/* SPDX-License-Identifier: Apache-2.0 */
/* Finds files of the portable archive (packaging/portable), if the program runs from one.
 * Threads: any. */
#ifndef PANTERA_PORTABLE_H
#define PANTERA_PORTABLE_H

#include <limits.h>
#include <stdbool.h>

/* The archive's launcher sets this variable to the folder into which the archive was unpacked. */
#define PORTABLE_VARIABLE "PANTERA_PORTABLE_FOLDER"

/* The full path of a file of the archive, such as "bin/panterad". False: there is no archive. */
bool portable_path(const char *name, char ret[PATH_MAX]);

#endif
