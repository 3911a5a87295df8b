/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the audit log, and proves that nobody has edited it.
 * What:    storage/meta/audit/audit_record.c writes the rows in the same transaction as the change that
 *          they record.
 * Not:     which changes are recorded (storage/meta/audit/audit.def), who may read them
 *          (api/operate/audit.c).
 * Threads: the reader's. */
#ifndef PANTERA_META_AUDIT_H
#define PANTERA_META_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/meta.h"

/* A list query reads at most this many rows, newest first. To find older rows, set from_ms and
 * to_ms. */
#define AUDIT_LOOK_AT 20000

struct audit_row {
    int64_t seq, time_ms;
    const char *actor, *address, *request_id, *action, *type, *resource;
    const char *before, *after; /* JSON, or NULL */
    const char *token_id;       /* the request's token, or NULL */
    unsigned char hash[32];
};

struct audit_query {
    int64_t from_ms, to_ms; /* inclusive; 0: no limit */
    /* NULL: any. There is no index for `type`, so it only filters the rows that are read. */
    const char *actor, *action, *resource, *type, *token_id;
    int64_t offset, limit;
};

/* Newest first. *ret_total counts no more than AUDIT_LOOK_AT. */
void audit_list(struct meta_reader *r, struct arena *a, const struct audit_query *query,
                struct audit_row **ret, unsigned *ret_count, int64_t *ret_total);

/* At most `limit` rows after `seq`, oldest first. audit_last: the newest seq; 0: there are no rows. */
void audit_after(struct meta_reader *r, struct arena *a, int64_t seq, unsigned limit, struct audit_row **ret,
                 unsigned *ret_count);
int64_t audit_last(struct meta_reader *r);
/* The seq of the newest restore's row, or 0. The numbers have a gap before each such row, and nowhere
 * else. */
int64_t audit_last_restore(struct meta_reader *r);

/* Rows name a repository by the name that it had then. Finds the repository that had `name` at the row
 * `seq`, through all later renames. Returns its present name; NULL: it has been deleted. */
const char *audit_repository_now(struct meta_reader *r, struct arena *a, const char *name, int64_t seq,
                                 int64_t *ret_id);

/* Checks the hash chain of the rows in steps of bounded work: call begin, then step until
 * `done`. */
struct audit_check {
    int64_t next_seq; /* the expected one */
    int64_t time_ms;
    unsigned char hash[32]; /* of the previous row */
    int64_t count, first_seq;
    bool done, ok;
    int64_t bad_seq;    /* of the first row that was changed or is missing */
    const char *reason; /* static text */
};
void audit_check_begin(struct meta_reader *r, struct audit_check *c);
void audit_check_step(struct meta_reader *r, struct audit_check *c, unsigned limit);

/* True if there are rows older than `before_ms`, which the operation audit.sweep deletes. */
bool audit_sweep_due(struct meta_reader *r, int64_t before_ms);

#endif
