/* SPDX-License-Identifier: Apache-2.0 */
/* Asks a group's private proxies whether they have a name, before any other upstream hears of it.
 * Threads: the worker's loop. */
#ifndef REGISTRY_NAME_SEARCH_H
#define REGISTRY_NAME_SEARCH_H

#include "src/registry/members.h"

struct name_question {
    struct repo_ref group;
    const char *package;
    const struct document *list; /* of the package's versions */
    const char *path;            /* A proxy that has stored this file has the name. Or NULL. */
    uint64_t caller;             /* as in upstream_request */
};

/* Notes the answers that the node has in memory. True: an upstream must be asked. */
bool name_search_is_needed(struct registry *r, struct members *members, const struct name_question *q);

/* `done` runs once, maybe inside the call, and borrows the members with their new standings. */
typedef void name_search_cb(const struct members *members, void *arg);
void name_search(struct worker *w, const struct members *members, const struct name_question *q,
                 name_search_cb *done, void *arg);

#endif
