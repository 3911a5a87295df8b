/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of this folder share. */
#ifndef STORAGE_META_FLEET_INTERNAL_H
#define STORAGE_META_FLEET_INTERNAL_H

#include "pantera/meta/fleet/agent.h"
#include "pantera/meta/fleet/event.h"
#include "pantera/meta/fleet/workload.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define EVENT_KEPT_MS (90ll * 24 * 3600 * 1000)

/* For the rows of workload_image, which also has the images of former uses. */
#define IS_IN_USE "EXISTS (SELECT 1 FROM workload WHERE image_id = workload_image.id)"

/* --- agent.c --- */

/* For agent_from_row. Deleted agents are left out. */
#define SELECT_AGENTS                                                                                        \
    "SELECT id, uuid, hostname, os, version, account, ip, org_id, tags, load, error, reports_inventory, "    \
    "inventory_hash, revision, workload_count, registered_ms, heartbeat_ms, inventory_ms, confirmed_ms, "    \
    "stale_ms, offline_ms, outdated_ms FROM agent WHERE uuid NOT NULL "
struct agent agent_from_row(struct sql *q, struct arena *a);
/* The agent that the arguments `uuid` and `account` name. NOT_FOUND. */
enum err agent_of_report(struct txn *t, const json_t *args, struct agent *ret, struct why *why);
/* Notes a sign of life, with the deadlines from the arguments. */
void agent_touch(struct txn *t, const struct agent *agent, const json_t *args);
void agent_confirm_inventory(struct txn *t, const struct agent *agent, const json_t *args);
/* Adds a row about the agent to the audit log. Takes `facts`, which may be NULL. */
void agent_audit(struct txn *t, const char *action, const struct agent *agent, json_t *facts);

/* --- event.c --- */

/* Stores an event as agent.events takes it, and returns its id. */
int64_t agent_event_add(struct txn *t, const struct agent *agent, const json_t *event, bool is_from_server);

/* --- former_use.c --- */

/* A workload no longer has this image. If it was the agent's last one, the image is kept for `kept_ms`. */
void former_use_note(struct txn *t, int64_t agent_id, int64_t image_id, const char *workload,
                     int64_t kept_ms);
bool former_uses_have_expired(struct meta_reader *r);
/* These two delete uses, and return true if the budget has ended the work. */
bool former_uses_expire(struct txn *t);
bool former_uses_drop(struct txn *t, int64_t agent_id);

/* --- inventory.c --- */

/* Deletes workloads of the agent. True: the budget has ended the work. */
bool inventory_drop(struct txn *t, int64_t agent_id);
/* Deletes the row of workload_image, unless a workload or a former use still refers to it. */
void workload_image_release(struct txn *t, int64_t image_id);

/* --- reference.c --- */

struct reference_parts { /* "" stands for a missing part */
    const char *path;    /* without the host */
    const char *tag;     /* "latest" if the reference has neither a tag nor a digest */
    const char *digest;
};
/* Reads any text as far as it can. */
struct reference_parts reference_parse(struct arena *a, const char *reference);
/* The names under which a repository can have the image with this path, as keys. `prefixes` has the names of
 * the repository and its groups as keys. The value is true if the path names one of those. */
json_t *reference_names(struct arena *a, const char *path, const json_t *prefixes);

/* --- search.c --- */

struct workload_search {
    struct meta_reader *reader;
    struct txn *txn; /* set inside an operation, where `reader` is its txn_reader */
    struct arena *arena;
    bool is_idle;     /* there are no workloads, and no former uses */
    json_t *prefixes; /* {repository id: prefixes for reference_names}, as far as they were needed */
    json_t *repos;    /* locate.c */
    json_t *label;
    json_t *matches; /* {id of workload_image: [the workloads can be running this very image, label]} */
};
void workload_search_init(struct workload_search *s);
/* Adds a proxy's tag or manifest and, for an attachment such as a signature, the image that it belongs to. */
void search_with_subjects(struct workload_search *s, int64_t repo_id, const char *path);
/* For a signature's tag, adds the signed image, unless that is stored under the same name. */
void search_distant_subject(struct workload_search *s, int64_t repo_id, const char *path);
const json_t *search_prefixes(struct workload_search *s, int64_t repo_id);
/* Adds the manifests of a proxy that list the blob. */
void search_blob(struct workload_search *s, int64_t repo_id, const char *name, const char *digest);

/* workload.c: lists up to page->limit workloads of the matches, in any order. */
void search_sample(struct workload_search *s, const struct workload_page *page);

struct former_use {
    const char *workload, *hostname; /* NULL: there is no such use */
    int64_t kept_until_ms;
};
/* workload.c: the former use that keeps the matches for the longest time. */
struct former_use search_former_use(struct workload_search *s);

/* What identifies a manifest. All three are objects with these texts as keys. */
struct image_identity {
    json_t *digests; /* its own, those of its indexes and platforms, and those of their configurations */
    json_t *tags;    /* its own, and those of its indexes */
    json_t *indexes; /* the paths of those */
};
struct image_identity image_identify(struct workload_search *s, struct arena *a, int64_t repo_id,
                                     const char *manifest);
/* The path of the manifest that a tag points to, or NULL. */
const char *search_manifest_of_tag(struct workload_search *s, struct arena *a, int64_t repo_id,
                                   const char *tag_path);

#endif
