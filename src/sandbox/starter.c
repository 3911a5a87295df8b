/* SPDX-License-Identifier: Apache-2.0 */
/* The starter: a fresh copy of the program that has never seen a secret or a foreign byte. It forks the
 * helpers, which is much cheaper than loading the program for each, and lets them share its memory. Its
 * standard input is the socket to the server, and it ends when that closes. */
#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/sandbox/internal.h"

extern char etext, edata, end; /* the linker's bounds of the program's code and data: end(3) */

uint64_t program_fingerprint(void)
{
    const uintptr_t origin = (uintptr_t)program_fingerprint;
    const char *const bounds[] = { &etext, &edata, &end };
    uint64_t hash = hash_text(PANTERA_VERSION);

    for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
        hash = hash * 1000003 + ((uintptr_t)bounds[i] - origin);
    return hash;
}

/* These libraries open files when they are first used, which a helper cannot. What they load stays loaded. */
static void libraries_prepare(void)
{
    unsigned char digest[32];

    digester_free(digester_new(~0u));                 /* OpenSSL's configuration */
    check(blake2b_256_of_file(-1, digest) == ERR_IO); /* libsodium */
    json_object_seed(0);                              /* /dev/urandom */
    tzset();                                          /* dates in zip files */
    /* NOLINTNEXTLINE(bugprone-unused-return-value): the call loads a module. */
    (void)iconv_open("UTF-8", "UTF-16LE"); /* names in archives */
}

/* When memory runs out, the kernel then ends a helper and not the server, unless it ends the whole cgroup. */
static void oom_prefer(void)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (fd < 0)
        return;
    ssize_t written = write(fd, "1000", 4);
    (void)written; /* the limits of each helper hold without it */
    close(fd);
}

static void starter_prepare(void)
{
    /* These signals can go to all processes of the service, and the server still finishes its requests. */
    static const int ignored[] = { SIGINT, SIGTERM, SIGHUP, SIGPIPE };

    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        signal(ignored[i], SIG_IGN);
    oom_prefer();
    prctl(PR_SET_NAME, SANDBOX_PROGRAM);
    prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    mallopt(M_MMAP_THRESHOLD, 1 << 20); /* as in the server: freed memory returns to the system */
    mallopt(M_TRIM_THRESHOLD, 1 << 20);
    json_prepare();
    libraries_prepare();
}

static void fork_serve(struct parcel *p)
{
    const pid_t starter = getpid();
    int socket = -1, notes = -1;
    bool large = false;
    uint64_t memory_bytes = 0;

    parcel_bool(p, &large);
    PARCEL_NUMBER(p, memory_bytes);
    parcel_descriptor(p, &socket);
    parcel_descriptor(p, &notes);
    pid_t pid = parcel_turn(p) ? fork() : -1;
    if (pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != starter || dup2(socket, STDIN_FILENO) < 0 ||
            dup2(notes, STDOUT_FILENO) < 0 || dup2(notes, STDERR_FILENO) < 0 || close(socket) || close(notes))
            _exit(EXIT_NOT_CONFINED);
        helper_main(large, memory_bytes);
    }
    pid = pid < 0 ? -errno : pid;
    PARCEL_NUMBER(p, pid);
}

static void end_serve(struct parcel *p)
{
    pid_t pid = 0;
    int status = -1;
    struct rusage usage = { 0 };

    PARCEL_NUMBER(p, pid);
    /* wait4 fails for a helper of an earlier starter, whose number another process can have by now. */
    if (parcel_turn(p) && wait4(pid, &status, WNOHANG, &usage) == 0 && kill(pid, SIGKILL) == 0)
        wait4(pid, &status, 0, &usage);
    PARCEL_NUMBER(p, status);
    PARCEL_NUMBER(p, usage.ru_maxrss);
}

void sandbox_main(void)
{
    static struct parcel p = { .socket = STDIN_FILENO };
    uint64_t fingerprint = program_fingerprint();
    struct arena a;

    starter_prepare();
    if (!confine_prepare())
        _exit(EXIT_NOT_CONFINED);
    arena_init(&a);
    PARCEL_NUMBER(&p, fingerprint);
    while (parcel_turn(&p)) {
        enum starter_request request = STARTER_END;
        parcel_begin(&p, &a, SIZE_MAX, 0);
        PARCEL_BELOW(&p, request, STARTER_REQUESTS);
        (request == STARTER_FORK ? fork_serve : end_serve)(&p);
        arena_reset(&a);
    }
    _exit(EXIT_SUCCESS);
}
