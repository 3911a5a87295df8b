/* SPDX-License-Identifier: Apache-2.0 */
/* Follows an upstream's quarantine of a package, in formats with `has_quarantines`.
 * Not here: the format reads the quarantine in the package's index (validate.c), and artifact.cache makes it
 *           a block of that proxy (pantera/meta/policy/block.h).
 * Threads:  a worker's loop. */
#ifndef REGISTRY_QUARANTINE_H
#define REGISTRY_QUARANTINE_H

#include "src/registry/members.h"

struct flight;
struct upstream_row;

/* For a download: refreshes the members' expired indexes in the background, because a build with a lock file
 * never requests them. */
void quarantine_watch(struct http_request *req, const struct repo *repo, const struct members *members,
                      const struct file_want *want);
/* If a proxy among the members has the package in quarantine, this removes the proxies that don't, because
 * they would supply the same files. `package` may be NULL. */
void quarantine_drop_mirrors(struct registry *r, const struct repo *repo, const char *package,
                             struct members *members);

/* Only the remote that has reported a quarantine can lift it, so the flight asks no other for the index. */
bool quarantine_skips_remote(struct flight *f, const struct repo *proxy);
/* True if the cached index may report a quarantine that nobody has read, so a 304 is not enough. */
bool quarantine_may_be_unread(struct flight *f, const struct upstream_row *index);
/* Adds what the fetched index says about a quarantine to the arguments of artifact.cache. */
void quarantine_attach(const struct flight *f, json_t *args);

#endif
