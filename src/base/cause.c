/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the cause of an error (`enum cause`) to and from the name that other nodes and clients get. */
#include <string.h>

#include "pantera/base/err.h"

static const char *const names[CAUSE_END] = {
    [CAUSE_NONE] = "",
#define CAUSE(name) #name,
#include "pantera/base/cause.def"
#undef CAUSE
};

const char *cause_name(enum cause cause)
{
    check(cause < CAUSE_END);
    return names[cause];
}

enum cause cause_by_name(const char *name)
{
    for (enum cause cause = CAUSE_NONE; name && cause < CAUSE_END; cause++)
        if (strcmp(name, names[cause]) == 0)
            return cause;
    return CAUSE_NONE;
}
