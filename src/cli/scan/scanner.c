/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a scanner on one image in a temporary folder. The tool gets the folder's path as an argument, and no
 * name that another user has chosen. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/scan/scan.h"

#define REPORT_MAX MIB(64)
enum { POLL_MS = 20, LOG_TAIL_BYTES = 2000, OPEN_FOLDERS_MAX = 16 };

static const char *folder_path(const struct scanner *s, struct arena *a, const char *name)
{
    return arena_printf(a, "%s/%s", s->folder, name);
}

/* --- cleaning up --- */

static int entry_remove(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)remove(path); /* goes on, to free as much as it can */
    return 0;
}

static void folder_remove(struct scanner *s)
{
    if (!s->folder)
        return;
    (void)nftw(s->folder, entry_remove, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS);
    if (access(s->folder, F_OK) == 0)
        cli_say("warning: cannot remove %s", s->folder);
    s->folder = NULL;
}

/* Ends the whole group, because the program can be a script around the tool. */
static void tool_kill(struct scanner *s)
{
    if (!s->pid)
        return;
    (void)kill(-s->pid, SIGKILL);
    (void)waitpid(s->pid, NULL, 0);
    s->pid = 0;
}

/* Runs on the loop, which each request and each pause turns. */
static void on_signal(uv_signal_t *handle, int number)
{
    tool_kill(handle->data);
    folder_remove(handle->data);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
    _exit(128 + number); /* The first process of a container survives its own signal. */
}

void scanner_open(struct scanner *s)
{
    static const int numbers[SCANNER_SIGNALS] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };

    s->settings = scan_settings_take(s->cli, s->tool);
    for (char **entry = environ; *entry; entry++)
        if (scan_tool_may_filter_by(s->tool, *entry))
            cli_say("warning: %s will run without %.*s, because that variable could hide findings from the "
                    "report. To ignore a finding, use `pantera allow --finding`",
                    s->tool->name, (int)strcspn(*entry, "="), *entry);
    for (size_t i = 0; i < SCANNER_SIGNALS; i++) {
        struct sigaction former;
        uv_signal_init(&s->cli->loop.uv, &s->signals[i]);
        s->signals[i].data = s;
        if (sigaction(numbers[i], NULL, &former) == 0 && former.sa_handler != SIG_IGN) /* as under nohup */
            uv_signal_start(&s->signals[i], on_signal, numbers[i]);
    }
}

void scanner_close(struct scanner *s)
{
    for (size_t i = 0; i < SCANNER_SIGNALS; i++)
        uv_close((uv_handle_t *)&s->signals[i], NULL);
    uv_run(&s->cli->loop.uv, UV_RUN_NOWAIT);
}

/* --- the process --- */

/* One run of the tool. */
struct tool_call {
    char **arguments;
    size_t count;
    const char *output; /* a name in the folder */
};

static void call_add(struct tool_call *call, struct arena *a, const char *argument)
{
    call->arguments[call->count++] = arena_strdup(a, argument);
}

/* Has room for the time limit and all of the user's arguments. */
static struct tool_call call_new(const struct scanner *s, struct arena *a, const char *const *arguments,
                                 const char *output)
{
    size_t room = SCAN_ARGUMENTS_MAX + 2 + json_array_size(s->arguments);
    struct tool_call call = { (char **)arena_alloc(a, room * sizeof(char *)), .output = output };

    call_add(&call, a, s->program);
    for (; *arguments; arguments++)
        call_add(&call, a, text_replace(a, *arguments, "{folder}", s->tool_folder));
    return call;
}

static struct tool_call scan_call(const struct scanner *s, struct arena *a)
{
    struct tool_call call = call_new(s, a, s->tool->arguments, "report");

    if (s->tool->timeout_option)
        call_add(&call, a, arena_printf(a, "%s=%lldms", s->tool->timeout_option, (long long)s->timeout_ms));
    for (size_t i = 0; i < json_array_size(s->arguments); i++)
        call_add(&call, a, json_string_value(json_array_get(s->arguments, i)));
    return call;
}

static struct tool_call details_call(const struct scanner *s, struct arena *a)
{
    struct tool_call call = call_new(s, a, s->tool->details_arguments, SCAN_DETAILS);
    const char *option = s->tool->database_option, *previous = "";

    for (size_t i = 0; i < json_array_size(s->arguments); i++) {
        const char *argument = json_string_value(json_array_get(s->arguments, i));
        if (strncmp(argument, option, strlen(option)) == 0 || strcmp(previous, option) == 0)
            call_add(&call, a, argument);
        previous = argument;
    }
    return call;
}

/* Leaves out our credentials. The tool unpacks layers into our folder, so a killed one leaves no files. */
static char **tool_environment(const struct scanner *s, struct arena *a)
{
    size_t count = 0;

    while (environ[count])
        count++;
    char **list = (char **)arena_alloc(a, (count + 3) * sizeof *list), **next = list;
    for (char **entry = environ; *entry; entry++)
        if (strncmp(*entry, "PANTERA_", strlen("PANTERA_")) != 0 &&
            strncmp(*entry, "TMPDIR=", strlen("TMPDIR=")) != 0 && !scan_tool_may_filter_by(s->tool, *entry))
            *next++ = *entry;
    *next++ = arena_strdup(a, "NO_COLOR=1");
    *next = arena_printf(a, "TMPDIR=%s", s->folder);
    return list;
}

static enum err tool_start(struct scanner *s, struct arena *a, const struct tool_call *call, struct why *why)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, folder_path(s, a, call->output),
                                     O_WRONLY | O_CREAT, 0600);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, folder_path(s, a, "log"),
                                     O_WRONLY | O_CREAT | O_APPEND, 0600);
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    int error =
        posix_spawnp(&s->pid, s->program, &actions, &attributes, call->arguments, tool_environment(s, a));
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    if (error == 0)
        return OK;
    s->pid = 0;
    s->is_unusable = true;
    return fail(why, ERR_IO, "cannot run %s: %s; install it, or specify its path with --program", s->program,
                strerror(error));
}

static enum err tool_wait(struct scanner *s, bool *ret_is_end_of_life, struct why *why)
{
    uint64_t end_ms = clock_mono_ms() + (uint64_t)s->timeout_ms;
    char limit[TYPED_DURATION_ROOM];
    int status = 0;
    pid_t ended;

    while ((ended = waitpid(s->pid, &status, WNOHANG)) == 0 && clock_mono_ms() < end_ms)
        cli_pause(s->cli, POLL_MS);
    if (ended == 0) {
        tool_kill(s);
        return fail(why, ERR_IO, "%s took longer than --timeout %s", s->tool->name,
                    typed_duration_text(s->timeout_ms, limit));
    }
    s->pid = 0;
    if (ended < 0)
        return fail(why, ERR_IO, "cannot wait for %s: %s", s->tool->name, strerror(errno));
    if (WIFSIGNALED(status))
        return fail(why, ERR_IO, "%s was killed by signal %d", s->tool->name, WTERMSIG(status));
    *ret_is_end_of_life = WEXITSTATUS(status) != 0 && WEXITSTATUS(status) == s->tool->end_of_life_status;
    if (WEXITSTATUS(status) != 0 && !*ret_is_end_of_life)
        return fail(why, ERR_IO, "%s exited with status %d", s->tool->name, WEXITSTATUS(status));
    return OK;
}

/* --- its output --- */

static void log_tail_say(const struct scanner *s, const char *path)
{
    FILE *file = fopen(path, "re");
    char line[LOG_TAIL_BYTES + 1];

    if (!file)
        return;
    (void)fseek(file, -LOG_TAIL_BYTES, SEEK_END); /* A shorter log is read from its start. */
    while (fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = 0;
        for (char *tab = line; (tab = strchr(tab, '\t'));)
            *tab = ' ';
        cli_tame(line);
        cli_say("  %s: %s", s->tool->name, line);
    }
    (void)fclose(file);
}

static enum err report_read(struct arena *a, const char *path, struct scan_report *ret, struct why *why)
{
    struct stat status;

    if (stat(path, &status) != 0 || status.st_size == 0)
        return fail(why, ERR_IO, "the scanner did not write a report to standard output");
    size_t size = (size_t)status.st_size;
    if (size > REPORT_MAX)
        return fail(why, ERR_TOO_BIG, "the report is larger than 64 MiB");
    FILE *file = fopen(path, "re");
    if (!file)
        return fail(why, ERR_IO, "cannot open the report: %s", strerror(errno));
    char *text = arena_alloc(a, size);
    *ret = (struct scan_report){ text, fread(text, 1, size, file) };
    (void)fclose(file);
    return ret->size == size ? OK : fail(why, ERR_IO, "cannot read the report");
}

/* Borrowed from the arena. NULL: the tool has given none, as a script around it may do. */
static const json_t *details_read(struct scanner *s, struct arena *a)
{
    if (*s->tool->details_arguments) {
        const struct tool_call call = details_call(s, a);
        struct why why;
        bool unused;
        if (tool_start(s, a, &call, &why) != OK || tool_wait(s, &unused, &why) != OK)
            return NULL;
    }
    return json_in(a, json_load_file(folder_path(s, a, SCAN_DETAILS), JSON_ALLOW_NUL, NULL));
}

/* Leaves a report that is not JSON to the server, which reads XML too, and names what is wrong. */
static void report_complete(struct scanner *s, struct arena *a, bool is_end_of_life,
                            struct scan_report *report)
{
    json_t *document = json_in(a, json_read_foreign(report->text, report->size, 0, NULL));

    if (!json_is_object(document))
        return;
    const json_t *details = details_read(s, a);
    if (details)
        s->tool->details_add(a, document, details);
    else
        cli_say("  warning: %s did not report scan metadata, such as the age of its vulnerability database",
                s->tool->name);
    if (is_end_of_life)
        report_mark_frozen(document, SCAN_FROZEN_DISTRIBUTION);
    report->text = json_text(a, json_incref(document));
    report->size = strlen(report->text);
}

static bool file_write(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    if (!file)
        return false;
    bool is_written = fputs(text, file) >= 0;
    return fclose(file) == 0 && is_written;
}

static enum err tool_run(struct scanner *s, struct arena *a, struct scan_report *ret, struct why *why)
{
    const struct tool_call call = scan_call(s, a);
    bool is_end_of_life = false;

    if (!file_write(folder_path(s, a, SCAN_EMPTY_FILE), "") ||
        !file_write(folder_path(s, a, SCAN_SETTINGS), s->settings))
        return fail(why, ERR_IO, "cannot write to %s: %s", s->folder, strerror(errno));
    enum err e = tool_start(s, a, &call, why);
    if (e == OK)
        e = tool_wait(s, &is_end_of_life, why);
    if (e == OK)
        e = report_read(a, folder_path(s, a, call.output), ret, why);
    if (e == OK && s->tool->details_add)
        report_complete(s, a, is_end_of_life, ret);
    return e;
}

enum err scanner_run(struct scanner *s, struct arena *a, const json_t *target, struct scan_report *ret,
                     struct why *why)
{
    const char *parent = getenv("TMPDIR");

    if (!parent || !*parent)
        parent = "/tmp";
    s->folder = mkdtemp(arena_printf(a, "%s/pantera-scan-XXXXXX", parent));
    if (!s->folder) {
        s->is_unusable = true;
        return fail(why, ERR_IO, "cannot create a folder in %s: %s; set TMPDIR", parent, strerror(errno));
    }
    /* The tools take these characters for the start of a digest, a tag or another path. */
    int alias = strpbrk(s->folder, "@:,") ? open(s->folder, O_PATH | O_CLOEXEC) : -1;
    s->tool_folder = alias < 0 ? s->folder : arena_printf(a, "/proc/%d/fd/%d", (int)getpid(), alias);
    enum err e = scan_pull(s->cli, a, target, folder_path(s, a, SCAN_LAYOUT), why);
    if (e == OK)
        e = tool_run(s, a, ret, why);
    if (e != OK)
        log_tail_say(s, folder_path(s, a, "log"));
    if (alias >= 0)
        close(alias);
    folder_remove(s);
    return e;
}
