/* SPDX-License-Identifier: Apache-2.0 */
/* The internal interface of the leader's work on security advisories: downloading feeds, and matching their
 * records. */
#ifndef JOBS_ADVISORIES_H
#define JOBS_ADVISORIES_H

#include "pantera/upstream.h"
#include "src/jobs/job.h"

/* --- follow.c --- */
bool advisory_sources_due(struct meta_reader *r, struct arena *a);

/* --- feed_fetch.c --- */
struct feed_fetch {
    /* in */
    const char *url;
    struct buf *text; /* gets as much of the answer's beginning as its limit allows; NULL: `fd` gets all */
    int fd;
    /* in and out: a header that makes the request conditional, or "" */
    char condition[256];
    /* out */
    bool is_unchanged;
};
/* Gets a URL under the rules for upstreams, and waits. */
MUST_USE enum err feed_fetch(struct job *j, struct upstream *upstream, struct feed_fetch *fetch,
                             struct why *why);

#endif
