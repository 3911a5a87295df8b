/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a command line into words and options, and refuses what its command would ignore or misread.
 *
 * cli.c calls the three steps in order: arguments_split, arguments_take_command and arguments_check. */
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/usage/usage.h"

enum { NUMBER_DIGITS = 18 };

/* --- splitting --- */

/* Options may come before the command, so any command can tell whether a name takes a value. */
static bool option_find_anywhere(const char *name, struct option_row *ret)
{
    unsigned count;
    const struct cli_command *commands = cli_commands(&count);

    for (unsigned i = 0; i < count; i++)
        if (option_find(&commands[i], name, ret))
            return true;
    return false;
}

/* Finds the option in "--name", "--name=value" or "-f". */
static bool option_recognize(struct cli *cli, const char *argument, struct option_row *ret)
{
    if (strcmp(argument, "-h") == 0)
        argument = "--help";
    if (strcmp(argument, "-f") == 0)
        argument = "--file";
    if (strcmp(argument, "-X") == 0)
        argument = "--method";
    return strncmp(argument, "--", 2) == 0 &&
           option_find_anywhere(arena_strndup(&cli->arena, argument + 2, strcspn(argument + 2, "=")), ret);
}

/* Stores the option at argv[*at], and moves *at to its value. Another option is no value: with an unset
 * variable, `--to-version $TAG --dry-run` would otherwise be a real run. */
static bool option_store(struct cli *cli, const struct option_row *option, char **argv, int *at)
{
    const char *equals = strchr(argv[*at], '='), *value = equals ? equals + 1 : "";
    struct option_row following;

    if (equals && !option->value) {
        cli_say("--%s does not take a value", option->name);
        return false;
    }
    if (option->value && !equals) {
        value = argv[++*at];
        if (!value || option_recognize(cli, value, &following)) {
            cli_say("--%s requires a value", option->name);
            return false;
        }
    }
    if (cli->option_count == CLI_OPTIONS) {
        cli_say("a command takes at most %d options", CLI_OPTIONS);
        return false;
    }
    cli->options[cli->option_count++] = (struct cli_option){ arena_strdup(&cli->arena, option->name), value };
    return true;
}

/* Once the command is known, its own option counts: --remote is a flag only in `cluster add`. */
static void option_narrow(const struct arguments *seen, struct option_row *option)
{
    const struct cli_command *command =
        seen->count >= 2 ? command_find(seen->words[0], seen->words[1]) : NULL;
    struct option_row own;

    if (command && option_find(command, option->name, &own))
        *option = own;
}

bool arguments_split(struct cli *cli, int argc, char **argv, struct arguments *ret)
{
    bool options_ended = false;
    struct option_row option;

    *ret =
        (struct arguments){ .words = (char **)arena_alloc(&cli->arena, ((size_t)argc + 1) * sizeof *argv) };
    for (int i = 0; i < argc; i++) {
        if (options_ended || *argv[i] != '-' || strcmp(argv[i], "-") == 0) {
            ret->words[ret->count++] = argv[i];
        } else if (strcmp(argv[i], "--") == 0) {
            options_ended = true;
        } else if (option_recognize(cli, argv[i], &option)) {
            option_narrow(ret, &option);
            if (!option_store(cli, &option, argv, &i))
                return false;
        } else if (!ret->unknown) { /* without the value, which may be a secret */
            ret->unknown = arena_strndup(&cli->arena, argv[i], strcspn(argv[i], "="));
        }
    }
    return true;
}

/* --- suggestions --- */

struct suggestion {
    const char *typed;
    const char *best; /* NULL: nothing is similar */
    unsigned distance;
};

static void suggestion_offer(struct suggestion *s, const char *known)
{
    unsigned distance = text_distance(s->typed, known);
    size_t tolerated = strlen(s->typed) < 4 ? strlen(s->typed) / 2 : 2;
    bool is_shortened = strlen(s->typed) >= 3 && strncmp(known, s->typed, strlen(s->typed)) == 0;

    if ((is_shortened || distance <= tolerated) && (!s->best || distance < s->distance)) {
        s->best = known;
        s->distance = distance;
    }
}

/* The verb of `noun` that resembles `typed`; without a noun, such a noun. Or NULL. */
static const char *command_word_suggest(const char *noun, const char *typed)
{
    struct suggestion suggestion = { .typed = typed };
    unsigned count;
    const struct cli_command *commands = cli_commands(&count);

    for (unsigned i = 0; i < count; i++) {
        if (!noun)
            suggestion_offer(&suggestion, commands[i].noun);
        else if (commands[i].verb && strcmp(commands[i].noun, noun) == 0)
            suggestion_offer(&suggestion, commands[i].verb);
    }
    for (unsigned i = 0; noun && noun_alias(noun, i); i++)
        suggestion_offer(&suggestion, noun_alias(noun, i));
    if (!noun)
        suggestion_offer(&suggestion, "help");
    return suggestion.best;
}

/* The verb of the only command of `noun` whose summary starts with the word `typed`, or NULL. For example,
 * "clear" finds `repo clear-cache`. */
static const char *verb_suggest_by_summary(const char *noun, const char *typed)
{
    const char *found = NULL;
    size_t length = strlen(typed);
    unsigned count, matches = 0;
    const struct cli_command *commands = cli_commands(&count);

    for (const struct cli_command *command = commands; command < commands + count; command++)
        if (strcmp(command->noun, noun) == 0 && strncasecmp(command->summary, typed, length) == 0 &&
            command->summary[length] == ' ') {
            found = command->verb;
            matches++;
        }
    return matches == 1 ? found : NULL;
}

/* For a verb that was typed first: the command with the noun that follows it, or else with the first noun
 * that has this verb. NULL: `verb` is not a verb. */
static const char *command_suggest_for_verb(struct cli *cli, const char *verb, const char *following)
{
    const char *noun = following ? command_word_suggest(NULL, following) : NULL;
    unsigned count;
    const struct cli_command *commands = cli_commands(&count);

    for (unsigned i = 0; i < count && !(noun && command_find(noun, verb)); i++)
        noun = commands[i].noun;
    return noun && command_find(noun, verb) ? arena_printf(&cli->arena, "%s %s", noun, verb_in_full(verb))
                                            : NULL;
}

static void command_refuse(struct cli *cli, const char *noun, const char *verb)
{
    const char *verbs = noun_verbs(cli, noun), *meant;

    if (!*verbs) {
        meant = command_suggest_for_verb(cli, noun, verb);
        if (!meant)
            meant = command_word_suggest(NULL, noun);
        if (meant)
            cli_say("unknown command '%s'; did you mean '%s'?", noun, meant);
        else
            cli_say("unknown command '%s'; `pantera help` lists the commands", noun);
    } else if (verb && verb_advice(noun, verb)) {
        cli_say("'%s %s' is not a command. %s", noun, verb, verb_advice(noun, verb));
    } else if (verb) {
        meant = verb_suggest_by_summary(noun, verb);
        if (!meant)
            meant = command_word_suggest(noun, verb);
        if (meant)
            cli_say("unknown command '%s %s'; did you mean '%s %s'?", noun, verb, noun, meant);
        else
            cli_say("unknown command '%s %s'; the %s commands are: %s", noun, verb, noun, verbs);
    } else {
        cli_say("%s requires a subcommand: %s", noun, verbs);
    }
}

static void option_refuse(struct cli *cli, const struct cli_command *command, const char *typed)
{
    struct suggestion suggestion = { .typed = typed + strspn(typed, "-") };
    const char *list = arena_printf(&cli->arena, "%s " OPTIONS_COMMON, command->options), *hint = "";
    struct option_row option;

    while (option_next(&list, command->noun, &option))
        suggestion_offer(&suggestion, arena_strdup(&cli->arena, option.name));
    if (suggestion.best)
        hint = arena_printf(&cli->arena, "; did you mean --%s?", suggestion.best);
    else if (strncmp(typed, "--", 2) != 0)
        hint = "; put -- before an argument that begins with a dash";
    cli_say("%s has no option %s%s", command_name(cli, command), typed, hint);
}

/* --- the command --- */

/* Accepts PACKAGE@VERSION for the two arguments, if the command would otherwise lack one. */
static void version_split(struct arena *a, const struct cli_command *command, struct arguments *arguments)
{
    static const char form[] = "REPOSITORY PACKAGE VERSION";
    enum { PACKAGE = 1, VERSION = 2 };
    char **words = arguments->words; /* has room for one more */

    if (strncmp(command->words, form, strlen(form)) != 0 || arguments->count != command->least - 1)
        return;
    char *sign = strrchr(words[PACKAGE], '@');
    if (!sign || sign == words[PACKAGE]) /* A leading @ starts a scope. */
        return;
    for (int i = arguments->count++; i > VERSION; i--)
        words[i] = words[i - 1];
    words[VERSION] = sign + 1;
    words[PACKAGE] = arena_strndup(a, words[PACKAGE], (size_t)(sign - words[PACKAGE]));
}

const struct cli_command *arguments_take_command(struct cli *cli, struct arguments *arguments)
{
    const char *noun = arguments->words[0], *verb = arguments->count > 1 ? arguments->words[1] : NULL;
    bool has_verb = verb && *noun_verbs(cli, noun);
    const struct cli_command *command = command_find(noun, has_verb ? verb : NULL);

    if (command) {
        int used = has_verb ? 2 : 1;
        cli->only_creates =
            has_verb && strcmp(verb, "create") == 0 && command->verb && strcmp(command->verb, "put") == 0;
        arguments->words += used;
        arguments->count -= used;
        version_split(&cli->arena, command, arguments);
        return command;
    }
    if (arguments->unknown) /* its value may have been taken for the noun */
        cli_say("unknown option: %s", arguments->unknown);
    else
        command_refuse(cli, noun, verb);
    return NULL;
}

/* --- values --- */

/* `label` names the option or argument. */
static bool value_check(struct cli *cli, const char *label, unsigned rules, const char *value)
{
    const char *trimmed = typed_trim(&cli->arena, value);

    if (!*trimmed && !(rules & OPTION_EMPTY))
        cli_say("%s is empty", label);
    else if (!(rules & OPTION_FILE) && !utf8_valid(value, strlen(value)))
        cli_say("%s must be UTF-8", label);
    else if ((rules & OPTION_NUMBER) &&
             (trimmed[strspn(trimmed, "0123456789")] || strlen(trimmed) > NUMBER_DIGITS))
        cli_say("%s must be a whole number, 0 or more, not '%s'", label, value);
    else
        return true;
    return false;
}

static bool option_check(struct cli *cli, const struct cli_command *command, const struct cli_option *given)
{
    const char *label = arena_printf(&cli->arena, "--%s", given->name);
    struct option_row option;

    if (!option_find(command, given->name, &option)) {
        option_refuse(cli, command, label);
        return false;
    }
    if (!(option.rules & OPTION_LIST) && strcmp(cli_option(cli, given->name), given->value) != 0) {
        cli_say("warning: %s was given twice, so only the last value is used",
                label); /* wrappers rely on that */
        return true;
    }
    return !option.value || value_check(cli, label, option.rules, given->value);
}

/* The rules for an argument follow from its name in the usage. */
static unsigned word_rules(const char *label)
{
    static const char *const may_be_empty[] = { "[PREFIX]",   "[FOLDER]", "[PATH]",
                                                "[NEW-PATH]", "[LABEL]",  "QUERY..." };

    for (size_t i = 0; i < sizeof may_be_empty / sizeof *may_be_empty; i++)
        if (strcmp(label, may_be_empty[i]) == 0)
            return OPTION_EMPTY;
    return strstr(label, "FILE") || strstr(label, "DIR") ? OPTION_FILE : 0;
}

static bool words_check(struct cli *cli, const struct cli_command *command, const struct arguments *arguments)
{
    const char *longer_form = strstr(command->words, " | "), *label = "";
    char *labels = arena_strdup(
        &cli->arena, longer_form && arguments->count > command->least ? longer_form + 3 : command->words);
    bool too_few = arguments->count < command->least;

    if (too_few || (command->most >= 0 && arguments->count > command->most)) {
        cli_say("too %s arguments; expected: %s", too_few ? "few" : "many",
                *command->words ? command->words : "none");
        return false;
    }
    for (int i = 0; i < arguments->count; i++) {
        if (labels) /* the last one repeats */
            label = strsep(&labels, " ");
        /* `file upload REPOSITORY FILE ""` has always meant the top folder. */
        bool is_target = command->run == cli_file_upload && i == 2;
        if (!value_check(cli, label, word_rules(label) | (is_target ? OPTION_EMPTY : 0), arguments->words[i]))
            return false;
    }
    return true;
}

bool arguments_check(struct cli *cli, const struct cli_command *command, const struct arguments *arguments)
{
    bool good = !arguments->unknown;

    if (!good)
        option_refuse(cli, command, arguments->unknown);
    for (unsigned i = 0; good && i < cli->option_count; i++)
        good = option_check(cli, command, &cli->options[i]);
    if (good && words_check(cli, command, arguments))
        return true;
    cli_say("see `pantera help %s`", command_name(cli, command));
    return false;
}
