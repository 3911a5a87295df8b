/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera help [NOUN [VERB]]` and --help. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/usage/usage.h"

extern const char cli_help[]; /* help.txt */

static const char *words_join(struct cli *cli, const char *first, const char *second)
{
    return second && *second ? arena_printf(&cli->arena, "%s %s", first, second) : first;
}

const char *command_name(struct cli *cli, const struct cli_command *command)
{
    return words_join(cli, command->noun, command->verb);
}

/* "pantera NOUN VERB REST" */
static const char *command_line(struct cli *cli, const struct cli_command *command, const char *rest)
{
    return words_join(cli, "pantera", words_join(cli, command_name(cli, command), rest));
}

const char *noun_verbs(struct cli *cli, const char *noun)
{
    struct strbuf verbs = strbuf_in(&cli->arena);
    unsigned count;
    const struct cli_command *commands = cli_commands(&count);

    for (unsigned i = 0; i < count; i++)
        if (commands[i].verb && strcmp(commands[i].noun, noun) == 0)
            strbuf_printf(&verbs, "%s%s", verbs.length ? ", " : "", commands[i].verb);
    for (unsigned i = 0; noun_alias(noun, i); i++)
        strbuf_printf(&verbs, "%s%s", verbs.length ? ", " : "", noun_alias(noun, i));
    return verbs.text;
}

/* --- for people --- */

/* help.txt has a section "[noun]" for each noun, and "[]" for the whole program. */
static void section_print(struct cli *cli, const char *noun)
{
    const char *title = arena_printf(&cli->arena, "\n[%s]\n", noun), *text = strstr(cli_help, title);

    check(text != NULL);
    text += strlen(title);
    const char *end = strstr(text, "\n[");
    printf("\n%.*s", (int)(end ? (size_t)(end - text) : strlen(text)), text);
}

static void options_print(struct cli *cli, const char *title, const char *list, const char *noun)
{
    struct option_row option;

    if (*list)
        printf("\n%s:\n", title);
    while (option_next(&list, noun, &option))
        printf("  --%-21s %s%s\n", words_join(cli, option.name, option.value), option.help,
               option.rules & OPTION_LIST ? " (repeatable)" : "");
}

void help_overview(FILE *out)
{
    (void)fputs("usage: pantera COMMAND [ARGUMENT]... [OPTION]...\n", out);
    nouns_print(out);
    (void)fputs("\nRun `pantera help repo` for help on a group of commands, or `pantera help repo create` "
                "for a single command.\n",
                out);
}

static void command_explain(struct cli *cli, const struct cli_command *command)
{
    printf("usage: %s\n\n%s.\n", command_line(cli, command, command->words), command->summary);
    if (*command_aliases(&cli->arena, command))
        printf("Also available as: %s.\n", command_aliases(&cli->arena, command));
    options_print(cli, "options", command->options, command->noun);
    printf("\nexample:\n  %s\n\nRun `pantera help %s` for details, or `pantera help` for the options that "
           "all commands accept.\n",
           command_line(cli, command, command->example), command->noun);
}

static void noun_explain(struct cli *cli, const char *noun)
{
    unsigned count;
    const struct cli_command *commands = cli_commands(&count), *without_verb = NULL;

    puts("usage:");
    for (const struct cli_command *command = commands; command < commands + count; command++) {
        if (strcmp(command->noun, noun) != 0)
            continue;
        printf("  %-56s %s\n", command_line(cli, command, command->words), command->summary);
        if (!command->verb)
            without_verb = command;
    }
    for (unsigned i = 0; noun_alias(noun, i); i++)
        printf("  %-56s The same as `pantera %s`\n",
               arena_printf(&cli->arena, "pantera %s %s", noun, noun_alias(noun, i)),
               command_name(cli, command_find(noun, noun_alias(noun, i))));
    section_print(cli, noun);
    if (without_verb)
        options_print(cli, "options", without_verb->options, noun);
    else
        printf("\n`pantera help %s COMMAND` shows the options of a command.\n", noun);
}

/* --- for programs --- */

static json_t *options_json(const char *list, const char *noun)
{
    json_t *options = json_array();
    struct option_row option;

    while (option_next(&list, noun, &option))
        json_array_append_new(options, json_pack("{s:s, s:s?, s:b, s:s}", "name", option.name, "value",
                                                 option.value, "repeatable",
                                                 (option.rules & OPTION_LIST) != 0, "help", option.help));
    return options;
}

/* `noun` and `only` limit the list, unless they are NULL. */
static void commands_print_json(struct cli *cli, const char *noun, const struct cli_command *only)
{
    json_t *rows = json_array();
    unsigned count = 1;
    const struct cli_command *commands = only ? only : cli_commands(&count);

    for (const struct cli_command *command = commands; command < commands + count; command++)
        if (only || !noun || strcmp(command->noun, noun) == 0)
            json_array_append_new(rows,
                                  json_pack("{s:s, s:s, s:s, s:o, s:s}", "name", command_name(cli, command),
                                            "arguments", command->words, "summary", command->summary,
                                            "options", options_json(command->options, command->noun),
                                            "example", command_line(cli, command, command->example)));
    cli_print_json(json_in(
        &cli->arena, json_pack("{s:o, s:o}", "commands", rows, "options", options_json(OPTIONS_COMMON, ""))));
}

int help_show(struct cli *cli, struct arguments *topic)
{
    const char *noun = topic->count ? topic->words[0] : NULL;
    const struct cli_command *command = NULL;

    if (noun && (topic->count > 1 || !*noun_verbs(cli, noun))) {
        command = arguments_take_command(cli, topic);
        if (!command)
            return CLI_USAGE;
    }
    if (cli->json) {
        commands_print_json(cli, noun, command);
    } else if (command && command->verb) {
        command_explain(cli, command);
    } else if (noun) {
        noun_explain(cli, command ? command->noun : noun);
    } else {
        help_overview(stdout);
        options_print(cli, "Options for all commands", OPTIONS_COMMON, "");
        section_print(cli, "");
    }
    return CLI_OK;
}
