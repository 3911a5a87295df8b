/* SPDX-License-Identifier: Apache-2.0 */
/* src/home_objects.h: looks for a store's objects in the folders of a move. For home_move.c. Blocks. */
#ifndef HOME_OBJECTS_H
#define HOME_OBJECTS_H

#include "pantera/meta.h"

bool home_objects_any(struct meta_reader *r, const char *store, const char *folder);
/* Copies the objects that `to` lacks from `from`, which it only reads. Objects that both folders lack are
 * logged, and are not an error. */
enum err home_objects_complete(struct meta_reader *r, const char *store, const char *from, const char *to,
                               struct why *why);

#endif
