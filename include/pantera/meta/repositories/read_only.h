/* SPDX-License-Identifier: Apache-2.0 */
/* Repositories that an operator has made read-only.
 * What:  the leader refuses every operation that changes artifacts for a request, in all formats
 *        (meta_batch_run asks read_only_refuses). Proxies still store copies, and the server still
 *        writes indexes for uploads that were accepted before.
 * Ops:   read_only.put {name (absent: all repositories), reason, by}
 *        read_only.delete {name (absent: all repositories)}: only ends the mode that was set in the
 *        same way. */
#ifndef PANTERA_META_READ_ONLY_H
#define PANTERA_META_READ_ONLY_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct read_only_row {
    const char *repo; /* NULL: all repositories */
    const char *reason, *by;
    int64_t since_ms;
};
void read_only_list(struct meta_reader *r, struct arena *a, struct read_only_row **ret, unsigned *ret_count);
/* FORBIDDEN: the repository is read-only. Call it before a body is received; the operation decides
 * again. */
enum err read_only_check(struct meta_reader *r, int64_t repo_id, struct why *why);

#endif
