/* SPDX-License-Identifier: Apache-2.0 */
/* Says how a digest is blocked. The list of releases and their containment both ask here. */
#include <string.h>

#include "api/affected/spread.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/cooldown.h"

/* The block of a feed or an indicator ends when its source changes, so it does not count. */
static void on_block(const struct block *b, void *arg)
{
    struct digest_block *found = arg;

    if ((b->by && strchr(b->by, ':')) || b->until_ms <= clock_wall_ms())
        return;
    found->id = b->id;
    found->is_complete = b->until_ms >= COOLDOWN_FOREVER_MS && strlen(b->exempt) <= 1;
}

struct digest_block digest_block_get(struct meta_reader *r, struct arena *a, const char *digest)
{
    struct digest_block found = { 0 };
    struct block_row *row;
    unsigned count = 0;
    int64_t total;

    blocks_of(r, BLOCK_DIGEST, digest + strlen(DIGEST_PREFIX), on_block, &found);
    if (found.id)
        block_list(r, a, found.id, NULL, false, 0, 1, &row, &count, &total);
    if (count > 0) {
        json_decref(row->exempt);
        found.reason = row->block.reason;
        found.campaigns = row->campaigns;
    }
    return found;
}
