/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the blocks that miss the images of their tags, or the binaries of their source package. */
#include "src/cli/status/status.h"

void blocks_evaluate(struct status_run *run)
{
    const json_t *page = status_get(run, "/blocks?narrow=true"), *block;
    const json_t *items = json_object_get(page, "items");
    size_t i;

    json_array_foreach (items, i, block) {
        long long id = json_integer_value(json_object_get(block, "id"));
        status_note(run, STATUS_WARNING,
                    "Block %lld (%s:%s %s) covers only that name, and not its images or binaries; run "
                    "`pantera block widen %lld`",
                    id, json_get_text(block, "format"), json_get_text(block, "package"),
                    json_get_text(block, "versions"), id);
    }
    long long more = json_integer_value(json_object_get(page, "total")) - (long long)json_array_size(items);
    if (more > 0)
        status_note(run, STATUS_WARNING, "%lld more blocks should be widened after those", more);
}
