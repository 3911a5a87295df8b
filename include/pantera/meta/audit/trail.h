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

/* The digest, in hex, of the file that a step has written, for an entry that does not state it.
 * NULL: the file has been changed or deleted since. */
const char *trail_file_sha256(struct meta_reader *r, struct arena *a, const struct trail_step *step,
                              int64_t repo_id, const char *path);

/* A credential of a user, and an address from which it has downloaded or changed a file. */
struct credential_use {
    const char *address;
    const char *token_id, *token_label; /* NULL: the password or a session */
    int64_t created_ms, ended_ms;       /* of a token; otherwise 0 and INT64_MAX */
};
/* Reads the whole download history of the user, the changes since `from_ms`, and the last ones before it. It
 * leaves out the tokens of CI jobs. */
void credential_uses_each(struct meta_reader *r, const char *user, int64_t from_ms,
                          void (*each)(const struct credential_use *use, void *arg), void *arg);

/* When somebody first deleted the account or set its password, after `after_ms`; 0: never. An account for
 * single sign-on has only sessions, so it is enough to enable it again. The account's own changes count only
 * with `trusts_owner`. */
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
