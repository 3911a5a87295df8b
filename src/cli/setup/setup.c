/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera setup`: configures a package client with a new token that is only for the repositories that the
 * client uses. The server knows the steps (the schema SetupStep). All of them are checked before the token
 * is made, so that a refusal leaves nothing behind.
 *
 * setup_apply chooses the steps, checks each one, creates the token, applies each one, and prints the steps
 * that are left to the user. */
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/cli/setup/files.h"
#include "src/cli/setup/merge.h"
#include "src/cli/setup/sources.h"

enum { WORDS_MAX = 32 };

struct setup {
    struct cli *cli;
    const char *repository;
    const char *host;           /* of the repository's URL, with the port */
    const char *site;           /* the same with the server's sub-path */
    const char *source;         /* the repository that becomes the client's default source, or NULL */
    const char *earlier_source; /* the same for the last set-up; only for a hosted repository */
    struct sources *sources;
    const json_t *client;
    json_t *steps;      /* those that this command applies */
    json_t *host_files; /* the paths of the files that have one token for the host, as keys */
    json_t *kept;       /* the paths of the files that need no further copy, as keys */
    const char *token;
    json_t *run; /* for the journal */
};

static bool has_type(const json_t *step, const char *type)
{
    return strcmp(json_get_text(step, "type"), type) == 0;
}

/* --- showing --- */

static void lines_print(struct cli *cli, FILE *out, const char *lead, const char *text)
{
    for (char *lines = arena_strdup(&cli->arena, text); lines && *lines;) {
        char *line = strsep(&lines, "\n");
        cli_tame(line);
        (void)fprintf(out, "%s%s\n", lead, line);
    }
}

static void step_print(struct cli *cli, FILE *out, const json_t *step)
{
    const char *lead = has_type(step, "command") ? "$ " : has_type(step, "note") ? "# " : "";

    if (!*lead)
        lines_print(cli, out, has_type(step, "file") ? "# in " : "# add this manually to ",
                    json_get_text(step, "path"));
    lines_print(cli, out, lead, json_get_text(step, "text"));
}

/* Prints the steps of a stage, without those in `done`. */
static void stage_print(const struct setup *s, FILE *out, const char *stage, const json_t *done)
{
    const json_t *step;
    bool begun = false;
    size_t i;

    json_array_foreach (json_object_get(s->client, stage), i, step) {
        bool is_warning =
            done && json_object_get(step, "locks"); /* setup_locks_warn prints it if it applies */
        if (is_warning || merge_has_item(done, step))
            continue;
        if (!begun)
            (void)fprintf(out, "\n## %s\n", stage);
        begun = true;
        step_print(s->cli, out, step);
    }
}

static void texts_print(const struct setup *s, FILE *out)
{
    (void)fputs(
        "# Replace {token} with an API token, and {basic} with the base64 encoding of __token__:{token}.\n",
        out);
    stage_print(s, out, "configure", NULL);
    stage_print(s, out, "install", NULL);
    stage_print(s, out, "publish", NULL);
}

/* --- steps --- */

static const char *with_token(const struct setup *s, const char *text)
{
    struct arena *a = &s->cli->arena;
    const char *login = arena_printf(a, "__token__:%s", s->token);

    text = text_replace(a, text, "{token}", s->token);
    return text_replace(a, text, "{basic}", base64_encode(a, login, strlen(login)));
}

/* Other sources stay, because the repository could otherwise get their names from its upstream. */
static const char *without_public_registry(const struct setup *s, const char *text, const char *line_start)
{
    struct arena *a = &s->cli->arena;
    struct strbuf rest = strbuf_in(a);

    for (const char *next; *text; text = next) {
        next = merge_next_line(text);
        const char *line = arena_strndup(a, text, (size_t)(next - text)), *at = line;
        bool is_source = strncmp(line + strspn(line, " \t"), line_start, strlen(line_start)) == 0;
        const char *url = is_source ? source_url_next(a, line, &at) : NULL;
        if (!url || source_is_here(s->sources, url) || !source_is_public(s->sources, url))
            strbuf_puts(&rest, line);
    }
    return rest.text;
}

static const char *merged(const struct setup *s, const json_t *step, const char *path, const char *old)
{
    struct why why = { "" };
    struct merge m = { &s->cli->arena, with_token(s, json_get_text(step, "text")),
                       json_object_get(step, "lists"), s->host, &why };
    const char *stale = json_string_at(step, "replaces");
    const char *text = merge(&m, json_get_text(step, "syntax"), old);

    if (!text)
        cli_say("%s was not changed: %s", path, why.text);
    return text && stale ? without_public_registry(s, text, stale) : text;
}

static bool is_installed(struct cli *cli, const char *command)
{
    const char *program = arena_strndup(&cli->arena, command, strcspn(command, " ")), *path = getenv("PATH");

    for (char *folders = arena_strdup(&cli->arena, path ? path : ""); folders;)
        if (access(arena_printf(&cli->arena, "%s/%s", strsep(&folders, ":"), program), X_OK) == 0)
            return true;
    cli_say("setup needs to run '%s', which is not in PATH", program);
    return false;
}

static bool step_check(const struct setup *s, const json_t *step)
{
    const char *path, *old;

    if (has_type(step, "command") && !is_installed(s->cli, json_get_text(step, "text")))
        return false;
    if (!json_object_get(step, "path"))
        return true;
    if (!(path = setup_file_find(&s->cli->arena, step)) || !(old = setup_file_read(&s->cli->arena, path)))
        return false;
    if (json_is_true(json_object_get(step, "per_host")))
        json_object_set_new(s->host_files, path, json_true());
    return has_type(step, "command") || merged(s, step, path, old);
}

/* Saves a copy of a file before this run first changes it. False: the copy could not be made. */
static bool keep_once(const struct setup *s, const char *path, const char *old)
{
    bool needed = *old && !json_object_get(s->kept, path);

    json_object_set_new(s->kept, path, json_true());
    const char *copy = needed ? setup_file_keep(&s->cli->arena, path, old) : NULL;
    if (copy)
        printf("saved the old file as %s\n", copy);
    return !needed || copy;
}

static bool file_apply(const struct setup *s, const json_t *step, const char *path, const char *old)
{
    const char *text = merged(s, step, path, old), *entries = json_get_text(step, "text");
    bool first = !json_object_get(s->kept, path);

    if (!text || strcmp(text, old) == 0)
        return text != NULL;
    if (first && json_object_get(s->host_files, path) && strstr(old, s->host) &&
        !setup_scope_is_known(s->cli, s->host, path))
        cli_say("%s already had an entry for %s. If you use other repositories on that server, run this "
                "command for each of them too.",
                path, s->host);
    if (!keep_once(s, path, old) ||
        !setup_file_write(&s->cli->arena, path, text, strcmp(entries, with_token(s, entries)) != 0))
        return false;
    printf("wrote %s\n", path);
    return true;
}

/* Runs a command's words without a shell. */
static bool command_run(const struct setup *s, const char *command)
{
    char *rest = arena_strdup(&s->cli->arena, command), *words[WORDS_MAX + 1] = { 0 };
    int status = 0, problem;
    pid_t child;

    for (unsigned n = 0; rest && n < WORDS_MAX; n++)
        words[n] = arena_strdup(&s->cli->arena,
                                with_token(s, setup_path_expand(&s->cli->arena, strsep(&rest, " "))));
    cli_print_line(arena_printf(&s->cli->arena, "$ %s", command));
    (void)fflush(stdout);
    check(words[0] != NULL);
    problem = rest ? E2BIG : posix_spawnp(&child, words[0], NULL, NULL, words, environ);
    if (!problem && waitpid(child, &status, 0) < 0)
        problem = errno;
    if (problem || status)
        cli_say("%s failed%s%s", words[0], problem ? ": " : "", problem ? strerror(problem) : "");
    return !problem && !status;
}

/* The client's own command edits its file. */
static bool command_apply(const struct setup *s, const json_t *step, const char *path, const char *old)
{
    if (!keep_once(s, path, old) || !command_run(s, json_get_text(step, "text")))
        return false;
    if (strstr(json_get_text(step, "text"), "{token}"))
        (void)chmod(path, 0600); /* some clients leave their token readable for everybody */
    return true;
}

static bool step_apply(const struct setup *s, const json_t *step)
{
    struct arena *a = &s->cli->arena;
    struct setup_change change = { .command = json_get_text(step, "text"),
                                   .syntax = json_get_text(step, "syntax") };
    struct stat about;

    if (!json_object_get(step, "path"))
        return command_run(s, change.command) && setup_journal_add(a, s->run, &change);
    change.path = setup_file_find(a, step);
    change.before = change.path ? setup_file_read(a, change.path) : NULL;
    if (!change.before)
        return false;
    change.existed = stat(change.path, &about) == 0;
    change.mode = change.existed ? about.st_mode & ACCESSPERMS : 0;
    if (!(has_type(step, "file") ? file_apply : command_apply)(s, step, change.path, change.before))
        return false;
    change.after = setup_file_read(a, change.path);
    return change.after &&
           (strcmp(change.after, change.before) == 0 || setup_journal_add(a, s->run, &change));
}

/* The client's file can have further sources that win over ours, such as the registry of an npm scope. They
 * stay, because our upstream may lack their packages. */
static bool other_sources_warn(const struct setup *s, const json_t *step)
{
    struct arena *a = &s->cli->arena;
    const char *path = json_object_get(step, "mark") ? setup_file_find(a, step) : NULL;
    const char *text = path ? setup_file_read(a, path) : NULL;
    const char *destination = text ? setup_lock_destination(a, text, step, s->site) : NULL;

    if (destination)
        cli_say_tamed("warning: %s also points to %.100s. Packages from that registry bypass Pantera and its "
                      "blocks. Remove that entry if '%s' has these packages.",
                      path, destination, s->source);
    return true;
}

/* Someone who publishes to a hosted repository still needs public packages to build. */
static bool only_publishes(const struct setup *s, bool publish)
{
    return publish && json_flag_at(s->client, "publishes_alone");
}

/* Files, and the commands of configure. The other commands are the user's to run. */
static void steps_choose(const struct setup *s, bool publish)
{
    json_t *step;
    size_t i;

    json_array_foreach (json_object_get(s->client, "configure"), i, step)
        if (!only_publishes(s, publish) && (has_type(step, "file") || has_type(step, "command")))
            json_array_append(s->steps, step);
    json_array_foreach (json_object_get(s->client, "publish"), i, step)
        if (publish && has_type(step, "file"))
            json_array_append(s->steps, step);
}

/* Calls `each` until it fails. Then the user gets the texts, to apply them by hand. */
static bool steps_do(const struct setup *s, bool (*each)(const struct setup *s, const json_t *step))
{
    const json_t *step;
    size_t i;

    json_array_foreach (s->steps, i, step)
        if (!each(s, step)) {
            texts_print(s, stderr);
            return false;
        }
    return true;
}

/* --- the token --- */

static void token_describe(const json_t *token, const json_t *scope, bool publish)
{
    const char *repository, *until = json_get_text(token, "expires_at"), *separator = "";
    const json_t *actions;

    printf("Created a token that can %s (", publish ? "install and publish" : "install");
    json_object_foreach ((json_t *)scope, repository, actions) {
        printf("%s%s '%s'", separator, json_array_size(actions) > 1 ? "read and write" : "read", repository);
        separator = ", ";
    }
    if (*until)
        printf("). It expires on %.*s.\n", (int)strcspn(until, "T"), until);
    else
        puts("). It never expires.");
    printf("To revoke it: pantera token revoke %s\n", json_get_text(token, "id"));
}

/* Prints the steps that are left to the user, and the warnings. */
static void rest_print(const struct setup *s, bool publish)
{
    if (only_publishes(s, publish)) {
        stage_print(s, stdout, "publish", s->steps);
        (void)fflush(stdout);
        cli_say("%s was set up only to publish, and its sources were not changed. To install from '%s' too, "
                "add it to a group that has a proxy, and run this command again.",
                json_get_text(s->client, "name"), s->repository);
        return;
    }
    stage_print(s, stdout, "configure", s->steps);
    stage_print(s, stdout, "install", s->steps);
    if (publish)
        stage_print(s, stdout, "publish", s->steps);
    (void)fflush(stdout);
    if (s->source && s->earlier_source && strcmp(s->source, s->earlier_source) != 0)
        cli_say_tamed("%s was set up to install from '%s', and now installs from '%s'.",
                      json_get_text(s->client, "name"), s->earlier_source, s->source);
    if (s->source)
        (void)steps_do(s, other_sources_warn);
    setup_locks_warn(&s->cli->arena, json_object_get(s->client, "configure"), s->site);
}

static int setup_apply(struct setup *s, const json_t *needed, bool publish)
{
    struct cli *cli = s->cli;
    json_t *request = json_in(&cli->arena, json_object()), *scope = json_deep_copy(needed), *token;
    json_int_t days = -1;
    char machine[256] = "";
    int code = CLI_OK;

    (void)gethostname(machine, sizeof machine - 1);
    json_object_set_new(request, "label",
                        json_sprintf("%s on %s", json_get_text(s->client, "name"), machine));
    json_object_set_new(request, "repositories", scope);
    if (!cli_option_days(cli, &days))
        return CLI_USAGE;
    if (days >= 0)
        json_object_set_new(request, "expiry_days", json_integer(days));
    steps_choose(s, publish);
    if (!steps_do(s, step_check))
        return CLI_FAILED;
    setup_scope_widen(cli, s->host, s->host_files, s->repository, scope);
    token = json_in(&cli->arena, cli_must(cli, "POST", "/auth/token/generate", json_incref(request), &code));
    if (!token)
        return code;
    s->token = json_get_text(token, "token");
    json_object_set_new(s->run, "tokens", json_pack("[s]", json_get_text(token, "id")));
    if (!steps_do(s, step_apply) || !setup_scope_remember(cli, s->host, s->host_files, s->repository, needed))
        code = CLI_FAILED;
    token_describe(token, scope, publish);
    printf("To restore your files: pantera setup --undo %s\n", json_get_text(s->client, "name"));
    cli->result =
        json_in(&cli->arena, json_pack("{s:s, s:s, s:O?, s:O}", "client", json_get_text(s->client, "name"),
                                       "token_id", json_get_text(token, "id"), "expires_at",
                                       json_object_get(token, "expires_at"), "repositories", scope));
    if (code)
        return code;
    rest_print(s, publish);
    return CLI_OK;
}

/* Keeps standard output free for JSON, also from what the client's own commands print. */
static int setup_apply_on_stderr(struct setup *s, const json_t *needed, bool publish)
{
    int output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);

    if (output < 0) {
        cli_say("cannot write the output: %s", strerror(errno));
        return CLI_FAILED;
    }
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    int code = setup_apply(s, needed, publish);
    (void)fflush(stdout);
    (void)dup2(output, STDOUT_FILENO);
    close(output);
    return code;
}

/* --- the command --- */

/* The client with that name or alias; the format's name means its usual client. NULL: the error was
 * printed. */
static const json_t *client_find(struct cli *cli, const json_t *answer, const char *name,
                                 const char *repository)
{
    const json_t *clients = json_object_get(answer, "clients"), *client;
    const char *wanted = text_lower(&cli->arena, name);
    struct strbuf names = strbuf_in(&cli->arena);
    size_t i;

    json_array_foreach (clients, i, client) {
        if (strcmp(json_get_text(client, "name"), wanted) == 0 ||
            merge_has_item(json_object_get(client, "aliases"), json_in(&cli->arena, json_string(wanted))))
            return client;
        strbuf_printf(&names, "%s%s", i ? ", " : "", json_get_text(client, "name"));
    }
    if (!names.length)
        cli_say("the server is older than this client; use the version of `pantera` that matches the server");
    else if (strcmp(json_get_text(answer, "format"), wanted) == 0)
        return json_array_get(clients, 0);
    else
        cli_say("'%s' is a %s repository, and '%s' cannot be set up for it; supported clients: %s",
                repository, json_get_text(answer, "type"), name, names.text);
    return NULL;
}

const char *setup_site_of(struct arena *a, const json_t *answer)
{
    const char *url = json_get_text(answer, "url");
    const char *address = url_after_scheme(url);
    const char *site = address ? address : url;
    const char *repository = strrchr(site, '/');

    return repository ? arena_strndup(a, site, (size_t)(repository - site)) : site;
}

static const char *host_of(struct arena *a, const json_t *answer)
{
    const char *site = setup_site_of(a, answer);

    return arena_strndup(a, site, strcspn(site, "/"));
}

/* `pantera setup --undo` accepts each name of the client, and its format. */
static json_t *run_describe(const struct setup *s, const json_t *answer)
{
    json_t *names = json_pack("[s, s]", json_get_text(s->client, "name"), json_get_text(answer, "format"));

    json_array_extend(names, json_object_get(s->client, "aliases"));
    return json_in(&s->cli->arena, json_pack("{s:o, s:s, s:s}", "names", names, "repository", s->repository,
                                             "host", s->host));
}

/* `group`: the one that the clients of a hosted repository should install from if they can, or NULL. */
static const json_t *answer_get(struct cli *cli, const char *repository, const char *group, int *ret_code)
{
    const char *rest =
        group ? arena_printf(&cli->arena, "/setup?group=%s", cli_escape(cli, group)) : "/setup";

    return json_in(&cli->arena,
                   cli_must(cli, "GET", cli_path(cli, "repositories", repository, rest), NULL, ret_code));
}

static int client_set_up(struct cli *cli, char **argv)
{
    struct arena *a = &cli->arena;
    bool publish = cli_option(cli, "publish") != NULL;
    int code = CLI_OK;
    const json_t *answer = answer_get(cli, argv[1], NULL, &code);

    if (!answer)
        return code;
    struct setup s = { .cli = cli,
                       .repository = argv[1],
                       .host = host_of(a, answer),
                       .site = setup_site_of(a, answer),
                       .sources = sources_of(cli, argv[1], answer),
                       .client = client_find(cli, answer, argv[0], argv[1]),
                       .steps = json_in(a, json_array()),
                       .host_files = json_in(a, json_object()),
                       .kept = json_in(a, json_object()),
                       .token = "TOKEN" };
    if (!s.client)
        return CLI_USAGE;
    s.run = run_describe(&s, answer);
    s.earlier_source = json_object_get(s.client, "default_source") ? setup_journal_source(a, s.run) : NULL;
    if (s.earlier_source) {
        answer = answer_get(cli, argv[1], s.earlier_source, &code);
        s.client = answer ? client_find(cli, answer, argv[0], argv[1]) : NULL;
        if (!s.client)
            return answer ? CLI_USAGE : code;
    }
    if (cli_option(cli, "print")) {
        if (cli->json)
            cli_print_json(s.client);
        else
            texts_print(&s, stdout);
        return CLI_OK;
    }
    bool is_hosted = strcmp(json_get_text(answer, "kind"), "hosted") == 0;
    s.source = is_hosted ? json_string_at(s.client, "default_source") : s.repository;
    json_object_set_new(s.run, "source",
                        s.source && !only_publishes(&s, publish) ? json_string(s.source) : json_null());
    const json_t *scope = json_object_get(json_object_get(answer, "scopes"), publish ? "publish" : "install");
    if (scope)
        return cli->json ? setup_apply_on_stderr(&s, scope, publish) : setup_apply(&s, scope, publish);
    cli_say("%s", json_get_text(json_array_get(json_object_get(s.client, "publish"), 0), "text"));
    return CLI_FAILED;
}

/* Undoing needs no server, because the server of a trial may be gone. */
int cli_setup(struct cli *cli, int argc, char **argv)
{
    if (cli_option(cli, "undo")) {
        if (!cli_option(cli, "print") && !cli_option(cli, "publish") && !cli_option(cli, "expires"))
            return setup_undo(cli, argc, argv);
        cli_say("--undo cannot be combined with --print, --publish or --expires");
        return CLI_USAGE;
    }
    if (argc < 2) {
        cli_say("too few arguments; expected: CLIENT REPOSITORY");
        cli_say("see `pantera help setup`");
        return CLI_USAGE;
    }
    int code = cli->token ? CLI_OK : cli_sign_in(cli); /* the quick start has signed in */
    return code == CLI_OK ? client_set_up(cli, argv) : code;
}
