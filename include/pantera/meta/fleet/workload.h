/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the workloads that use images: add each image to a search, then list the workloads once.
 * Digests:   match in every repository and under every name, as an index, a platform or a configuration.
 * Tags:      match without their host. The path must be the image's name, or end in REPOSITORY/NAME for the
 *            image's repository or one of its groups.
 * Rights:    nothing here filters.
 * Ownership: a search belongs to the arena.
 * Threads:   the reader's; list on a pool thread. */
#ifndef PANTERA_META_FLEET_WORKLOAD_H
#define PANTERA_META_FLEET_WORKLOAD_H

#include <jansson.h>

#include "pantera/meta/fleet/inventory.h"
#include "pantera/meta/policy/block.h"

struct workload_search;
struct workload_search *workload_search_new(struct meta_reader *r, struct arena *a);
/* The workloads that later calls find get this label, unless they have one. Takes it. */
void workload_search_label(struct workload_search *s, json_t *label);
/* Adds a tag or a manifest. */
void workload_search_file(struct workload_search *s, int64_t repo_id, const char *path);
/* The same, but a tag also stands for the other tags of its manifest. */
void workload_search_image(struct workload_search *s, int64_t repo_id, const char *path);
/* Adds the images that have this digest, or a part that has it, even if no repository has them. */
void workload_search_digest(struct workload_search *s, const char *digest);
/* Adds the references to versions of an image, even if no repository has them. False: there are none. */
bool workload_search_package(struct workload_search *s, const struct block_subject *wanted);
/* These two add all references to the repository's images with this name, or in this folder. */
void workload_search_name(struct workload_search *s, int64_t repo_id, const char *name);
void workload_search_folder(struct workload_search *s, int64_t repo_id, const char *folder);

struct workload {
    const char *agent_uuid, *hostname;
    /* `is_running` is also false for a workload that runs another build, and would pull this one next. */
    struct inventory_entry entry;
    const json_t *label; /* or NULL */
};
struct workload_page {
    int64_t offset, limit;
    void (*each)(const struct workload *workload, void *arg); /* strings are valid until it returns */
    void *arg;
};
struct workload_totals {
    int64_t workloads, running, agents;
};
/* The running workloads come first. */
struct workload_totals workload_search_list(struct workload_search *s, const struct workload_page *page);
/* The workloads of one agent that have `text` in their namespace, name or image. Returns their number. */
int64_t workloads_of_agent(struct meta_reader *r, int64_t agent_id, const char *text,
                           const struct workload_page *page);
/* The name of an agent that reports a running image only by its tag, or NULL. */
const char *agent_without_digests(struct meta_reader *r, struct arena *a);

/* "Deployment shop/web" */
const char *workload_title(struct arena *a, const struct inventory_entry *entry);

#endif
