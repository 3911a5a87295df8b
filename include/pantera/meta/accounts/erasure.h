/* SPDX-License-Identifier: Apache-2.0 */
/* Accounts between the operation user.erase and their deletion.
 * Threads: the reader's. */
#ifndef PANTERA_META_ERASURE_H
#define PANTERA_META_ERASURE_H

#include "pantera/meta.h"

bool user_awaits_erasure(struct meta_reader *r, const char *name);

#endif
