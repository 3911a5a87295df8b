/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the cause of an error (`enum cause`) to and from the name that other nodes and clients get. Older
 * nodes send no name, so their causes are recognised by words in the message. */
#include <string.h>

#include "pantera/base/err.h"

static const struct {
    const char *name, *old_words;
} causes[CAUSE_END] = {
    [CAUSE_NONE] = { "", NULL },
#define CAUSE(name, words) { #name, words },
#include "pantera/base/cause.def"
#undef CAUSE
};

const char *cause_name(enum cause cause)
{
    check(cause < CAUSE_END);
    return causes[cause].name;
}

enum cause cause_received(const char *name, const char *message)
{
    for (enum cause cause = CAUSE_NONE; cause < CAUSE_END; cause++) {
        if (name && strcmp(name, causes[cause].name) == 0)
            return cause;
        if (!name && causes[cause].old_words && strstr(message, causes[cause].old_words))
            return cause;
    }
    return CAUSE_NONE;
}
