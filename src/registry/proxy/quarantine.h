/* SPDX-License-Identifier: Apache-2.0 */
/* Follows an upstream's quarantine of a package, in formats with `has_quarantines`.
 * Not here: the format reads the quarantine in the package's index (validate.c), and artifact.cache makes it
 *           a block of that proxy (pantera/meta/policy/block.h).
 *           serve_quarantine.c has the steps of a download.
 * Threads:  a worker's loop. */
#ifndef REGISTRY_QUARANTINE_H
#define REGISTRY_QUARANTINE_H

#include "src/registry/members.h"

struct flight;
struct upstream_row;

bool repo_has_quarantines(const struct repo *repo);

/* True if `m` is a *mirror*: another proxy among the members has the package in quarantine, and this one
 * would supply the same files. `package` may be NULL. */
bool quarantine_excludes(struct registry *r, const struct repo *repo, const char *package,
                         const struct members *members, const struct group_member *m);
void quarantine_drop_mirrors(struct registry *r, const struct repo *repo, const char *package,
                             struct members *members);

/* Only the remote that has reported a quarantine can lift it, so the flight asks no other for the index. */
bool quarantine_skips_remote(struct flight *f, const struct repo *proxy);
/* True if the cached index may report a quarantine that nobody has read, so a 304 is not enough. */
bool quarantine_may_be_unread(struct flight *f, const struct upstream_row *index);
/* Adds what the fetched index says about a quarantine to the arguments of artifact.cache. */
void quarantine_attach(const struct flight *f, json_t *args);

#endif
