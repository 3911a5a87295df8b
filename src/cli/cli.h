/* SPDX-License-Identifier: Apache-2.0 */
/* src/cli/cli.h: `pantera`, the command line for operators. It is the binary of panterad under another
 * name, but has no special rights: it signs in and uses the management API like any client. A
 * command is a row of commands.def and a function cli_<noun>_<verb>, which gets as many words as
 * the row allows, reads options with cli_option, and returns an exit code. */
#ifndef SRC_CLI_H
#define SRC_CLI_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "pantera/base/arena.h"
#include "pantera/base/loop.h"
#include "pantera/client.h"

enum cli_exit {
    CLI_OK,
    CLI_FAILED,
    CLI_USAGE,
    CLI_SIGN_IN, /* 401: sign in first */
    CLI_NOT_FOUND,
    CLI_UNAVAILABLE, /* no answer, or 503: try again */
    CLI_DIFFERS      /* `config diff`, `status` or `affected --fail-on-hit` has found something */
};

#define CLI_DEFAULT_USER "admin"
enum { CLI_OPTIONS = 32 };
struct cli {
    struct loop loop;
    struct client *client;
    struct arena arena;
    const char *url, *user, *pass, *ca;
    bool json, pass_stdin;
    const char *token; /* sent with requests; NULL before signing in */
    bool direct;       /* sends the password with each request instead of signing in */
    bool token_stored; /* `token` belongs to the session that `pantera login` stored */
    bool was_answered; /* the last request got a response, with any status */
    bool restoring;    /* the server restarts and forgets our session: those errors are not printed */
    const char *server_version; /* NULL until server_version.c has asked; "" if the server did not say */
    bool has_reported_version;
    bool only_creates;      /* the user typed `create` for a command that can also replace an object */
    const char *commit;     /* of the source */
    const char *request_id; /* for all requests to the server; NULL: it gives each one its own */
    json_t *result; /* what --json prints if the command itself prints no JSON; the arena's, or NULL */
    json_t *warned; /* the warnings that were printed, as keys */
    struct cli_option {
        const char *name, *value; /* a flag's value is "" */
    } options[CLI_OPTIONS];
    unsigned option_count;
};

struct cli_command {
    const char *noun, *verb; /* verb NULL: the noun is the command */
    const char *words;       /* the arguments, for the usage text */
    int least, most;         /* number of words; most -1: no limit */
    const char *options;     /* "name= flag ": with = it takes a value; see usage/options.def */
    bool signed_in;          /* cli.c signs in before it calls `run` */
    int (*run)(struct cli *cli, int argc, char **argv);
    const char *summary;
    const char *example; /* what follows noun and verb, as typed into a shell */
};

int cli_main(int argc, char **argv, const char *commit); /* commit: for --version */
const struct cli_command *cli_commands(unsigned *ret_count);

/* --- options --- */
const char *cli_option(const struct cli *cli, const char *name); /* NULL: not given */
/* All values of an option that may be given more than once, as a new JSON array; NULL: none. */
json_t *cli_option_list(const struct cli *cli, const char *name);
/* Adds the values of the option `add` to a list of names, and removes those of `remove`. Returns NULL, or the
 * first name to remove that is not in the list. */
const char *cli_list_edit(const struct cli *cli, json_t *list, const char *add, const char *remove);
/* A token's --expires in days, or 0 for never. Leaves *ret_days if the option is missing. False: the error
 * was printed. */
bool cli_option_days(struct cli *cli, json_int_t *ret_days);
/* RFC 3339, also with a blank for the T, without seconds, and without an offset, which means UTC. */
bool cli_time_parse(struct arena *a, const char *text, int64_t *ret_ms);
/* A date, a time, or a duration before now. Leaves *ret_ms if the option is missing or empty. False: the
 * error was printed. */
bool cli_option_time(struct cli *cli, const char *name, int64_t *ret_ms);
/* Warns if `seen` has another assignment to the key of this KEY=VALUE, and adds this one. */
void cli_key_note(struct cli *cli, json_t *seen, const char *assignment);
/* Warns a person at a terminal, who must then type `name`. True also with --yes, or without a terminal. */
bool cli_confirm(struct cli *cli, const char *warning, const char *name);
/* Asks a person at a terminal a question, and returns their answer. False without a terminal. */
bool cli_ask(struct cli *cli, const char *question, bool suggested);
/* Asks before several things are deleted, unless the output goes to a script. `warning` describes them. */
bool cli_confirm_deletions(struct cli *cli, const char *warning);
/* The JSON object in a file as editors save it, or in standard input for "-"; the arena's. NULL: the error
 * was printed. */
json_t *cli_file_object(struct cli *cli, const char *path);
/* settings.c: the object in --file, changed by KEY=VALUE words; the arena's. NULL: the error was printed. */
json_t *cli_values_read(struct cli *cli, int argc, char **argv);
/* The text of a file, converted if it is in UTF-16; the arena's. Prints nothing. */
enum err cli_file_text(struct cli *cli, const char *path, const char **ret, struct why *why);

/* --- requests: http.c --- */
enum { CLI_HEADERS = 6 };
struct cli_request {
    const char *method;
    const char *path;                 /* below /api/v1, with the user's credentials */
    const char *url;                  /* or any URL, without them */
    const char *headers[CLI_HEADERS]; /* more headers, as "Name: value"; any of them may be NULL */
    const char *text;                 /* the body, which is JSON, or NULL */
    FILE *from, *to;                  /* a file to send as the body; a file for the body of a 200. Or NULL */
    void (*on_sent)(struct cli_request *r, size_t bytes); /* after each piece of `from`; or NULL */
    bool quiet;                                           /* the caller prints `warnings`, not cli_send */
    bool precedes_change; /* a GET whose path must be as exact as that of a change */
    /* out; all are the arena's */
    int status;                  /* 0: there was no response, and the error was printed */
    const char *location, *etag; /* these headers, or NULL */
    const char *source;          /* the header Pantera-Source, decoded, or NULL */
    json_t *warnings;            /* the API's texts, from members and headers */
};
json_t *cli_send(struct cli *cli, struct cli_request *r); /* the response's JSON, or NULL; prints warnings */
int cli_transfer(struct cli *cli, struct cli_request r);  /* also prints errors; the exit code */
int cli_report(struct cli *cli, const struct cli_request *r, const json_t *answer); /* that, after cli_send */
/* Sends a request; takes body. Returns the response's JSON, or NULL. *ret_status 0: there was no
 * response, and the error was printed. */
json_t *cli_call(struct cli *cli, const char *method, const char *path, json_t *body, int *ret_status);
/* The same, but for any status except 2xx it prints the error, sets *ret_exit and returns NULL. A
 * success without a body gives JSON null. */
json_t *cli_must(struct cli *cli, const char *method, const char *path, json_t *body, int *ret_exit);
/* cli_must for callers that need only the exit code. The response becomes cli->result. */
int cli_do(struct cli *cli, const char *method, const char *path, json_t *body);
void cli_warn(struct cli *cli, const json_t *warnings); /* prints those texts that it has not printed yet */
int cli_exit_code(int status);                          /* for an HTTP status, or 0 for no response */
/* All items of a list, from as many pages as there are; with --page or --size, only that page. */
json_t *cli_pages(struct cli *cli, const char *path, int *ret_exit);
/* Shows those items with cli_show, and passes on --search. */
int cli_pages_show(struct cli *cli, const char *path, const char *const columns[]);
void cli_page_say(const json_t *page); /* tells which page this is, unless it is the only one */
const char *cli_escape(struct cli *cli, const char *segment); /* for a path or a query */
/* "/COLLECTION/NAME" and `rest`, with the name escaped. */
const char *cli_path(struct cli *cli, const char *collection, const char *name, const char *rest);
/* Adds the given options among `names` to the path: "/path?page=...&type=...". `names` ends with NULL. If the
 * parameter has another name than the option, write "OPTION=PARAMETER". */
const char *cli_query(struct cli *cli, const char *path, const char *const names[]);
void cli_say(const char *fmt, ...) PRINTF_LIKE(1, 2); /* to standard error, after "pantera: " */

/* --- signing in: session.c --- */
int cli_sign_in(struct cli *cli); /* by password, PANTERA_TOKEN or the stored session */
/* The same, but without any credentials it asks a person for the password, as `pantera login` does. */
int cli_sign_in_or_ask(struct cli *cli);
int cli_session_keep(struct cli *cli, const json_t *answer); /* replaces the stored session */
void cli_folders_make(struct arena *a, const char *path);    /* those above `path`, with mode 0700 */
/* Reads a password: with --pass-stdin a line of standard input, otherwise the environment variable
 * `variable`, otherwise from the terminal without echo (twice if `again`). NULL: there is none; the
 * error was printed. */
const char *cli_password(struct cli *cli, const char *prompt, const char *variable, bool again);

/* --- login.c --- */
/* The server's address in what people paste: adds the scheme, and cuts "/console/..." and "/api/v1". */
const char *cli_base_url(struct cli *cli, const char *address);
int cli_find_api(struct cli *cli); /* replaces cli->url, any address of a server, by that of its API */
int cli_by_browser(struct cli *cli, json_t **ret_session); /* also sets cli->user */

/* --- names.c: prints the values that the word at `position` of a command can have, for shells --- */
int cli_names(struct cli *cli, const struct cli_command *c, int position);

/* --- output: print.c --- */
/* GETs `path` and shows the array `member` of the response (NULL: the response itself) with cli_show.
 * columns NULL: with cli_print_object. */
int cli_get(struct cli *cli, const char *path, const char *member, const char *const columns[]);
void cli_print_json(const json_t *value);
bool cli_json_was_printed(void);
/* Replaces control characters by '?', because names come from other people and could manipulate the
 * terminal. */
void cli_tame(char *text);
void cli_print_line(const char *text); /* tamed; NULL: nothing */
/* One tamed line for people. With --json, it goes to standard error. */
void cli_tell(const struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);
void cli_say_tamed(const char *fmt, ...) PRINTF_LIKE(1, 2); /* cli_say for other people's texts */
/* Confirms a change on standard error. Most commands have a row in usage/confirmations.c instead. */
void cli_done(const struct cli *cli, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Prints a table. Columns are "TITLE:member", ended by NULL. Joins arrays with commas; uses cli_tame. */
void cli_table(const json_t *rows, const char *const columns[]);
/* Replaces `key` in the rows that have `better_key`. Returns `rows`. */
json_t *cli_rows_prefer(json_t *rows, const char *better_key, const char *key);
/* Prints JSON with --json, otherwise a table. Takes rows. */
int cli_show(const struct cli *cli, json_t *rows, const char *const columns[]);

/* --- output that differs between people and scripts: terminal.c --- */
bool cli_at_terminal(const struct cli *cli); /* standard output is a terminal, and there is no --json */
const char *cli_size_text(struct arena *a, double bytes); /* "1.5 MiB" */
/* At a terminal, returns such a text if `key` is a field that counts bytes. Otherwise returns NULL. */
const char *cli_readable_size(struct arena *a, const char *key, const json_t *value);
void cli_print_object(struct cli *cli, const json_t *object); /* YAML at a terminal, otherwise JSON */

/* --- API tokens at `path`, the user's own or those of a service account: user.c --- */
int cli_tokens_show(struct cli *cli, const char *path);
int cli_token_make(struct cli *cli, const char *path, const char *label);

/* --- long jobs: jobs.c --- */
enum { CLI_PAUSE_MOST_MS = 60000 }; /* for a server's Retry-After */
void cli_pause(struct cli *cli, unsigned ms);
/* Sends a request that starts a job, and waits for the job's end, unless there is --no-wait. */
#define CLI_COPY_NOTE                                                                                        \
    "this cluster is a copy of another cluster, so it does not send webhooks or email and does not add to "  \
    "the original cluster's backups. To replace the original, run `pantera backup take-over`"
int cli_job_started(struct cli *cli, const char *path, json_t *body);
/* Waits for the job's end, and prints only its warnings, or why it has failed. */
int cli_job_await(struct cli *cli, long long id);
/* backup.c: the content of a cluster.key. NULL: the error was printed. */
const char *cli_key_file_read(struct cli *cli, const char *path);

/* --- the commands --- */
#define CLI(noun, verb, words, least, most, options, signed_in, run, summary, example)                       \
    int run(struct cli *cli, int argc, char **argv);
#include "src/cli/commands.def"

/* --- server_version.c --- */

bool cli_server_is_supported(struct cli *cli); /* false: the reason has been printed */

#endif
