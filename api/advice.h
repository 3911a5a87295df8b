/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of settings that are valid, but will not do what their author expects. The warnings go into the
 * response (reply_warn). Call these functions after validating the input and before proposing the write, so
 * that a dry run has the warnings too. */
#ifndef API_ADVICE_H
#define API_ADVICE_H

#include "pantera/api.h"

/* `permissions` comes from role_permissions_parse. */
void advise_role(struct http_request *req, const json_t *permissions);
/* The limits of a token or a trust rule: {repository: [action]}, or NULL. */
void advise_scope(struct http_request *req, const json_t *repositories);
/* The member "repo" of a configuration. */
void advise_repository(struct http_request *req, const json_t *repo);
/* Compares its retention rules with the stored files on the pool, and then calls `next`, unless the request
 * has ended. A plan cannot wait, so it gets no such warnings. */
void advise_retention(struct http_request *req, const json_t *repo, void (*next)(struct http_request *req));
/* `storage` is about to become the storage of the repository `name`; it is NULL for a group. */
void advise_storage_change(struct http_request *req, const char *name, const char *storage);
/* The arguments of block.add. */
void advise_block(struct http_request *req, const json_t *args);
/* The names of the repositories that are exempt from a block, or NULL. */
void advise_block_exempt(struct http_request *req, const json_t *exempt);
/* `rule`: the cooldown settings of a repository type. */
void advise_cooldown(struct http_request *req, const char *type, const json_t *rule);
/* `repo` is NULL for an exemption in all proxies. */
void advise_exemption(struct http_request *req, const char *repo, const char *package);
/* Warns if `op` changes an object that comes from a file. Dialects need this, because no schema names the
 * objects of their routes (config_objects.c). */
void advise_dialect_change(struct http_request *req, const char *op, const json_t *args);
/* Warns if workloads use images of the repository `name`, which is about to be deleted. */
void advise_images_in_use(struct http_request *req, const char *name);

/* The consequences of a change, for its dry run. */
void advise_repository_deletion(struct http_request *req, const char *name);
void advise_storage_location(struct http_request *req, int64_t repo_id, const char *name,
                             const json_t *config);

/* Reads past the registry's cache, which does not know drafts. NULL: there is no such repository, or
 * the caller is not allowed to see it. */
const char *api_repository_type(struct http_request *req, const char *name);
/* Says how much a change of the repository's `keep_deleted` will purge. `repo` has its new keys. */
void advise_keep_deleted(struct http_request *req, const char *name, const json_t *repo);
/* Says what a change of a group's proxies means for the versions that it has served. */
void advise_group_members(struct http_request *req, const char *name, const json_t *config);
void advise_storage_deletion(struct http_request *req, int64_t repo_id, const char *name);

#endif
