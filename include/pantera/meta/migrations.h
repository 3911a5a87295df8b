/* SPDX-License-Identifier: Apache-2.0 */
/* The files migrations/NNNN_*.sql, embedded by the build, in order from 1. */
#ifndef PANTERA_MIGRATIONS_H
#define PANTERA_MIGRATIONS_H

#include <stddef.h>

struct migration {
    int number;
    const char *name, *sql;
    const char *stand_ins; /* its file in migrations/stand_ins, or NULL */
};
extern const struct migration migrations[];
extern const size_t migrations_count;

#endif
