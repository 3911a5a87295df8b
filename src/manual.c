/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --manual PAGE`: the manual pages of an installation. Commands come from
 * commands.def and settings from config.def, so the pages describe exactly this binary. */
#include "src/manual.h"

#include <stdio.h>
#include <string.h>

#include "src/cli/usage/usage.h"
#include "src/config/keys.h"

/* Prints text that troff must not interpret. */
static void plain(const char *text)
{
    for (const char *s = text; *s; s++) {
        if (*s == '\\')
            fputs("\\e", stdout);
        else if (*s == '-')
            fputs("\\-", stdout);
        else if (*s == '\'')
            fputs("\\(aq", stdout);
        else
            putchar(*s);
    }
}

static void head(const char *name, int section, const char *summary)
{
    printf(".TH \"%s\" %d \"\" \"Pantera " PANTERA_VERSION "\"\n.SH NAME\n%s \\- %s\n", name, section, name,
           summary);
}

/* Starts an item: a term in bold, and the text that describes it. */
static void item(const char *term, const char *text)
{
    fputs(".TP\n.B ", stdout);
    plain(term);
    fputs("\n\\&", stdout); /* the text may begin with a dot, which troff takes for a request */
    plain(text);
    putchar('\n');
}

/* --- pantera.1 --- */

static void options_print(const char *list, const char *noun)
{
    struct option_row option;
    char term[96];
    while (option_next(&list, noun, &option)) {
        snprintf(term, sizeof term, "--%s%s%s", option.name, option.value ? "=" : "",
                 option.value ? option.value : "");
        item(term, option.help);
        if (option.rules & OPTION_LIST)
            puts("(repeatable)");
    }
}

static void command_print(const struct cli_command *c)
{
    printf(".TP\n\\fB%s%s%s\\fR \\fI", c->noun, c->verb ? " " : "", c->verb ? c->verb : "");
    plain(c->words);
    fputs("\\fR\n", stdout);
    plain(c->summary);
    fputs(".\n", stdout);
    struct arena a;
    arena_init(&a);
    if (*command_aliases(&a, c))
        printf("Also available as: %s.\n", command_aliases(&a, c));
    arena_release(&a);
    printf(".br\nExample: pantera %s %s%s", c->noun, c->verb ? c->verb : "", c->verb ? " " : "");
    plain(c->example);
    fputs("\n.RS\n", stdout);
    options_print(c->options, c->noun);
    fputs(".RE\n", stdout);
}

static void pantera_print(void)
{
    unsigned count;
    const struct cli_command *rows = cli_commands(&count);
    head("pantera", 1, "manage a Pantera artifact registry");
    fputs(".SH SYNOPSIS\n.B pantera\n.I COMMAND\n[\\fIOPTION\\fR]...\n.SH DESCRIPTION\n"
          "Uses the management API of a running server with your permissions. Output is a\n"
          "human-readable table, or JSON for scripts.\n.SH COMMANDS\n",
          stdout);
    for (unsigned i = 0; i < count; i++)
        command_print(&rows[i]);
    fputs(".SH OPTIONS\nEvery command accepts these:\n", stdout);
    options_print(OPTIONS_COMMON, "");
    item("--", "Stop parsing options, so that later arguments can begin with a dash");
    item("--version", "When used alone, same as the version command");
    fputs(".SH ENVIRONMENT\n", stdout);
    item("PANTERA_URL, PANTERA_USER_NAME, PANTERA_USER_PASS", "server, user and password");
    item("PANTERA_TOKEN", "an access token or API token, instead of a password");
    fputs(".SH FILES\n", stdout);
    item("~/.config/pantera/credentials.json", "sessions saved by `pantera login`");
    fputs(".SH EXIT STATUS\n", stdout);
    item("0", "done");
    item("1", "the server rejected the request: permission denied, a conflict, or invalid input");
    item("2", "invalid usage");
    item("3", "not signed in");
    item("4", "not found");
    item("5", "the server did not respond or is unavailable; try again later");
    item("6", "status found a failure, config diff a difference, or affected --fail-on-hit a match");
    fputs(".SH SEE ALSO\n.BR panterad (8)\n", stdout);
}

/* --- panterad.8 --- */

static void panterad_print(void)
{
    head("panterad", 8, "artifact registry");
    fputs(".SH SYNOPSIS\n.B panterad\n[\\fB\\-f\\fR \\fIFILE\\fR] [\\fB\\-\\-recover\\fR"
          " [\\fB\\-\\-replace\\-keys\\fR]]\n.SH DESCRIPTION\n"
          "Stores and serves packages, container images and files. Runs one node in the foreground;\n"
          "several nodes form a cluster.\n.SH OPTIONS\n",
          stdout);
    item("-f FILE, --config-file FILE", "the configuration; default: ./pantera.yml, if it exists");
    item("--allow-client-registries",
         "allow upstream connections to the private registries configured in this machine's package clients");
    item("--recover", "prepare this node to start as a single-node cluster, and exit; use this only if the "
                      "other members are permanently lost. If the node is running, it restarts");
    item("--replace-keys", "with --recover: replace the key that signs tokens");
    item("--restore", "restore a stopped single node's damaged database from its continuous backup, and "
                      "exit; the old files are kept");
    item("--print-cluster-key",
         "print this node's cluster.key file, which is needed for a restore, and exit");
    item("--reset-admin [NAME]",
         "print a new password for an administrator, remove that user's second factor, sessions and tokens, "
         "and exit; this also works while the node is running");
    item("--new-cluster-key", "print a random key in the format of meta.secrets.key_file, and exit");
    item("--manual PAGE", "print a manual page: pantera.1, panterad.8 or pantera.yml.5");
    item("--version", "print the version and source commit; a second line shows whether this build includes "
                      "libs3 (GPL-3.0)");
    item("--help", "print the usage");
    fputs(".SH SIGNALS\n", stdout);
    item("SIGTERM, SIGINT",
         "finish running requests, then stop; a second signal stops the process immediately");
    item("SIGHUP", "reopen the log, and reload the certificates and the allowed upstreams");
    fputs(".SH EXIT STATUS\n", stdout);
    item("0", "stopped by a signal");
    item("1", "failed to start");
    item("2", "invalid usage or configuration; restarting will not help");
    fputs(".SH SEE ALSO\n.BR pantera (1),\n.BR pantera.yml (5)\n", stdout);
}

/* --- pantera.yml.5 --- */

static void setting(const struct key *k)
{
    char path[PATH_MAX_BYTES], variable[PATH_MAX_BYTES], value[256];
    item(key_snake_case(k, path), k->meaning);
    value_expected(k, value, sizeof value);
    fputs(".br\nValue: ", stdout);
    plain(value);
    if (k->fallback) {
        fputs(". Default: ", stdout);
        plain(k->fallback);
    }
    if (k->place != PLACE_ENV) {
        key_variable(k, variable);
        printf(". Variable: %s", variable);
    }
    fputs(".\n", stdout);
}

static void settings_print(void)
{
    head("pantera.yml", 5, "configuration of panterad");
    fputs(".SH DESCRIPTION\n"
          "A YAML file. Dots in the names below indicate nesting. An environment variable takes precedence\n"
          "over the file. ${NAME} in a value is replaced by an environment variable. A variable with the "
          "suffix\n"
          "_FILE names a file that contains the secret. Users, roles, repositories and most limits are not\n"
          "set in this file; manage them with\n.BR pantera (1)\nor the management API.\n.SH SETTINGS\n",
          stdout);
    for (unsigned i = 0; i < keys_count(); i++)
        if (keys[i].place != PLACE_ENV)
            setting(&keys[i]);
    fputs(".SH ENVIRONMENT\n", stdout);
    for (unsigned i = 0; i < keys_count(); i++)
        if (keys[i].place == PLACE_ENV)
            setting(&keys[i]);
    fputs(".SH SEE ALSO\n.BR panterad (8)\n", stdout);
}

bool manual_print(const char *page)
{
    static const struct {
        const char *page;
        void (*print)(void);
    } pages[] = { { "pantera.1", pantera_print },
                  { "panterad.8", panterad_print },
                  { "pantera.yml.5", settings_print } };
    for (unsigned i = 0; i < sizeof pages / sizeof *pages; i++)
        if (strcmp(page, pages[i].page) == 0) {
            pages[i].print();
            return true;
        }
    return false;
}
