/* SPDX-License-Identifier: Apache-2.0 */
/* Frees the shared parts of deleted versions, such as the layers of an image.
 * What:    the commit that deletes an image releases it, and a collection then deletes the released parts
 *          that nothing else needs (docs/adr/0032-deleting-an-image.md). If no collection follows, the daily
 *          retention job does that.
 * Not:     the decision, which src/jobs/retention makes. The program connects the two at its start.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_PARTS_H
#define PANTERA_REGISTRY_PARTS_H

#include "pantera/meta/fleet/need.h"
#include "pantera/registry/stage.h"
#include "pantera/worker/task.h"

/* Marks the manifest at `path` (RETENTION_MARKS). Call it before commit_delete. */
void commit_release(struct commit *c, const struct repo *repo, const char *path);
/* For deletions that a user has asked for: warns the request if workloads need the file or the folder. */
void registry_warn_if_needed(struct http_request *req, const struct repo *repo, const char *path, bool tree);
/* The same for an image's tag or digest. Versions of other formats are never needed. */
void registry_warn_if_version_needed(struct http_request *req, const struct repo *repo, const char *package,
                                     const char *version);
/* The warning itself, if there is a need: "SUBJECT is in use by ...". */
void registry_warn_of_need(struct http_request *req, const char *subject, struct image_need need);
/* Notes that one more unfinished push relies on this part, or one less. */
enum claim_change { CLAIM_END = -1, CLAIM_ADD = 1 };
void commit_claim(struct commit *c, const char *path, enum claim_change change);

/* True for a signature, an attestation or an SBOM. */
bool registry_is_attachment(struct worker *w, const struct repo *repo, const char *path);
/* True if the file is missing because a collection has deleted it within the last day. */
bool registry_was_collected(struct http_request *req, const struct repo *repo, const char *path);

struct parts_collected {
    int64_t seen, deleted, bytes; /* of files */
};
typedef void parts_collected_cb(enum err e, const struct why *why, const struct parts_collected *sum,
                                void *arg);
struct parts_order {
    struct repo_ref repo;
    const char *package;  /* NULL: all packages */
    const char *released; /* the path of the manifest that the request has deleted, or NULL */
    bool is_quota_full;   /* also deletes the layers of the last day's pushes that no manifest names */
    /* Also deletes the hidden parts that nothing names and that were written before this time. 0: only those
     * that have been unused for a day. */
    int64_t unnamed_before_ms;
    parts_collected_cb *done; /* runs once, later; or NULL */
    void *arg;
};
typedef void parts_collector_fn(struct worker *w, const struct parts_order *order);
void parts_collector_set(parts_collector_fn *collector); /* before the workers start */
void parts_collect(struct worker *w, const struct parts_order *order);
/* The same for one package and a waiting client. `done` runs once, possibly inside the call. It waits for the
 * collection, unless the package has so many files that the client would time out. */
void parts_collect_for_request(struct worker *w, const struct parts_order *order);

#endif
