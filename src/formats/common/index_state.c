/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from a format's model which state only its indexes have (pantera/format/index_state.h). */
#include "pantera/format/index_state.h"

#include "pantera/format.h"
#include "pantera/packages/model.h"

struct index_state format_index_state(const char *name)
{
    const struct format *format = format_find(name);
    const struct package_model *model = format ? format->rules.model : NULL;

    if (!model)
        return (struct index_state){ .has_yanks = false };
    return (struct index_state){ .has_yanks = model->can_yank, .text = model->loses };
}
