/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from the audit log what one credential has done since a given time.
 * Cost:    each function walks one index from its newest entry back to that time, so older entries cost
 *          nothing.
 * Threads: the pool. Strings are valid until `each` returns. */
#ifndef PANTERA_META_AUDIT_TRAIL_H
#define PANTERA_META_AUDIT_TRAIL_H

#include "pantera/meta/audit/audit.h"

/* One change of an entry. An entry that lists no changes has one step, with its own action and resource. */
struct trail_step {
    int64_t seq, time_ms;
    const char *address, *action;
    const char *before, *after; /* JSON, or NULL */
    struct audit_change change;
};

struct trail {
    int64_t from_ms;
    int64_t budget; /* Each row that is read costs one, so several walks can share a limit. */
    bool is_cut;    /* a walk has ended early, because the budget was spent */
    void (*each)(const struct trail_step *step, void *arg);
    void *arg;
};

void trail_of_token(struct meta_reader *r, struct trail *t, const char *token_id);
/* What a user has done with a password or in a session, and not with an API token. */
void trail_of_account(struct meta_reader *r, struct trail *t, const char *user);
/* The tokens that CI jobs got until `to_ms`; 0: until now. */
void trail_of_exchanges(struct meta_reader *r, struct trail *t, int64_t to_ms);

/* When somebody first deleted the account, enabled it again or set its password, after
 * `after_ms`; 0: never. The account's own changes count only with `trusts_owner`. */
int64_t account_reset_ms(struct meta_reader *r, const char *user, int64_t after_ms, bool trusts_owner);
/* When the trust rule was first deleted or changed after `after_ms`; 0: never. */
int64_t trust_rule_reset_ms(struct meta_reader *r, const char *rule, int64_t after_ms);

/* audit.c: the first seq at or after `time_ms`, or one more than the last. */
int64_t audit_seq_at(struct meta_reader *r, int64_t time_ms);
/* The time of the newest entry that has expired from the log; 0: none has. */
int64_t audit_expired_ms(struct meta_reader *r);
/* The time of the newest restore; 0: there was none. */
int64_t audit_restored_ms(struct meta_reader *r);

#endif
