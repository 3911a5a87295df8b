/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how large a hosted document may grow on this node (pantera/registry/capacity.h).
 *
 * A rewrite holds up to four copies of the text, such as the old text, its entries and the new text. They may
 * take half of the node's memory, and the list of releases a quarter. */
#include "pantera/registry/capacity.h"

#include <inttypes.h>

#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/resources.h"

enum { MEMORY_PER_TEXT_BYTE = 8, MEMORY_PER_LIST_BYTE = 4, WARNING_PERCENT = 80 };

size_t capacity_text_bytes(size_t limit_bytes)
{
    uint64_t bytes = resources_get().memory_bytes / MEMORY_PER_TEXT_BYTE;

    return bytes < limit_bytes ? (size_t)bytes : limit_bytes;
}

static uint64_t memory_needed(struct document_size size)
{
    uint64_t for_text = (uint64_t)size.text_bytes * MEMORY_PER_TEXT_BYTE;
    uint64_t for_list = (uint64_t)size.list_bytes * MEMORY_PER_LIST_BYTE;

    return for_text > for_list ? for_text : for_list;
}

static bool is_near(uint64_t bytes, uint64_t most_bytes)
{
    return bytes > most_bytes / 100 * WARNING_PERCENT;
}

enum err capacity_check(const char *repo, const char *path, struct document_size size, struct why *why)
{
    uint64_t memory = resources_get().memory_bytes, needed = memory_needed(size);
    uint64_t memory_mib = memory / MIB(1), needed_mib = (needed + MIB(1) - 1) / MIB(1);

    if (needed > memory)
        return fail(why, ERR_TOO_BIG,
                    "the index is too large for a node with %" PRIu64 " MiB of memory. "
                    "Delete old versions, or give the nodes more memory (meta.memory)",
                    memory_mib);
    if (is_near(size.text_bytes, size.limit_bytes))
        log_warn(
            "registry",
            "the index '%s' in '%s' has %zu of at most %zu bytes. Delete old versions before uploads fail",
            path, repo, size.text_bytes, size.limit_bytes);
    else if (is_near(needed, memory))
        log_warn("registry",
                 "the index '%s' in '%s' needs a node with %" PRIu64
                 " MiB of memory, and this one has %" PRIu64
                 " MiB. Delete old versions or raise meta.memory before uploads fail",
                 path, repo, needed_mib, memory_mib);
    return OK;
}
