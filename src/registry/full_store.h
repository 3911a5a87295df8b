/* SPDX-License-Identifier: Apache-2.0 */
/* Notes that a store had no room, so that deleted files give way (full_store.c). */
#ifndef REGISTRY_FULL_STORE_H
#define REGISTRY_FULL_STORE_H

#include <stdint.h>

enum { FULL_FOR_ANY_SIZE = 0 }; /* the store ran out of space in the middle of a write */

/* The store has rejected an object of this size. Any thread. */
void full_store_note(const char *store, int64_t size);

#endif
