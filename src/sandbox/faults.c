/* SPDX-License-Identifier: Apache-2.0 */
/* The fault points "sandbox.JOB" (fault.h). While one is set, that job misbehaves in repositories whose name
 * ends with a suffix below, so one node can show each fault beside repositories that work. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "pantera/base/fault.h"
#include "pantera/base/text.h"
#include "src/sandbox/internal.h"

static void segfault(void)
{
    volatile char *page = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    *page = 0;
}

static void loop(void)
{
    for (;;)
        continue;
}

static void allocate(void)
{
    struct arena a;

    arena_init(&a);
    arena_alloc(&a, MIB(4096));
    arena_release(&a);
}

/* If one of the next three calls succeeds, the job continues and succeeds, which fails the test. */
static void file_open(void)
{
    check(open("/dev/null", O_RDONLY | O_CLOEXEC) >= 0);
}

static void socket_make(void)
{
    check(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) >= 0);
}

static void program_start(void)
{
    execl("/", "/", (char *)NULL);
    check(errno == EACCES); /* the kernel has looked at the folder, so the call was allowed */
}

/* The job continues and succeeds only if the filter answers these calls like a kernel that lacks them. */
static void probe(void)
{
    static const long calls[] = { SYS_prctl, SYS_sched_getaffinity, SYS_prlimit64, SYS_statx };

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        check(syscall(calls[i], 0L, 0L, 0L, 0L, 0L) < 0 && errno == ENOSYS);
}

/* The server takes this for a lack of resources, and does not blame the input. */
static void starve(void)
{
    _exit(EXIT_NOT_CONFINED);
}

static void garble(void)
{
    check(write(STDIN_FILENO, "not a parcel", 12) == 12);
}

static const struct {
    const char *suffix;
    void (*commit)(void);
} faults[] = {
    { "-segfault", segfault },  { "-abort", abort },    { "-loop", loop },
    { "-allocate", allocate },  { "-open", file_open }, { "-socket", socket_make },
    { "-exec", program_start }, { "-garble", garble },  { "-probe", probe },
    { "-starve", starve },
};

unsigned fault_choose(const struct sandbox_job *job, const char *repo)
{
    char point[48];

    if (!__atomic_load_n(&faults_armed, __ATOMIC_RELAXED))
        return 0;
    snprintf(point, sizeof point, "sandbox.%s", job->name);
    for (unsigned i = 0; i < sizeof faults / sizeof *faults; i++)
        if (text_has_suffix(repo, faults[i].suffix) && fault(point))
            return i + 1;
    return 0;
}

void fault_commit(unsigned fault)
{
    if (fault)
        faults[fault - 1].commit();
}
