/* SPDX-License-Identifier: Apache-2.0 */
/* Drops a helper process's access to files, the network and everything else that parsing does not need. That
 * requires neither root nor namespaces, so it also works in a restricted pod and under a system call filter
 * of systemd. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "pantera/base/spool.h"
#include "src/sandbox/internal.h"

#define MEMORY_USUAL MIB(1536)
#define MEMORY_LARGE MIB(3072)
enum { DESCRIPTORS_MAX = 4096, INSTRUCTIONS_MAX = 512 };

static struct sock_filter instructions[INSTRUCTIONS_MAX];
static struct sock_fprog filter = { .filter = instructions };

/* libseccomp leaves out the calls that an architecture lacks. */
static const int allowed[] = {
    /* descriptors that the helper has, and files in memory for nested archives */
    SCMP_SYS(recvmsg), SCMP_SYS(read), SCMP_SYS(pread64), SCMP_SYS(write), SCMP_SYS(writev),
    SCMP_SYS(pwrite64), SCMP_SYS(lseek), SCMP_SYS(close), SCMP_SYS(fstat), SCMP_SYS(fstatfs),
    SCMP_SYS(memfd_create),
    /* memory; qsort asks sysinfo how much there is */
    SCMP_SYS(brk), SCMP_SYS(munmap), SCMP_SYS(mremap), SCMP_SYS(madvise), SCMP_SYS(sysinfo),
    /* clocks, locks, and seeds of hash tables */
    SCMP_SYS(clock_gettime), SCMP_SYS(gettimeofday), SCMP_SYS(time), SCMP_SYS(futex), SCMP_SYS(sched_yield),
    SCMP_SYS(getrandom), SCMP_SYS(getpid), SCMP_SYS(gettid),
    /* the timer's signal, and the end */
    SCMP_SYS(rt_sigreturn), SCMP_SYS(rt_sigprocmask), SCMP_SYS(restart_syscall), SCMP_SYS(exit),
    SCMP_SYS(exit_group)
};

/* Honest code makes these calls and can do without them, so they fail and the helper continues. The log asks
 * whether it writes to a terminal. abort() tries a signal, and then ends with a bad instruction. */
static const int refused[] = { SCMP_SYS(ioctl), SCMP_SYS(tgkill), SCMP_SYS(rt_sigaction) };

/* Some versions of glibc and other allocators try these calls, and do without them on a kernel that lacks
 * them: to name memory, to count processors, to read a limit, and as a newer fstat. */
static const int absent[] = { SCMP_SYS(prctl), SCMP_SYS(sched_getaffinity), SCMP_SYS(prlimit64),
                              SCMP_SYS(statx) };

bool confine_is_possible(void)
{
    /* A kernel with filters tries to read this one. */
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL, 0, 0) < 0 && errno == EFAULT;
}

static bool rules_add(scmp_filter_ctx rules)
{
    const struct scmp_arg_cmp no_code = SCMP_A2(SCMP_CMP_MASKED_EQ, PROT_EXEC, 0);
    const struct scmp_arg_cmp of_descriptor = SCMP_A3(SCMP_CMP_EQ, AT_EMPTY_PATH, 0); /* glibc's fstat */
    bool good = !seccomp_rule_add(rules, SCMP_ACT_ALLOW, SCMP_SYS(mmap), 1, no_code) &&
                !seccomp_rule_add(rules, SCMP_ACT_ALLOW, SCMP_SYS(mprotect), 1, no_code) &&
                !seccomp_rule_add(rules, SCMP_ACT_ALLOW, SCMP_SYS(newfstatat), 1, of_descriptor);

    if (SANITIZED) /* AddressSanitizer asks for the signal stack before each _exit */
        good = good && !seccomp_rule_add(rules, SCMP_ACT_ALLOW, SCMP_SYS(sigaltstack), 0);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        good = good && !seccomp_rule_add(rules, SCMP_ACT_ERRNO(EPERM), refused[i], 0);
    for (size_t i = 0; i < sizeof absent / sizeof *absent; i++)
        good = good && !seccomp_rule_add(rules, SCMP_ACT_ERRNO(ENOSYS), absent[i], 0);
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        good = good && !seccomp_rule_add(rules, SCMP_ACT_ALLOW, allowed[i], 0);
    return good;
}

/* The kernel has not made the call. Its name tells the operator which library needs what. A signal handler
 * must usually not allocate, but this one ends its only thread, so the worst result is a crash. */
static void on_forbidden_call(int number, siginfo_t *info, void *context)
{
    const char *name = seccomp_syscall_resolve_num_arch(info->si_arch, info->si_syscall);
    char line[128];
    int length = snprintf(line, sizeof line, "the parser attempted the forbidden system call %.60s (%d)\n",
                          name ? name : "unknown", info->si_syscall);
    ssize_t written = write(STDERR_FILENO, line, (size_t)length);

    (void)written; /* the server learns the reason from the exit code */
    _exit(EXIT_SYSTEM_CALL);
}

/* Compiles the filter once, so that a new helper only has to load it. */
bool confine_prepare(void)
{
    if (!confine_is_possible())
        return true;
    /* A sanitizer tries to open files while it reports, and the report is worth more than a quick end.
     * The error is a rare one, because libseccomp refuses rules that repeat the default. */
    scmp_filter_ctx rules = seccomp_init(SANITIZED ? SCMP_ACT_ERRNO(ENOTSUP) : SCMP_ACT_TRAP);
    int fd = memfd_create("filter", MFD_CLOEXEC);
    bool good = rules && fd >= 0 && rules_add(rules) && !seccomp_export_bpf(rules, fd);
    ssize_t size = good ? pread(fd, instructions, sizeof instructions, 0) : -1;

    seccomp_release(rules);
    if (fd >= 0)
        close(fd);
    filter.len = (unsigned short)(size / (ssize_t)sizeof *instructions);
    return size > 0 && filter.len < INSTRUCTIONS_MAX;
}

static bool limit(unsigned resource, rlim_t most)
{
    struct rlimit now;

    if (getrlimit(resource, &now))
        return false;
    most = most < now.rlim_max ? most : now.rlim_max;
    return setrlimit(resource, &(struct rlimit){ most, most }) == 0;
}

bool confine(bool large, uint64_t memory_bytes)
{
    const struct sigaction on_trap = { .sa_sigaction = on_forbidden_call, .sa_flags = SA_SIGINFO };

    /* Unlike RLIMIT_AS, this limit leaves out the code of the libraries. */
    if (memory_bytes && !SANITIZED && !limit(RLIMIT_DATA, memory_bytes))
        return false;
    /* Sanitizers reserve terabytes of addresses. pool.c gives them a limit of their own. */
    return (SANITIZED || limit(RLIMIT_AS, large ? MEMORY_LARGE : MEMORY_USUAL)) && limit(RLIMIT_CORE, 0) &&
           limit(RLIMIT_FSIZE, SPOOL_MOST) && limit(RLIMIT_NOFILE, DESCRIPTORS_MAX) &&
           limit(RLIMIT_NPROC, 0) && !sigaction(SIGSYS, &on_trap, NULL) &&
           !prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) &&
           (!filter.len || !prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0, 0));
}
