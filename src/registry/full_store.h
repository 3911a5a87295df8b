/* SPDX-License-Identifier: Apache-2.0 */
/* Notes that a store had no room, so that deleted files give way (full_store.c). */
#ifndef REGISTRY_FULL_STORE_H
#define REGISTRY_FULL_STORE_H

#include <stdint.h>

enum shortage_source {
    SHORTAGE_MEASURED, /* the free space of a volume was too small */
    SHORTAGE_REPORTED, /* a write has failed, for example because of a quota */
};

/* The store has no room for an object of this size. Any thread. */
void full_store_note(const char *store, int64_t size, enum shortage_source source);

#endif
