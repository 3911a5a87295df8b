/* SPDX-License-Identifier: Apache-2.0 */
/* What a group remembers about the files and tags that it has served (ADR 0038).
 * Rule:    once a group has served a file from a proxy, that proxy comes before the group's other proxies,
 *          and owns the file (version_owner.h). A record counts only while the group may ask that proxy.
 * Threads: a worker's loop. */
#ifndef PANTERA_REGISTRY_RECORDED_OWNER_H
#define PANTERA_REGISTRY_RECORDED_OWNER_H

#include "pantera/registry.h"

struct served_file {
    const char *path;
    const char *package, *version; /* either can be NULL */
};

/* Notes that `repo` has answered the request with a file from `member`. Does nothing unless `repo` is a group
 * with several proxies. Nobody waits for the write; if it fails, a later download repeats it. */
void owner_record(struct http_request *req, const struct repo_ref *repo, const struct repo *member,
                  const struct served_file *file);

/* The first proxy from which `repo` has served a file of the version, or NULL. */
const struct repo *owner_of_version(struct registry *r, struct arena *a, const struct repo *repo,
                                    const char *package, const char *version);

#endif
