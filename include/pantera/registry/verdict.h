/* SPDX-License-Identifier: Apache-2.0 */
/* What a download would get, for pages and explanations.
 * Threads:   the worker's loop. Check the lease afterwards.
 * Ownership: reasons belong to the arena. `member` is a hosted repository or a proxy. */
#ifndef PANTERA_REGISTRY_VERDICT_H
#define PANTERA_REGISTRY_VERDICT_H

#include "pantera/meta/artifacts/package.h"
#include "pantera/registry.h"

/* Applies the blocks of the file's version, path, digest and upstream. Its age is its version's matter. */
struct cooldown_verdict registry_file_verdict(struct registry *r, struct arena *a, const struct repo *member,
                                              const char *package, const struct package_file_row *file);

struct asked_version {
    const char *package, *version;        /* version "": the files that have none */
    int64_t released_ms;                  /* 0: unknown */
    const struct package_file_row *files; /* stored files of the package; other versions are skipped */
    unsigned file_count;
};
struct version_verdict {
    struct cooldown_verdict verdict; /* a version with a file that clients can still install is allowed */
    unsigned blocked_files;
};
struct version_verdict registry_version_verdict(struct registry *r, struct arena *a,
                                                const struct repo *member, const struct asked_version *asked);

#endif
