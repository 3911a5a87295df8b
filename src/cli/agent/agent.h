/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of `pantera agent` share: the inventory, and the two ways to collect one. */
#ifndef SRC_CLI_AGENT_H
#define SRC_CLI_AGENT_H

#include "pantera/base/buf.h"
#include "pantera/kubernetes.h"

/* An image that a workload runs, or would start. */
struct image_use {
    const char *namespace, *kind, *name;
    const char *image;    /* as its owner wrote it */
    const char *image_id; /* as the runtime reports it; or NULL */
    bool is_running;
};

const char *image_id_digest(const char *image_id); /* "sha256:HEX", or NULL */

struct inventory {
    json_t *uses;        /* the beginning of an entry's JSON text → whether it runs */
    char origin[64];     /* identifies the cluster or the machine; "" if that is unknown */
    const char *warning; /* for the user; static, or NULL */
};

void inventory_init(struct inventory *inventory);
void inventory_release(struct inventory *inventory);
/* The pods of one workload become one entry. */
void inventory_add(struct inventory *inventory, const struct image_use *use);

struct inventory_report {
    struct buf body; /* of the request that stores it */
    char hash[65];   /* depends only on the entries, not on their order */
    size_t count;
};
/* Free `ret->body` afterwards, also after an error. */
enum err inventory_write(const struct inventory *inventory, struct inventory_report *ret, struct why *why);

/* Runs the loop of `api` until it has read everything. */
enum err workloads_collect(const struct kube_api *api, struct inventory *ret, struct why *why);
enum err container_list_collect(struct arena *a, const char *text, struct inventory *ret, struct why *why);

#endif
