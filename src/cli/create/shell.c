/* SPDX-License-Identifier: Apache-2.0 */
/* Runs shell commands side by side, with a time limit (shell.h). Each command writes into a file in memory,
 * so that none of them waits for a reader. */
#include "src/cli/create/shell.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pantera/base/clock.h"

enum { OUTPUT_BYTES = 256 << 10, POLL_US = 5000 };

struct child {
    pid_t pid; /* also of its process group; 0: it has not started */
    int output;
};

static struct child child_start(struct arena *a, const char *command)
{
    char *const arguments[] = { arena_strdup(a, "sh"), arena_strdup(a, "-c"), arena_strdup(a, command),
                                NULL };
    struct child child = { .output = memfd_create("output", MFD_CLOEXEC) };
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;

    if (child.output < 0)
        return child;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, child.output, STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    if (posix_spawn(&child.pid, "/bin/sh", &files, &attributes, arguments, environ) != 0)
        child.pid = 0;
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    return child;
}

/* False: the deadline has passed, and the child was killed. */
static bool child_wait(pid_t pid, uint64_t deadline_ms, int *ret_status)
{
    while (waitpid(pid, ret_status, WNOHANG) == 0) {
        if (clock_mono_ms() >= deadline_ms) {
            (void)kill(-pid, SIGKILL);
            (void)waitpid(pid, ret_status, 0);
            return false;
        }
        usleep(POLL_US);
    }
    return true;
}

/* The output of a failed command is dropped, because error messages contain links to manuals. */
static const char *child_finish(struct arena *a, struct child child, uint64_t deadline_ms)
{
    const char *text = "";
    int status = -1;

    if (child.pid != 0 && !child_wait(child.pid, deadline_ms, &status)) {
        text = NULL;
    } else if (status == 0) {
        char *bytes = arena_alloc(a, OUTPUT_BYTES + 1);
        if (pread(child.output, bytes, OUTPUT_BYTES, 0) > 0)
            text = bytes;
    }
    if (child.output >= 0)
        close(child.output);
    return text;
}

const char **shell_run_all(struct arena *a, const char *const *commands, size_t count, unsigned timeout_ms)
{
    struct child *children = arena_alloc(a, (count + 1) * sizeof *children);
    const char **outputs = (const char **)arena_alloc(a, (count + 1) * sizeof *outputs);
    uint64_t deadline_ms = clock_mono_ms() + timeout_ms;

    for (size_t i = 0; i < count; i++)
        children[i] = child_start(a, commands[i]);
    for (size_t i = 0; i < count; i++)
        outputs[i] = child_finish(a, children[i], deadline_ms);
    return outputs;
}
