/* SPDX-License-Identifier: Apache-2.0 */
/* The health of this node's dependencies, which are its storages and the upstreams of its proxies. Each one
 * either works, or has been failing since some time for some reason.
 * What:      the state that readiness, the cluster's status and the metrics read.
 * Not here:  what counts as a failure. storage/blob/health.c and src/registry/proxy/remote_health.c decide
 *            that, from outcomes after retries.
 * Threads:   any. While nothing fails, dependency_worked costs one atomic load. */
#ifndef PANTERA_BASE_DEPENDENCY_H
#define PANTERA_BASE_DEPENDENCY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct scrape;

enum dependency_kind { DEPENDENCY_STORAGE, DEPENDENCY_UPSTREAM };

struct dependency {
    enum dependency_kind kind;
    const char *name;   /* of the storage, or of the proxy repository */
    const char *remote; /* of an upstream: its URL, which is shown without its path; otherwise "" */
};

/* Each reason needs a different action from the operator. */
enum failure_reason {
    FAILURE_UNAVAILABLE,
    FAILURE_TIMEOUT,
    FAILURE_CREDENTIALS,
    FAILURE_NO_SPACE,
    FAILURE_RATE_LIMIT,
    FAILURE_OTHER,
};

struct failure {
    /* The caller's number for the kind of request, because a successful read must not end a failure of
     * writes. If several activities fail, the lowest number describes the dependency. */
    unsigned activity;
    enum failure_reason reason;
    const char *message;  /* without secrets */
    uint64_t age_ms;      /* how long ago it began */
    uint64_t lifetime_ms; /* It is forgotten unless it is reported again within this time. */
    uint64_t config_hash; /* optional, for dependencies_review */
};

/* True if the failure is worth a line in the log: it is new, or the last line is a minute old. */
bool dependency_failed(struct dependency d, const struct failure *failure);
/* True if this has ended the last failure of the dependency. */
bool dependency_worked(struct dependency d, unsigned activity);
/* Forgets the failures of dependencies that have been changed or deleted since. `config_hash` returns the
 * present hash for a name. */
void dependencies_review(enum dependency_kind kind, uint64_t (*config_hash)(const char *name, void *arg),
                         void *arg);

/* A new array with {kind, name, remote?, reason, message, since} for each failing dependency, storages
 * first. It has at most `limit` items. */
json_t *dependencies_failing(size_t limit);
void dependencies_metrics(struct scrape *s);

#endif
