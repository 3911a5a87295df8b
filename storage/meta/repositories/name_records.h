/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's side of pantera/meta/repositories/name_source.h. Where a function returns bool after a
 * deletion, true means that more may be left. */
#ifndef STORAGE_META_NAME_RECORDS_H
#define STORAGE_META_NAME_RECORDS_H

#include "pantera/meta/repositories/name_source.h"
#include "storage/meta/sql.h"

/* --- name_source.c --- */

void name_source_add(struct txn *t, int64_t group_id, const char *name, int64_t member_id, bool is_private);
void scope_source_add(struct txn *t, int64_t group_id, const char *scope, int64_t member_id, bool is_private);
/* Adds the number of forgotten names to *count. */
bool name_sources_forget_matching(struct txn *t, int64_t group_id, const char *pattern, int64_t *count);
/* So that a freed version goes through the members in order. It spares shared names and those of former
 * members. */
void name_source_forget_sole(struct txn *t, int64_t group_id, const char *name);
bool name_sources_forget(struct txn *t, int64_t repo_id); /* of a deleted group or proxy */

/* --- former_member.c --- */

/* The groups that a change of one repository can affect, as they were before it. */
struct group_watch {
    struct group *groups; /* inner ones first */
    unsigned count;
};
struct group_watch group_watch_begin(struct txn *t, int64_t repo_id);
/* Remembers the private members that have left, and orders adoptions. */
void group_watch_end(struct txn *t, const struct group_watch *watch);
/* False: there is no such repository. */
bool member_read(struct meta_reader *r, struct arena *a, int64_t id, struct group_member *ret);
/* A group with its history. False: there is no such group. */
bool group_read(struct txn *t, int64_t id, struct group *ret, const char **ret_type);

bool is_former_member(struct txn *t, int64_t repo_id);
/* Gives up the names of the group's former members with that name. NOT_FOUND. */
enum err former_member_free(struct txn *t, int64_t group_id, const char *name, struct why *why);
bool former_members_forget(struct txn *t, int64_t group_id); /* of a deleted group */

/* --- adoption.c --- */

/* Makes the proxy the owner of the files that it has stored. It begins at once. */
void adoption_order(struct txn *t, int64_t group_id, int64_t member_id);

#endif
