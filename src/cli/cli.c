/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera NOUN VERB WORDS... OPTIONS...`: finds the command's row in commands.def, checks
 * words and options, signs in if the row says so, and runs the command. */
#include "src/cli/cli.h"

#include <stdarg.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "src/cli/changes.h"
#include "src/cli/deletions.h"
#include "src/cli/usage/usage.h"

#define CLI(noun, verb, words, least, most, options, signed_in, run, summary, example)                       \
    { noun, verb, words, least, most, options, signed_in, run, summary, example },
static const struct cli_command commands[] = {
#include "src/cli/commands.def"
};

void cli_say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    fputs("pantera: ", stderr);
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
    va_end(args);
}

const struct cli_command *cli_commands(unsigned *ret_count)
{
    *ret_count = sizeof commands / sizeof *commands;
    return commands;
}

int cli_version(struct cli *cli, int argc, char **argv)
{
    cli->result =
        json_in(&cli->arena, json_pack("{s:s, s:s}", "version", PANTERA_VERSION, "commit", cli->commit));
    if (!cli->json)
        printf("pantera %s (%s)\n", PANTERA_VERSION, cli->commit);
    return CLI_OK;
}

/* --- options --- */

const char *cli_option(const struct cli *cli, const char *name)
{
    for (unsigned i = cli->option_count; i--;)
        if (strcmp(cli->options[i].name, name) == 0)
            return cli->options[i].value;
    return NULL;
}

json_t *cli_option_list(const struct cli *cli, const char *name)
{
    json_t *list = NULL;
    for (unsigned i = 0; i < cli->option_count; i++)
        if (strcmp(cli->options[i].name, name) == 0) {
            list = list ? list : json_array();
            json_array_append_new(list, json_string(cli->options[i].value));
        }
    return list;
}

static const char *either(const char *value, const char *variable)
{
    const char *set = getenv(variable);
    return value ? value : set && *set ? set : NULL;
}

static void options_apply(struct cli *cli)
{
    cli->url = typed_trim(&cli->arena, either(cli_option(cli, "url"), "PANTERA_URL"));
    cli->user = either(cli_option(cli, "user"), "PANTERA_USER_NAME");
    cli->pass = either(cli_option(cli, "pass"), "PANTERA_USER_PASS");
    cli->ca = cli_option(cli, "ca");
    cli->json = cli_option(cli, "json");
    cli->pass_stdin = cli_option(cli, "pass-stdin");
}

/* --- finding and running the command --- */

static int run_and_report(struct cli *cli, const struct cli_command *c, const struct arguments *arguments)
{
    struct change change;
    int code = change_begin(cli, c, arguments, &change);
    deletions_begin(cli, c);
    if (code == CLI_OK)
        code = (c->run)(cli, arguments->count, arguments->words);
    if (code == CLI_OK) {
        command_confirm(cli, c, arguments);
        change_show(cli, &change);
    }
    if (code == CLI_OK || code == CLI_FAILED) /* a command can fail after it has deleted something */
        deletions_tell(cli);
    return code;
}

static int run(struct cli *cli, const struct cli_command *c, const struct arguments *arguments,
               bool completing)
{
    loop_init(&cli->loop, "cli", 0);
    cli->client = client_new(&cli->loop);
    client_trust(cli->ca); /* the source of an import may have this authority or a public one */
    int code = c->signed_in && !completing ? cli_sign_in(cli) : CLI_OK;
    if (!code)
        code = completing ? cli_names(cli, c, arguments->count) : run_and_report(cli, c, arguments);
    client_free(cli->client);
    loop_release(&cli->loop);
    return code;
}

/* Shells call `pantera --complete WORDS...` to learn what can follow these words. */
static int dispatch(struct cli *cli, int argc, char **argv)
{
    bool completing = argc && strcmp(argv[0], "--complete") == 0;
    struct arguments arguments;
    if (argc && strcmp(argv[0], "--version") == 0)
        argv[0] += strlen("--");
    if (!arguments_split(cli, argc - completing, argv + completing, &arguments))
        return CLI_USAGE;
    options_apply(cli);
    bool wants_help = cli_option(cli, "help") != NULL;
    for (; arguments.count && strcmp(*arguments.words, "help") == 0; arguments.words++, arguments.count--)
        wants_help = true;
    if (wants_help)
        return completing ? CLI_USAGE : help_show(cli, &arguments);
    if (!arguments.count) {
        if (arguments.unknown)
            cli_say("unknown option: %s", arguments.unknown);
        else
            help_overview(stderr);
        return CLI_USAGE;
    }
    const struct cli_command *command = arguments_take_command(cli, &arguments);
    if (!command || (!completing && !arguments_check(cli, command, &arguments)))
        return CLI_USAGE;
    int code = run(cli, command, &arguments, completing);
    if (code != CLI_OK || completing)
        return code;
    if (cli->json && !cli_json_was_printed())
        cli_print_json(json_is_object(cli->result) ? cli->result : json_in(&cli->arena, json_object()));
    if (cli_option(cli, "dry-run"))
        cli_say("this was a dry run: nothing was changed");
    return CLI_OK;
}

int cli_main(int argc, char **argv, const char *commit)
{
    struct cli cli = { .commit = commit };
    arena_init(&cli.arena);
    (void)client_proxies_prepare(); /* The error of a request names an invalid variable. */
    int code = dispatch(&cli, argc - 1, argv + 1);
    bool reader_left = fflush(stdout) != 0 && errno == EPIPE; /* as `head` does */
    if (ferror(stdout) && !reader_left) {
        cli_say("cannot write the output");
        code = code == CLI_OK ? CLI_FAILED : code;
    }
    arena_release(&cli.arena);
    return code;
}
