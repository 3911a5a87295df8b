/* SPDX-License-Identifier: Apache-2.0 */
/* Measures a source together with its parts. */
#include "pantera/base/budget.h"
#include "src/registry/index/source.h"

size_t source_size(const struct document_source *s)
{
    size_t size = s->size;

    for (unsigned i = 0; i < s->part_count; i++)
        size += source_size(&s->parts[i]);
    return size;
}

void source_add_to_budget(const struct document_source *s)
{
    budget_add_input(s->size);
    for (unsigned i = 0; i < s->part_count; i++)
        source_add_to_budget(&s->parts[i]);
}
