/* SPDX-License-Identifier: Apache-2.0 */
/* What commands accept: their options, the checks of a command line, and the help. */
#ifndef SRC_CLI_USAGE_H
#define SRC_CLI_USAGE_H

#include "src/cli/cli.h"

/* --- options.c --- */

/* The options of every command, in the form of cli_command.options. */
#define OPTIONS_COMMON "url= user= pass= pass-stdin ca= json help"

enum option_rule {
    OPTION_LIST = 1,   /* several values add up; the command reads them with cli_option_list */
    OPTION_EMPTY = 2,  /* the value may be empty */
    OPTION_NUMBER = 4, /* a whole number, 0 or more */
    OPTION_FILE = 8    /* a path on this machine */
};

struct option_row {
    char name[32];
    const char *scope; /* the noun whose commands mean this by the name; NULL: all others */
    const char *value; /* what the help calls the value; NULL: a flag */
    unsigned rules;
    const char *help;
};

/* Describes the first option in *list ("name= flag"), and moves *list behind it. False: the list has ended.
 * `noun` is "" for OPTIONS_COMMON. */
bool option_next(const char **list, const char *noun, struct option_row *ret);
/* Finds one of the common options, or of those of `command`, which may be NULL. */
bool option_find(const struct cli_command *command, const char *name, struct option_row *ret);

/* --- arguments.c: false and NULL mean that the error was printed --- */

struct arguments {
    char **words; /* everything that is not an option */
    int count;
    const char *unknown; /* the first option that no command has, as typed */
};

/* Fills cli->options and *ret. */
bool arguments_split(struct cli *cli, int argc, char **argv, struct arguments *ret);
/* Removes noun and verb from the words, and returns their command. */
const struct cli_command *arguments_take_command(struct cli *cli, struct arguments *arguments);
bool arguments_check(struct cli *cli, const struct cli_command *command, const struct arguments *arguments);

/* --- nouns.c --- */

const char *noun_purpose(const char *noun);
void nouns_print(FILE *out);

/* --- verbs.c: `verb` may be an alias. Only command_find knows the hidden ones. --- */

const char *verb_in_full(const char *verb);                                 /* "list" for "ls" */
const struct cli_command *command_find(const char *noun, const char *verb); /* verb NULL: the noun alone */
const char *verb_advice(const char *noun, const char *verb); /* why there is no such command, or NULL */
const char *noun_alias(const char *noun, unsigned position); /* a verb; NULL after the last one */
const char *command_aliases(struct arena *a, const struct cli_command *command); /* "role create", or "" */

/* --- confirmations.c --- */

void command_confirm(struct cli *cli, const struct cli_command *command, const struct arguments *arguments);

/* --- formats.c --- */

void format_suggest(struct cli *cli, const char *type); /* prints nothing for a known format */

/* --- help.c --- */

const char *command_name(struct cli *cli, const struct cli_command *command); /* "repo list" */
const char *noun_verbs(struct cli *cli, const char *noun);                    /* "list, get"; "" for none */
void help_overview(FILE *out);
int help_show(struct cli *cli, struct arguments *topic); /* the exit code */

#endif
