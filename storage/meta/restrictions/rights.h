/* SPDX-License-Identifier: Apache-2.0 */
/* SQL functions that compare the permissions of roles, for rules.def:
 *   rights_lost(BEFORE, AFTER)   BEFORE grants something that AFTER does not. AFTER may be an array of roles.
 *   rights_shared(ONE, OTHER)    permissions that grant only what both grant */
#ifndef STORAGE_META_RESTRICTIONS_RIGHTS_H
#define STORAGE_META_RESTRICTIONS_RIGHTS_H

#include "storage/meta/internal.h"

void rights_functions_add(sqlite3 *db);

#endif
