/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the options that a row of commands.def names with their descriptions in options.def. */
#include <string.h>

#include "src/cli/usage/usage.h"

static const struct option_row option_rows[] = {
#define OPTION(...) { __VA_ARGS__ },
#include "src/cli/usage/options.def"
#undef OPTION
};

bool option_next(const char **list, const char *noun, struct option_row *ret)
{
    const char *name = *list + strspn(*list, " ");
    size_t length = strcspn(name, "= ");

    if (!length)
        return false;
    *list = name + strcspn(name, " ");
    *ret = (struct option_row){ .value = name[length] == '=' ? "VALUE" : NULL, .help = "" };
    check(length < sizeof ret->name);
    memcpy(ret->name, name, length);
    for (size_t i = 0; i < sizeof option_rows / sizeof *option_rows; i++) {
        const struct option_row *row = &option_rows[i];
        if (strcmp(row->name, ret->name) == 0 && (!row->scope || strcmp(row->scope, noun) == 0)) {
            *ret = *row;
            break;
        }
    }
    return true;
}

static bool option_is_listed(const char *list, const char *noun, const char *name, struct option_row *ret)
{
    while (option_next(&list, noun, ret))
        if (strcmp(ret->name, name) == 0)
            return true;
    return false;
}

bool option_find(const struct cli_command *command, const char *name, struct option_row *ret)
{
    return option_is_listed(OPTIONS_COMMON, "", name, ret) ||
           (command && option_is_listed(command->options, command->noun, name, ret));
}
