/* SPDX-License-Identifier: Apache-2.0 */
/* The registry's side of pantera/registry/recorded_owner.h. */
#ifndef REGISTRY_RECORDED_OWNER_H
#define REGISTRY_RECORDED_OWNER_H

#include "pantera/registry/recorded_owner.h"
#include "pantera/registry/version_owner.h"
#include "src/registry/members.h"

bool group_records_owners(const struct repo *repo);

/* These return the recorded owner with its position among `members`. Without a record, it is unknown. */
struct version_owner owner_of_path(struct registry *r, const struct repo *group,
                                   const struct members *members, const char *path);
/* By the other files of the same version, or of the same build. The result has no digests. */
struct version_owner owner_of_release(struct registry *r, struct arena *a, const struct repo *group,
                                      const struct members *members, const struct served_file *file);
/* Tells owner_of_release on this node about an owner whose row is not written yet. */
void release_owner_note(struct arena *a, const struct repo *group, int64_t member_id,
                        const struct served_file *file);
/* As owner_of_release by the rows alone, for any thread. */
struct version_owner owner_of_stored_release(struct meta_reader *r, struct arena *a, const struct repo *group,
                                             const struct members *members, const struct served_file *file);

/* Moves the earlier proxies behind a known owner, and updates its position. */
void owner_move_first(struct members *members, struct version_owner *owner);
/* The same, with a step for `explain`. */
void owner_put_first(struct http_request *req, struct members *members, struct version_owner *owner);

/* The group has served `package` from `member`, which is one of `members`. Records the name if that member is
 * a claimant, and the package's scope if nobody has claimed it. */
void name_record(struct http_request *req, const struct repo_ref *group, const struct members *members,
                 const struct group_member *member, const char *package);
/* `name` is a key or a scope. No request waits for the row. */
void name_source_record(struct worker *w, int64_t group_id, const char *name, int64_t member_id);

/* The error for a file that its recorded owner no longer has. Returns NOT_FOUND. */
enum err owner_lacks_file(struct arena *a, const char *group, const char *owner,
                          const struct served_file *file, struct why *why);

#endif
