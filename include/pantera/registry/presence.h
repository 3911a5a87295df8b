/* SPDX-License-Identifier: Apache-2.0 */
/* Says whether a proxy can give up a cached file. With cache.keep_vanished, upstream must confirm that it
 * still has the file. Eviction and retention both ask here, and delete only on PRESENCE_THERE.
 * Threads: a worker's loop. */
#ifndef PANTERA_REGISTRY_PRESENCE_H
#define PANTERA_REGISTRY_PRESENCE_H

#include "pantera/meta/artifacts/eviction.h"
#include "pantera/registry.h"
#include "pantera/upstream.h"
#include "pantera/worker/task.h"

enum { PRESENCE_CHECKS_AT_ONCE = 6 };
enum presence { PRESENCE_UNKNOWN, PRESENCE_THERE, PRESENCE_VANISHED };

struct presence_check {
    enum presence answer; /* out */
    bool is_concealed;    /* out: it has vanished according to a 401 or 403, which can have other causes */
    bool is_same;         /* out: the response shows that the upstream's file is our copy */
    /* private */
    struct worker *worker;
    struct repo_ref repo;
    const struct cache_copy *copy;
    struct upstream_request request;
    bool running, canceled, is_strict;
    void (*done)(struct presence_check *c);
};
/* Borrows `copy` until `done` runs, once and later. False: upstream need not or cannot be asked, so
 * `answer` is already set, and `done` does not run. */
bool presence_ask(struct presence_check *c, struct worker *w, const struct repo *repo,
                  const struct cache_copy *copy, void (*done)(struct presence_check *c));
/* The same for any proxy. It asks only the remote that gave the copy, and confirms a 404 with GET. */
bool presence_confirm(struct presence_check *c, struct worker *w, const struct repo *repo,
                      const struct cache_copy *copy, void (*done)(struct presence_check *c));
void presence_cancel(struct presence_check *c); /* if the check is running, `done` still runs */

#endif
