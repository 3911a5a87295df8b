/* SPDX-License-Identifier: Apache-2.0 */
/* Finds an operation by its name, with its flags. */
#include "storage/meta/ops.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/batch.h"

static const struct op_row {
    const char *name;
    meta_op *run;
    unsigned flags;
} ops[] = {
#define GROWS(reason) 0
#define OP(suffix, name, flags) { name, op_##suffix, flags },
#include "storage/meta/ops.def"
#undef OP
#undef GROWS
};

static const struct op_row *op_row_find(const char *name)
{
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        if (strcmp(ops[i].name, name) == 0)
            return &ops[i];
    return NULL;
}

meta_op *op_find(const char *name)
{
    const struct op_row *row = op_row_find(name);

    return row ? row->run : NULL;
}

/* A commit that deletes a version also stores the shorter list of its package, as a hidden file. */
static bool commit_deletes(const json_t *args)
{
    const json_t *item;
    bool deletes = false;
    size_t i;

    json_array_foreach (json_object_get(args, "items"), i, item) {
        const char *kind = json_get_text(item, "do");
        bool stores = strcmp(kind, "put") == 0 || strcmp(kind, "link") == 0 || strcmp(kind, "restore") == 0;
        if (stores && !json_flag_at(item, "hidden"))
            return false;
        deletes = deletes || strcmp(kind, "delete") == 0 || commit_deletes(json_object_get(item, "commit"));
    }
    return deletes;
}

unsigned meta_op_flags(const char *op, const json_t *args)
{
    const struct op_row *row = op_row_find(op);
    unsigned flags = row ? row->flags : 0;

    if (json_flag_at(args, "background"))
        flags |= OP_BACKGROUND;
    if (commit_deletes(args))
        flags |= OP_FREES_SPACE;
    /* Claims without a node are notes, for example of a damaged file, which every node must see. */
    if (row && row->run == op_fetch_claim && json_integer_value(json_object_get(args, "node")) > 0)
        flags |= OP_AMONG_NODES;
    return flags;
}
