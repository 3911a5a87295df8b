/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a moving name, such as a tag, resolve to its newest allowed target.
 * What:      before a proxy with a cooldown replaces a document, it notes where the names of the old copy
 *            point (document_kind.targets). If the policy rejects a name's current target, the format tries
 *            the former ones, and takes the first that is allowed and can still be downloaded.
 * Rollbacks: when a name returns to a former target, the targets in between are never offered again.
 * Threads:   former_targets is pure; the other functions run on the worker's loop. */
#ifndef PANTERA_TARGETS_H
#define PANTERA_TARGETS_H

#include "pantera/registry/document.h"

#define ONLY_NAME "" /* for a document that has just one moving name */
/* Once clients have a part of a new target, such as one platform, the proxy keeps an earlier target ready for
 * the other parts this long. After that, it assumes that nobody needs them any more. */
#define CATCH_UP_MS (7LL * 24 * 3600 * 1000)

struct target {
    const char *name, *version;
    int64_t date_ms;   /* for the format's own use; or 0 */
    const char *entry; /* what else the format needs to offer this target again; or NULL */
    int64_t seen_ms;   /* of a former target: the last check at which upstream still showed it; or 0 */
};
struct targets {
    struct target *list;
    unsigned count;
};

/* The targets that `name` had before `current`, the newest first. `history` may be NULL. */
struct targets former_targets(struct arena *a, const char *history, const char *name, const char *current);

/* Returns the earlier targets of the document's moving names, for former_targets. The result is NULL if the
 * member has no cooldown, or has recorded no targets. */
const char *registry_target_history(struct worker *w, struct arena *a, const struct repo *member,
                                    const struct document *d);

/* True if the proxy is offline, or if its upstream failed when it was last asked about `path`. */
bool registry_is_cut_off(const struct repo *proxy, const char *path);

/* The functions below are for targets that are immutable documents with `content`. Those with a `done` call
 * it once, possibly inside the call, but not if the request ends first. */

/* Records that a client got the target at `path`, in each proxy of `repo` that has a copy. Nothing waits for
 * the write. If it fails, the next download repeats it. */
void registry_target_served(struct http_request *req, const struct repo *repo, const char *path);
/* When a client first got the target from any proxy of `repo`, or 0. */
int64_t registry_target_served_ms(struct http_request *req, const struct repo *repo, const char *path);

/* True if somebody has unblocked this very version, or its alias. A standing exemption does not count. */
bool registry_target_is_unblocked(struct worker *w, const struct repo *proxy, const struct policy_named *n);

/* Asks whether upstream still has the target. */
typedef void target_probe_cb(bool is_upstream, void *arg);
void registry_target_probe(struct http_request *req, const struct repo *proxy, const struct document *d,
                           target_probe_cb *done, void *arg);

/* Finds out which content of the proxy's target `repo` can serve without an upstream: one of its members has
 * it, and it is not blocked. `files` has a boolean for each document.file, such as a platform, and lives as
 * long as the request. It is NULL if the content is not enough for any client. */
typedef void target_survey_cb(json_t *files, void *arg);
void registry_target_survey(struct http_request *req, const struct repo *repo, const struct repo *proxy,
                            const struct document *d, target_survey_cb *done, void *arg);

#endif
