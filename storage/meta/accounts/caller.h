/* SPDX-License-Identifier: Apache-2.0 */
/* The permissions of the user behind an operation, as the leader sees them. */
#ifndef STORAGE_META_CALLER_H
#define STORAGE_META_CALLER_H

#include "pantera/meta.h"

/* The permissions of every role that the user has now, as text. Same conditions as role_list_of_user. */
const char **caller_roles(struct txn *t, const char *user, unsigned *ret_count);

#endif
