/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the fields of a JSON index that are passed on (fields.h), without building its tree. */
#include "src/formats/common/fields.h"

#include "pantera/base/budget.h"
#include "pantera/parse/span.h"

void json_fields_read(struct unknown_fields *u, const struct document_source *s, const char *const *known)
{
    struct span_walk w;

    if (!span_read_object(s->data, s->size, &w))
        return;
    for (struct span key, value; span_next(&w, &key, &value) && !budget_spent();)
        unknown_fields_add(u, known, arena_strndup(u->q->arena, key.at, key.size), value.at, value.size);
}
