/* SPDX-License-Identifier: Apache-2.0 */
/* The objects that a store must have at its address: blobs, and the chunks of unfinished uploads. Garbage and
 * parked indexes do not count.
 * Ops: alias.put {checked_stamp} gives a store with objects a new address. The caller has taken the stamp,
 *        and then found all objects there. CONFLICT: the store may have got more objects since.
 *      alias.put {follows_home: true} changes the path of a store that has moved with the data folder. Only a
 *        single node sends it, before it opens any store. A deleted alias stays deleted. */
#ifndef PANTERA_META_STORE_OBJECTS_H
#define PANTERA_META_STORE_OBJECTS_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { STORE_FOLDERS = 256 }; /* blobs/00 to blobs/ff */

struct store_object {
    const char *key;
    int64_t size;
};
/* Lists the objects in one of the STORE_FOLDERS, in the order of their keys, and returns their number. */
size_t store_objects_list(struct meta_reader *r, struct arena *a, const char *store, unsigned folder,
                          struct store_object **ret);
bool store_newest_key(struct meta_reader *r, const char *store, char ret_key[48]); /* false: it has none */
/* The same for the oldest blobs of a sample. Omits those that were created after `until_ms`. */
unsigned store_old_keys(struct meta_reader *r, const char *store, int64_t until_ms, char (*ret_keys)[48],
                        unsigned limit);
bool store_has_objects(struct meta_reader *r, const char *store);
/* Returns a text that changes whenever the store gets a new object. */
const char *store_objects_stamp(struct meta_reader *r, struct arena *a, const char *store);

#endif
