/* SPDX-License-Identifier: Apache-2.0 */
/* What this release adds to the operations: the rows of storage/meta/additions.def.
 * Not:     refusing a write that uses one (cluster/upgrade.c).
 * Threads: any. */
#ifndef PANTERA_META_ADDITION_H
#define PANTERA_META_ADDITION_H

#include "pantera/meta.h"

struct addition {
    const char *op, *member, *value; /* additions.def explains them */
};

bool addition_is_used(const struct addition *addition, const char *op, const json_t *args);
/* Returns the first addition that the write uses, or NULL. */
const struct addition *addition_find(const char *op, const json_t *args);

enum { ADDITION_TEXT_BYTES = 100 };
/* Names it for people, as in "the key 'quota'". Returns `ret`. */
const char *addition_text(const struct addition *addition, char ret[ADDITION_TEXT_BYTES]);

/* False: the operation is new and the upgrade is not finalized, so work in the background leaves it out. */
bool meta_op_available(struct meta_reader *r, const char *op);
bool meta_job_available(struct meta_reader *r, const char *kind); /* the same for a kind of job */

#endif
