/* SPDX-License-Identifier: Apache-2.0 */
/* The dangerous images that workloads use. The leader compares all inventories with the registry whenever
 * one of the two changes (api/fleet/threats.c), so it does not matter which came first. A threat raises one
 * event for each agent and reference, and lasts while any workload of that agent has the reference.
 * Op:      agent.threats {changes} → {done}: applies changes until the budget is spent. A change is one of
 *            {do: "raise", agent_id, image, type, severity, reason, digest, workloads: [text], count}
 *            {do: "end", agent_id, image, type}
 *            {do: "hosted", image_id}: sets `was_hosted`
 * Threads: the reader's; use a pool thread. */
#ifndef PANTERA_META_FLEET_THREAT_H
#define PANTERA_META_FLEET_THREAT_H

#include "pantera/meta/fleet/workload.h"

struct workload_threat {
    int64_t agent_id, since_ms;
    const char *reference, *type, *reason;
};
/* `agent_id` 0: of all agents. Strings are valid until `each` returns. */
void workload_threats_each(struct meta_reader *r, int64_t agent_id,
                           void (*each)(const struct workload_threat *threat, void *arg), void *arg);
int64_t workload_threats_count(struct meta_reader *r, int64_t agent_id); /* the same */
/* Changes with the inventories, the tags and the policy. 0: no agent has ever sent an inventory. */
uint64_t workload_threats_stamp(struct meta_reader *r);

/* --- the images in use --- */

struct used_image {
    int64_t id;
    const char *reference;
    const char *digest, *path, *tag, *pinned_digest; /* or "" */
    bool was_hosted;
};
void used_images_each(struct meta_reader *r, void (*each)(const struct used_image *image, void *arg),
                      void *arg);
/* Lists all workloads with this image, by agent. */
void used_image_workloads(struct meta_reader *r, int64_t image_id,
                          void (*each)(int64_t agent_id, const struct inventory_entry *entry, void *arg),
                          void *arg);

/* A repository that has the image, has had it, or would be asked for it. */
struct image_place {
    int64_t repo_id;
    const char *repo, *type, *name;
    const char *manifest; /* its path, or NULL */
    const char *index;    /* the path of an index that lists the manifest, or NULL */
    json_t *versions;     /* as keys: the tags and digests by which a block can name the image */
};
struct image_origin {
    struct image_place *places;
    unsigned count;
    bool is_hosted;      /* a hosted repository has what the workloads run and what they would pull */
    const char *deleted; /* what a hosted repository has lost, as a sentence; or NULL */
};
/* The search only remembers the repositories. The result belongs to `a`. */
struct image_origin used_image_locate(struct workload_search *s, struct arena *a,
                                      const struct used_image *image);

#endif
