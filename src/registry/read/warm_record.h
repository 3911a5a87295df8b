/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes the cached metadata of a file (warm.c) in a compact form, for the cache that all workers share. */
#ifndef REGISTRY_WARM_RECORD_H
#define REGISTRY_WARM_RECORD_H

#include "src/registry/internal.h"

/* A record begins with the entry's stamp. The stamp alone says that the path has no file. */
enum { RECORD_MAX = 4096 };

size_t record_write(struct warm_entry *e, char ret[RECORD_MAX]); /* 0: the entry is too large */
/* Fills an entry that has its path. Its texts point into the record, or belong to the arena. */
void record_read(char record[RECORD_MAX], struct arena *a, struct warm_entry *e);

#endif
