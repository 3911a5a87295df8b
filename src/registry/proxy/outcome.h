/* SPDX-License-Identifier: Apache-2.0 */
/* How a request for one upstream path ended. Remotes, the members of a group and the indexes that may name a
 * file all report in this type, so one function decides which of several reports the client hears about.
 * Threads: any; everything here is pure. */
#ifndef REGISTRY_OUTCOME_H
#define REGISTRY_OUTCOME_H

#include <stdint.h>

#include "pantera/base/err.h"

struct outcome {
    enum err err;
    struct why why;
    int denied_with;  /* 401 or 403, if the refusal may only mean that upstream lacks the path; or 0 */
    int64_t until_ms; /* when a retry may help; 0: not known */
};

/* In order of weight. */
enum outcome_kind {
    OUTCOME_FOUND,    /* upstream sent the bytes, or confirmed the copy */
    OUTCOME_ABSENT,   /* it does not have the path */
    OUTCOME_DENIED,   /* it refused in the way in which many registries answer for unknown names */
    OUTCOME_REJECTED, /* it refused for another reason, and a retry will not help */
    OUTCOME_FAILED,   /* a retry may help */
    OUTCOME_BLOCKED,  /* our own policy forbids it */
};

enum outcome_kind outcome_kind(const struct outcome *o);
struct outcome outcome_of(enum err e, const struct why *why); /* `why` may be NULL */
struct outcome outcome_not_found(const char *name);
/* Keeps the first outcome of the greatest weight in *worst, which starts as all zeros. */
void outcome_merge(struct outcome *worst, struct outcome next);
/* Turns a denial into NOT_FOUND, for a repository that takes it so (members_may_conceal). Clients such as go
 * and Gradle try several paths, and give up at a 403. The outcome keeps its weight. */
void outcome_accept_denial(struct outcome *o, const char *name, const char *member);

#endif
