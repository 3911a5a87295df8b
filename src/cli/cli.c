/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera NOUN VERB WORDS... OPTIONS...`: finds the command's row in commands.def, checks
 * words and options, signs in if the row says so, and runs the command. */
#include "src/cli/cli.h"

#include <stdarg.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/typed.h"

static const struct cli_command commands[] = {
#define CLI(noun, verb, words, least, most, options, signed_in, run, summary, example)                       \
    { noun, verb, words, least, most, options, signed_in, run, summary, example },
#include "src/cli/commands.def"
#undef CLI
};
enum { COMMANDS = sizeof commands / sizeof *commands, WORDS = 64 };

/* The options of every command, in the form of cli_command.options. */
static const char common[] = "url= user= pass= pass-stdin ca= json help";

void cli_say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    fputs("pantera: ", stderr);
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
    va_end(args);
}

/* --- usage --- */

static void usage_row(FILE *out, const struct cli_command *c)
{
    char line[160];
    snprintf(line, sizeof line, "%s%s%s%s%s", c->noun, c->verb ? " " : "", c->verb ? c->verb : "",
             *c->words ? " " : "", c->words);
    fprintf(out, "  pantera %-44s %s\n", line, c->summary);
    for (const char *o = c->options; *(o += strspn(o, " "));) {
        size_t n = strcspn(o, " ");
        bool value = o[n - 1] == '=';
        fprintf(out, "%s--%.*s%s", o == c->options ? "            " : " ", (int)(n - value), o,
                value ? " VALUE" : "");
        o += n;
        if (!*o)
            fputc('\n', out);
    }
}

/* help.txt has a section "[noun]" for each noun, and "[]" for the whole program. */
static void help_print(const char *noun)
{
    extern const char cli_help[];
    char title[64];
    snprintf(title, sizeof title, "\n[%s]\n", noun);
    const char *text = strstr(cli_help, title);
    check(text != NULL);
    text += strlen(title);
    const char *end = strstr(text, "\n[");
    printf("\n%.*s\n", (int)(end ? (size_t)(end - text) : strlen(text)), text);
}

/* Prints all commands, or those of one noun. Returns the exit code: 2 (misuse), unless the user
 * asked for help. */
static int usage(const char *noun, bool asked)
{
    FILE *out = asked ? stdout : stderr;
    bool known = false;
    for (unsigned i = 0; noun && i < COMMANDS; i++)
        known |= strcmp(commands[i].noun, noun) == 0;
    fputs("usage:\n", out);
    for (unsigned i = 0; i < COMMANDS; i++)
        if (!known || strcmp(commands[i].noun, noun) == 0)
            usage_row(out, &commands[i]);
    if (asked)
        help_print(known ? noun : "");
    fputs("options of all: --url URL (PANTERA_URL), --user NAME (PANTERA_USER_NAME), --pass-stdin,\n"
          "  --ca FILE, --json, --help. Without a password (PANTERA_USER_PASS) or PANTERA_TOKEN, the\n"
          "  session that `pantera login` kept. Exit codes: 0 done, 1 refused, 2 misuse, 3 not signed in,\n"
          "  4 not found, 5 no answer or unavailable.\n",
          out);
    return asked ? CLI_OK : CLI_USAGE;
}

const struct cli_command *cli_commands(unsigned *ret_count, const char **ret_common)
{
    *ret_count = COMMANDS;
    *ret_common = common;
    return commands;
}

/* --- options --- */

/* 0: no such option, 1: a flag, 2: takes a value. */
static int option_kind(const char *list, const char *name)
{
    size_t length = strlen(name);
    for (const char *o = list; *(o += strspn(o, " "));) {
        size_t n = strcspn(o, " ");
        bool value = o[n - 1] == '=';
        if (n - value == length && strncmp(o, name, length) == 0)
            return value ? 2 : 1;
        o += n;
    }
    return 0;
}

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

/* Reads "--name=value" or "--name value", an option of any command. False: it is wrong; the error
 * was printed. */
static bool option_take(struct cli *cli, int argc, char **argv, int *i)
{
    char *name = argv[*i] + 2, *equal = strchr(name, '=');
    int kind;
    if (equal)
        name = arena_strndup(&cli->arena, name, (size_t)(equal - name));
    kind = option_kind(common, name);
    for (unsigned c = 0; !kind && c < COMMANDS; c++)
        kind = option_kind(commands[c].options, name);
    if (!kind || cli->option_count == CLI_OPTIONS || (kind == 1 && equal)) {
        cli_say(kind ? "too much of --%s" : "no such option: --%s", name);
        return false;
    }
    const char *value = equal ? equal + 1 : "";
    if (kind == 2 && !equal && !(value = ++*i < argc ? argv[*i] : NULL)) {
        cli_say("--%s takes a value", name);
        return false;
    }
    cli->options[cli->option_count++] = (struct cli_option){ name, value };
    return true;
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

/* The row of the command that the first *ret_used words name, or NULL. */
static const struct cli_command *command_of(char **words, int count, int *ret_used)
{
    for (unsigned i = 0; i < COMMANDS; i++) {
        const struct cli_command *c = &commands[i];
        if (!count || strcmp(c->noun, words[0]) != 0)
            continue;
        if (!c->verb || (count > 1 && strcmp(c->verb, words[1]) == 0)) {
            *ret_used = c->verb ? 2 : 1;
            return c;
        }
    }
    return NULL;
}

static bool fits(const struct cli *cli, const struct cli_command *c, int words)
{
    for (unsigned i = 0; i < cli->option_count; i++)
        if (!option_kind(common, cli->options[i].name) && !option_kind(c->options, cli->options[i].name)) {
            cli_say("%s%s%s has no option --%s", c->noun, c->verb ? " " : "", c->verb ? c->verb : "",
                    cli->options[i].name);
            return false;
        }
    if (words < c->least || (c->most >= 0 && words > c->most)) {
        cli_say("too %s arguments; expected: %s", words < c->least ? "few" : "many",
                *c->words ? c->words : "none");
        return false;
    }
    return true;
}

static int run(struct cli *cli, const struct cli_command *c, int count, char **words, bool completing)
{
    loop_init(&cli->loop, "cli", 0);
    cli->client = client_new(&cli->loop);
    client_trust(cli->ca); /* the source of an import may have this authority or a public one */
    int code = c->signed_in && !completing ? cli_sign_in(cli) : CLI_OK;
    if (!code)
        code = completing ? cli_names(cli, c, count) : (c->run)(cli, count, words);
    client_free(cli->client);
    loop_release(&cli->loop);
    return code;
}

/* Shells call `pantera --complete WORDS...` to learn what can follow these words. */
int cli_main(int argc, char **argv, const char *commit)
{
    bool completing = argc > 1 && strcmp(argv[1], "--complete") == 0;
    struct cli cli = { .json = false };
    char *words[WORDS], help[] = "--help", file[] = "--file";
    int count = 0, used = 0, code;
    bool options = true, good = true;
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("pantera %s (%s)\n", PANTERA_VERSION, commit) > 0 ? CLI_OK : CLI_FAILED;
    arena_init(&cli.arena);
    for (int i = 1 + completing; good && i < argc; i++) {
        if (options && strcmp(argv[i], "--") == 0)
            options = false;
        else if (options && strcmp(argv[i], "-h") == 0)
            argv[i--] = help; /* read it again */
        else if (options && strcmp(argv[i], "-f") == 0)
            argv[i--] = file;
        else if (options && strncmp(argv[i], "--", 2) == 0)
            good = option_take(&cli, argc, argv, &i);
        else if ((good = count < WORDS))
            words[count++] = argv[i];
    }
    const char *noun = count ? words[0] : NULL;
    const struct cli_command *command = command_of(words, count, &used);
    options_apply(&cli);
    if (completing)
        code = good && command ? run(&cli, command, count - used, NULL, true) : CLI_USAGE;
    else if (good && noun && strcmp(noun, "help") == 0)
        code = usage(count > 1 ? words[1] : NULL, true);
    else if (good && cli_option(&cli, "help"))
        code = usage(noun, true);
    else if (!good || !command || !fits(&cli, command, count - used))
        code = usage(noun, false);
    else
        code = run(&cli, command, count - used, words + used, false);
    if (code == CLI_OK && (fflush(stdout) != 0 || ferror(stdout)) && errno != EPIPE) {
        cli_say("cannot write the output");
        code = CLI_FAILED;
    }
    arena_release(&cli.arena);
    return code;
}
