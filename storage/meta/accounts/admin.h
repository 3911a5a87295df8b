/* SPDX-License-Identifier: Apache-2.0 */
/* The only rule about permissions that operations enforce: at least one
 * enabled user must have an enabled role that grants everything. Operations ask before and after
 * their change. */
#ifndef STORAGE_META_ADMIN_H
#define STORAGE_META_ADMIN_H

#include "pantera/meta.h"

bool admin_remains(struct txn *t);
/* Stricter: that user also has a password, or an identity at an enabled provider. */
bool admin_can_sign_in(struct txn *t);

#endif
