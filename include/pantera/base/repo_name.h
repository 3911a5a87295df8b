/* SPDX-License-Identifier: Apache-2.0 */
/* The rule for names of new repositories, which the server and the command line share.
 * Not:     the stricter rules of single formats (repo_name_check_for in meta/repository.h).
 * Threads: any. */
#ifndef PANTERA_REPO_NAME_H
#define PANTERA_REPO_NAME_H

#include <stddef.h>

#include "pantera/base/err.h"

/* Checks the name of a new repository, which must be usable in URLs, image names and
 * configuration files. BAD_REQUEST says which names are allowed. Older repositories may have
 * other names (name_valid). */
enum err repo_name_check(const char *name, struct why *why);
/* "My Repo" → "my-repo". */
void repo_name_suggest(const char *name, char *ret, size_t room);

#endif
