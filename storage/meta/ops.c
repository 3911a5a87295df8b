/* SPDX-License-Identifier: Apache-2.0 */
/* Finds an operation by its name, and the version of the cluster that it needs. */
#include "storage/meta/ops.h"

#include <string.h>

#include "pantera/base/release.h"

static const struct op_row {
    const char *name;
    meta_op *run;
    int since;
} ops[] = {
#define OP(suffix, name, since) { name, op_##suffix, since },
#include "storage/meta/ops.def"
#undef OP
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

void meta_op_needs(const char *op, const json_t *args, struct version_need *need)
{
    const struct op_row *row = op_row_find(op);

    if (row)
        version_need_note(need, row->since, "the operation '%s'", op);
}
