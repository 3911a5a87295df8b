/* SPDX-License-Identifier: Apache-2.0 */
/* Runs markdown_parse in a child process, which a timer ends when its processor time is used up. A slow or
 * crashing parser then fails one request, and never the node. The child reads the text from its standard
 * input and writes the tree to its standard output. Both are files in memory, so neither side waits for a
 * pipe. */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "pantera/base/portable.h"
#include "pantera/parse/markdown.h"

enum { WALL_SECONDS_MOST = 10 }; /* for a machine so busy that the child gets no processor time */

/* --- the child --- */

void markdown_main(void)
{
    const struct itimerval budget = { .it_value.tv_usec = MARKDOWN_CPU_MS * 1000L };
    if (setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 }) || setitimer(ITIMER_PROF, &budget, NULL))
        _exit(EXIT_FAILURE);
    alarm(WALL_SECONDS_MOST);
    char *text = malloc(MARKDOWN_TEXT_BYTES);
    ssize_t size = text ? pread(STDIN_FILENO, text, MARKDOWN_TEXT_BYTES, 0) : -1;
    json_t *tree = size < 0 ? NULL : markdown_parse(text, (size_t)size);
    bool written = tree && json_dumpf(tree, stdout, JSON_COMPACT) == 0 && fflush(stdout) == 0;
    _exit(written ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* --- the parent --- */

/* The child gets no other descriptors, and no environment but the path to its libraries, because the node's
 * environment holds secrets. Returns 0 or an errno value. */
static int child_start(int input, int output, pid_t *ret_pid)
{
    static char program[] = MARKDOWN_PROGRAM;
    char *arguments[] = { program, NULL }, *environment[] = { NULL, NULL };
    posix_spawn_file_actions_t files;
    posix_spawnattr_t options;
    sigset_t none, all;
    char launcher[PATH_MAX];

    for (char **entry = environ; *entry; entry++)
        if (strncmp(*entry, "LD_LIBRARY_PATH=", strlen("LD_LIBRARY_PATH=")) == 0)
            environment[0] = *entry;
    sigemptyset(&none);
    sigfillset(&all);
    check(!posix_spawnattr_init(&options) && !posix_spawnattr_setsigmask(&options, &none) &&
          !posix_spawnattr_setsigdefault(&options, &all) &&
          !posix_spawnattr_setflags(&options, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF) &&
          !posix_spawn_file_actions_init(&files));
    /* In the portable archive, the running file is the dynamic linker. */
    const char *file = portable_path("bin/panterad", launcher) ? launcher : "/proc/self/exe";
    int error = posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
    if (!error)
        error = posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    if (!error)
        error = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    if (!error)
        error = posix_spawn(ret_pid, file, &files, &options, arguments, environment);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&options);
    return error;
}

/* NULL: the child ended before it had written a whole tree. */
static json_t *tree_load(int output)
{
    off_t size = lseek(output, 0, SEEK_END);
    void *bytes = size > 0 ? mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, output, 0) : MAP_FAILED;
    if (bytes == MAP_FAILED)
        return NULL;
    json_t *tree = json_loadb(bytes, (size_t)size, 0, NULL);
    munmap(bytes, (size_t)size);
    return tree;
}

static enum err child_run(int input, int output, json_t **ret_tree, struct why *why)
{
    pid_t pid = 0;
    int error = child_start(input, output, &pid);
    if (error)
        return fail(why, ERR_UNAVAILABLE, "the Markdown parser could not be started: %s", strerror(error));
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    json_t *tree = tree_load(output);
    if (!tree)
        return fail(why, ERR_TOO_BIG,
                    "the text is too complex: at most %d elements, %d levels, %d MiB of texts and addresses "
                    "and %d ms of processor time are allowed",
                    MARKDOWN_ELEMENTS, MARKDOWN_DEPTH, MARKDOWN_TREE_BYTES >> 20, MARKDOWN_CPU_MS);
    *ret_tree = tree;
    return OK;
}

enum err markdown_read(const char *text, size_t size, json_t **ret_tree, struct why *why)
{
    if (size > MARKDOWN_TEXT_BYTES)
        return fail(why, ERR_TOO_BIG, "the text is longer than %d MiB", MARKDOWN_TEXT_BYTES >> 20);
    int input = memfd_create("markdown", MFD_CLOEXEC), output = memfd_create("tree", MFD_CLOEXEC);
    enum err e = input < 0 || output < 0 || write(input, text, size) != (ssize_t)size
                     ? fail(why, ERR_UNAVAILABLE, "no file for the Markdown parser: %s", strerror(errno))
                     : child_run(input, output, ret_tree, why);
    if (input >= 0)
        close(input);
    if (output >= 0)
        close(output);
    return e;
}
