/* SPDX-License-Identifier: Apache-2.0 */
/* Suggests a format for the name of a client or a language, or for a misspelled name. */
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/format.h"
#include "src/cli/usage/usage.h"

static const char *format_similar(const char *typed)
{
    const struct format *format;

    for (size_t i = 0; (format = format_at(i)); i++)
        if (strlen(typed) > 2 && text_distance(typed, format->name) == 1)
            return format->name;
    return NULL;
}

void format_suggest(struct cli *cli, const char *type)
{
    struct arena *a = &cli->arena;
    const char *lower = text_lower(a, type), *kind = lower + strlen(lower);

    if (text_has_suffix(lower, "-proxy") || text_has_suffix(lower, "-group"))
        kind = strrchr(lower, '-');
    const char *typed = arena_strndup(a, lower, (size_t)(kind - lower));
    if (format_find(typed))
        return;
    const char *meant = format_of_client(a, typed);
    if (!meant)
        meant = format_similar(typed);
    if (meant)
        cli_say("Did you mean '%s%s'?", meant, kind);
}
