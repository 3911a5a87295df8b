/* SPDX-License-Identifier: Apache-2.0 */
/* Finds commands by their verbs, and by the aliases in commands.def. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "src/cli/usage/usage.h"

static const struct alias {
    const char *noun, *verb;
    const char *command; /* The command to run, such as "role put". If it is NULL, `advice` is shown. */
    const char *advice;
    bool is_listed;
} aliases[] = {
#define CLI(...)
#define ALIAS(noun, verb, command) { noun, verb, command, NULL, true },
#define HIDDEN_ALIAS(noun, verb, command) { noun, verb, command, NULL, false },
#define LACKS(noun, verb, advice) { noun, verb, NULL, advice, false },
#include "src/cli/commands.def"
};

#define ALIASES_END (aliases + sizeof aliases / sizeof *aliases)

const char *verb_in_full(const char *verb)
{
    if (strcmp(verb, "ls") == 0)
        return "list";
    return strcmp(verb, "rm") == 0 ? "delete" : verb;
}

static const struct alias *alias_find(const char *noun, const char *verb)
{
    for (const struct alias *alias = aliases; alias < ALIASES_END; alias++)
        if (strcmp(alias->noun, noun) == 0 && strcmp(alias->verb, verb) == 0)
            return alias;
    return NULL;
}

static bool alias_means(const struct alias *alias, const struct cli_command *command)
{
    size_t length = strlen(command->noun);

    if (!alias->command || strncmp(alias->command, command->noun, length) != 0)
        return false;
    const char *rest = alias->command + length;
    return command->verb ? *rest == ' ' && strcmp(rest + 1, command->verb) == 0 : *rest == '\0';
}

const struct cli_command *command_find(const char *noun, const char *verb)
{
    const struct alias *alias = verb ? alias_find(noun, verb_in_full(verb)) : NULL;
    unsigned count;
    const struct cli_command *commands = cli_commands(&count);

    for (const struct cli_command *command = commands; command < commands + count; command++) {
        if (alias && alias_means(alias, command))
            return command;
        if (strcmp(command->noun, noun) != 0 || !verb != !command->verb)
            continue;
        if (!verb || strcmp(command->verb, verb_in_full(verb)) == 0)
            return command;
    }
    return NULL;
}

const char *verb_advice(const char *noun, const char *verb)
{
    const struct alias *alias = alias_find(noun, verb_in_full(verb));

    return alias ? alias->advice : NULL;
}

const char *noun_alias(const char *noun, unsigned position)
{
    for (const struct alias *alias = aliases; alias < ALIASES_END; alias++)
        if (alias->is_listed && strcmp(alias->noun, noun) == 0 && position-- == 0)
            return alias->verb;
    return NULL;
}

const char *command_aliases(struct arena *a, const struct cli_command *command)
{
    struct strbuf names = strbuf_in(a);

    for (const struct alias *alias = aliases; alias < ALIASES_END; alias++)
        if (alias->is_listed && alias_means(alias, command))
            strbuf_printf(&names, "%s%s %s", names.length ? ", " : "", alias->noun, alias->verb);
    return names.text;
}
