/* SPDX-License-Identifier: Apache-2.0 */
/* Who still sends API tokens that have expired, were revoked or are suspended: one row for each token and
 * address, for all nodes.
 * Ops:     dashboard.flush {rejected_tokens?: [{id, address, user, state, client, count}, ...]} adds to them.
 * Threads: the reader's. */
#ifndef PANTERA_META_REJECTED_TOKEN_H
#define PANTERA_META_REJECTED_TOKEN_H

#include "pantera/meta.h"

enum {
    REJECTED_TOKENS_PER_FLUSH = 100,
    REJECTED_TOKENS_MAX = 1000, /* The latest rows are kept. */
    REJECTED_TOKEN_DAYS = 30,
};

struct rejected_token {
    const char *id, *user, *state, *client;
    const char *address; /* "" if addresses are not recorded */
    const char *label;   /* NULL once the token's row is deleted */
    int64_t count, first_ms, last_ms;
};

/* Calls `each` for the rows of one token, or of all if `id` is NULL, the latest first. */
void rejected_tokens_each(struct meta_reader *r, const char *id,
                          void (*each)(const struct rejected_token *token, void *arg), void *arg);
/* For the operation. */
void rejected_tokens_store(struct txn *t, const json_t *rejections);

#endif
