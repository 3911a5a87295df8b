/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a format's row of upstreams.def. */
#include "pantera/format/upstream.h"

#include <string.h>

static const struct format_upstream rows[] = {
#define UPSTREAM(name, shell_command, ...)                                                                   \
    { .format = #name, .command = shell_command, .layout = { __VA_ARGS__ } },
#include "src/formats/common/upstreams.def"
#undef UPSTREAM
};

const struct format_upstream *format_upstream(const char *format)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].format, format) == 0)
            return &rows[i];
    return NULL;
}
