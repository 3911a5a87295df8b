/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the audit log; for meta.c, which runs the operations, and for the
 * audit_*.c files. To read the log, use pantera/meta/audit/audit.h. */
#ifndef STORAGE_META_AUDIT_H
#define STORAGE_META_AUDIT_H

#include <jansson.h>

#include "pantera/meta.h"
#include "pantera/meta/audit/audit.h"

/* Names and reads one kind of resource, inside the operation's transaction. */
struct audit_family {
    /* Allocated in the transaction's arena; never NULL. */
    const char *(*name)(struct txn *t, const json_t *args);
    /* Returns a new reference without secrets, or NULL if there is no such resource. `args` are the
     * operation's. */
    json_t *(*read)(struct txn *t, const json_t *args, bool after);
};
#define AUDIT_FAMILY(name) extern const struct audit_family audit_family_##name
AUDIT_FAMILY(bootstrap);
AUDIT_FAMILY(named);
AUDIT_FAMILY(user);
AUDIT_FAMILY(role);
AUDIT_FAMILY(token);
AUDIT_FAMILY(setting);
AUDIT_FAMILY(alias);
AUDIT_FAMILY(repository);
AUDIT_FAMILY(artifact);
AUDIT_FAMILY(commit);
AUDIT_FAMILY(pin);
AUDIT_FAMILY(purge); /* these two: artifacts/deleted_purge.c */
AUDIT_FAMILY(deletion);
AUDIT_FAMILY(prefixes); /* from here on: audit_access.c */
AUDIT_FAMILY(cooldown);
AUDIT_FAMILY(plain);
AUDIT_FAMILY(job);
AUDIT_FAMILY(read_only);
AUDIT_FAMILY(member);
AUDIT_FAMILY(project);
AUDIT_FAMILY(device);
AUDIT_FAMILY(repo_key);
AUDIT_FAMILY(block);
AUDIT_FAMILY(exemption);
AUDIT_FAMILY(waiver);
AUDIT_FAMILY(policy_block);
AUDIT_FAMILY(feed);
AUDIT_FAMILY(scan);
AUDIT_FAMILY(threat);
AUDIT_FAMILY(provider);
AUDIT_FAMILY(sign_in);
AUDIT_FAMILY(link);
AUDIT_FAMILY(factor);
AUDIT_FAMILY(quickstart); /* these two: beside their operations */
AUDIT_FAMILY(preset);
AUDIT_FAMILY(webhook);    /* webhook.c */
AUDIT_FAMILY(property);   /* search/property.c */
AUDIT_FAMILY(trust_rule); /* these two: accounts/trust.c */
AUDIT_FAMILY(job_token);
AUDIT_FAMILY(scim_user); /* accounts/scim.c */
#undef AUDIT_FAMILY

/* The operation that is running. */
struct audit_trace {
    bool wanted;
    const char *op, *type;
    const struct audit_family *family; /* NULL: no state is recorded */
    json_t *envelope;                  /* {"actor", "address", "request_id", "token_id"}, or NULL */
    const char *name;
    json_t *before;
    struct noted_change *changes; /* audit_change.h */
    unsigned change_count;
    struct audit_trace *outer; /* of the operation that this one is an item of, or NULL */
};
/* True if audit.def lists the operation. */
bool audit_ruled(const char *op);
/* Removes the member "_audit" from `args`. */
void audit_begin(struct txn *t, const char *op, json_t *args, struct audit_trace *ret);
/* Call it after the operation. Writes a row if the operation `changed` something, and frees what
 * the trace holds. */
void audit_end(struct txn *t, const json_t *args, const json_t *result, bool changed,
               struct audit_trace *trace);

/* Appends a row to the chain. Borrows `before` and `after` (NULL: no state). Texts are UTF-8. */
struct audit_entry {
    const char *actor, *address, *request_id, *token_id, *action, *type, *resource;
    const json_t *before, *after;
    const struct noted_change *changes; /* Without any, the resource tells what has changed. */
    unsigned change_count;
};
void audit_append(struct txn *t, const struct audit_entry *e);
/* The user who has asked for the running operation, or "system". */
const char *audit_actor(struct txn *t);
/* For an operation that writes its own rows: appends one in the name of the operation's request. */
void audit_append_own(struct txn *t, const char *action, const char *type, const char *resource,
                      const json_t *after);
/* An operation's row is named after only one of its files. This adds a row for another one, so that a search
 * for its path finds the change. */
void audit_append_file(struct txn *t, const char *action, int64_t repo_id, const char *path,
                       const json_t *before, const json_t *after);
/* Appends the row of a restore, with a number above all that the first cluster can have given out. Only such
 * a row may follow a gap in the numbers. */
#define AUDIT_RESTORE "cluster.restore"
void audit_append_restore(struct txn *t);

/* If a job has made this change of artifacts with its token, adds a row with the job's origin for
 * each new file. */
void trust_audit_publication(struct txn *t, const struct audit_entry *change);

/* Calculates the hash of a row; `prev` is the hash of the row before. */
void audit_hash(const struct audit_row *row, const unsigned char prev[32], unsigned char ret[32]);

/* Lets the webhooks that name a repository follow it to its new name. */
void webhooks_rename(struct txn *t, const char *repo, const char *new_name); /* NULL: it was deleted */
/* What stands for a repository in their lists after the running operation has deleted it. */
const char *webhooks_deleted_name(struct txn *t, const char *repo);

/* --- for families; all return new references --- */
struct sql;
json_t *audit_user(struct txn *t, const char *name);    /* NULL: there is none */
json_t *audit_setting(struct txn *t, const char *name); /* NULL: not set */
json_t *audit_parsed(struct sql *q, int column);        /* a column of JSON, redacted */
/* Replaces each sealed secret below `value` with "***#" and the first digits of a digest of its
 * sealed text, so that the log shows a change but not the secret. Other secrets become "***". */
void audit_redact(json_t *value);

#endif
