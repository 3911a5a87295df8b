/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses the pull of an image because of its findings, or because it has no scan (the keys `pulls.*`).
 * Not here: the rules themselves, which pages apply too (pantera/meta/contents/refusal.h).
 * Threads:  the request's loop. */
#ifndef PANTERA_REGISTRY_PULL_GATE_H
#define PANTERA_REGISTRY_PULL_GATE_H

#include "pantera/registry.h"

/* True if the repository, or one below it, has such a rule. It reads nothing. */
bool registry_gates_pulls(const struct repo *repo);

struct pull_request {
    const struct repo *repo;   /* that the client has asked */
    const struct repo *member; /* that has the manifest; outside of groups, the same */
    const char *path;          /* of the manifest */
    bool is_disguised;         /* see struct pulled_image */
    /* One of these two runs, perhaps at once, unless the client goes away. */
    void (*allowed)(void *arg);
    void (*refused)(struct http_request *req, enum err e, const struct why *why);
    void *arg;
};
/* A scanner is always allowed (download_is_for_scan). */
void registry_pull_check(struct http_request *req, const struct pull_request *pull);

#endif
