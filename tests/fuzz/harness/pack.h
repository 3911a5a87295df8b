/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/pack.h: makes archives and other encoded files from an outline in plain text, so that
 * a mutation changes what a parser reads and leaves lengths and checksums right. */
#ifndef FUZZ_PACK_H
#define FUZZ_PACK_H

#include <stddef.h>

#include "pantera/base/arena.h"

struct packed {
    struct packed *next;
    const char *name;
    const char *content_type; /* or NULL */
    const char *data;         /* NUL-terminated, in an allocation of its own, so that ASan sees overreads */
    size_t size;
};

/* The files of the outline's first level. Every text is a valid outline. The arena owns the result. */
struct packed *pack_outline(struct arena *a, const char *outline, size_t size);

/* A file with a copy of `data`. Borrows `name`. */
struct packed *packed_new(struct arena *a, const char *name, const void *data, size_t size);

#endif
