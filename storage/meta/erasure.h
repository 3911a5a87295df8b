/* SPDX-License-Identifier: Apache-2.0 */
/* How an operation asks for an erasure (pantera/meta/erasure.h). */
#ifndef STORAGE_META_ERASURE_H
#define STORAGE_META_ERASURE_H

#include "pantera/meta/erasure.h"
#include "storage/meta/sql.h"

void erasure_want(struct txn *t);

#endif
