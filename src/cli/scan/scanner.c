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
#include "pantera/base/limits.h"
#include "pantera/base/typed.h"
#include "src/cli/scan/scan.h"

#define REPORT_MAX MIB(64)
enum { POLL_MS = 20, LOG_TAIL_BYTES = 2000, OPEN_FOLDERS_MAX = 16 };

const struct scan_tool *scan_tool_find(const char *name)
{
    static const struct scan_tool tools[] = {
        { "syft", false, { "scan", "--output=cyclonedx-json" }, "oci-dir:", NULL },
        { "grype", true, { "--output=cyclonedx-json" }, "oci-dir:", NULL },
        { "trivy", true, { "image", "--format=cyclonedx", "--scanners=vuln" }, "--input=", "--timeout" },
    };

    for (size_t i = 0; i < sizeof tools / sizeof *tools; i++)
        if (strcmp(tools[i].name, name) == 0)
            return &tools[i];
    return NULL;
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

static char **tool_arguments(const struct scanner *s, struct arena *a, const char *layout)
{
    enum { OWN_MAX = 8 };
    char **list = (char **)arena_alloc(a, (OWN_MAX + json_array_size(s->arguments)) * sizeof *list);
    char **next = list;

    *next++ = arena_strdup(a, s->program);
    for (const char *const *word = s->tool->arguments; *word; word++)
        *next++ = arena_strdup(a, *word);
    *next++ = arena_printf(a, "%s%s", s->tool->layout_prefix, layout);
    if (s->tool->timeout_option)
        *next++ = arena_printf(a, "%s=%lldms", s->tool->timeout_option, (long long)s->timeout_ms);
    for (size_t i = 0; i < json_array_size(s->arguments); i++)
        *next++ = arena_strdup(a, json_string_value(json_array_get(s->arguments, i)));
    return list;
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
            strncmp(*entry, "TMPDIR=", strlen("TMPDIR=")) != 0)
            *next++ = *entry;
    *next++ = arena_strdup(a, "NO_COLOR=1");
    *next = arena_printf(a, "TMPDIR=%s", s->folder);
    return list;
}

struct tool_files {
    const char *layout, *report, *log;
};

static enum err tool_start(struct scanner *s, struct arena *a, const struct tool_files *files,
                           struct why *why)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, files->report, O_WRONLY | O_CREAT, 0600);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, files->log, O_WRONLY | O_CREAT, 0600);
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    int error = posix_spawnp(&s->pid, s->program, &actions, &attributes, tool_arguments(s, a, files->layout),
                             tool_environment(s, a));
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    if (error == 0)
        return OK;
    s->pid = 0;
    s->is_unusable = true;
    return fail(why, ERR_IO, "cannot run %s: %s; install it, or give its path with --program", s->program,
                strerror(error));
}

static enum err tool_wait(struct scanner *s, struct why *why)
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
        return fail(why, ERR_IO, "%s was ended by signal %d", s->tool->name, WTERMSIG(status));
    if (WEXITSTATUS(status) != 0)
        return fail(why, ERR_IO, "%s exited with %d", s->tool->name, WEXITSTATUS(status));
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
        return fail(why, ERR_IO, "the tool wrote no report to its standard output");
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

enum err scanner_run(struct scanner *s, struct arena *a, const json_t *target, struct scan_report *ret,
                     struct why *why)
{
    const char *parent = getenv("TMPDIR");

    if (!parent || !*parent)
        parent = "/tmp";
    s->folder = mkdtemp(arena_printf(a, "%s/pantera-scan-XXXXXX", parent));
    if (!s->folder) {
        s->is_unusable = true;
        return fail(why, ERR_IO, "cannot make a folder in %s: %s; set TMPDIR", parent, strerror(errno));
    }
    const struct tool_files files = {
        .layout = arena_printf(a, "%s/image", s->folder),
        .report = arena_printf(a, "%s/report", s->folder),
        .log = arena_printf(a, "%s/log", s->folder),
    };
    enum err e = scan_pull(s->cli, a, target, files.layout, why);
    if (e == OK)
        e = tool_start(s, a, &files, why);
    if (e == OK)
        e = tool_wait(s, why);
    if (e == OK)
        e = report_read(a, files.report, ret, why);
    if (e != OK)
        log_tail_say(s, files.log);
    folder_remove(s);
    return e;
}
