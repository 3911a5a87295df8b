/* SPDX-License-Identifier: Apache-2.0 */
/* A library for LD_PRELOAD that makes one call fail, in our code or in a library. test_fail_once.py shares
 * the file FAIL_ONCE_FILE with it, and says there which call. LeakSanitizer is preloaded behind it. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sanitizer/lsan_interface.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

enum kind { NONE, MEMORY, DISK, NETWORK };

static struct order {
    atomic_int kind, countdown; /* the call of this kind that counts down to zero fails */
    char failed[24];            /* its name */
    atomic_int leaks;           /* the test writes -1 to ask; the answer is 0 or 1 */
} * order;

static void *answer_for_leaks(void *arg)
{
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    for (;; usleep(2000))
        if (order->leaks < 0)
            order->leaks = __lsan_do_recoverable_leak_check();
    return arg;
}

__attribute__((constructor)) static void order_map(void)
{
    int fd = open(getenv("FAIL_ONCE_FILE"), O_RDWR);
    order = mmap(NULL, sizeof *order, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    pthread_create(&(pthread_t){ 0 }, NULL, answer_for_leaks, NULL);
}

static int fails(enum kind kind, const char *name)
{
    if (!order || kind == NONE || order->kind != (int)kind || atomic_fetch_sub(&order->countdown, 1) != 1)
        return 0;
    strncpy(order->failed, name, sizeof order->failed - 1);
    errno = kind == MEMORY ? ENOMEM : kind == DISK ? EIO : ECONNRESET;
    return 1;
}

/* The log and the descriptors by which threads wake each other never fail. */
static enum kind kind_of(int fd)
{
    struct stat st;
    if (fd <= STDERR_FILENO || fstat(fd, &st))
        return NONE;
    return S_ISSOCK(st.st_mode) ? NETWORK : S_ISREG(st.st_mode) || S_ISDIR(st.st_mode) ? DISK : NONE;
}

#define ALLOCATION(name, parameters, arguments)                                                              \
    void *__interceptor_##name parameters;                                                                   \
    void *name parameters                                                                                    \
    {                                                                                                        \
        return fails(MEMORY, #name) ? NULL : __interceptor_##name arguments;                                 \
    }
ALLOCATION(malloc, (size_t n), (n))
ALLOCATION(calloc, (size_t count, size_t n), (count, n))
ALLOCATION(realloc, (void *old, size_t n), (old, n))

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))
#define CALL(kind, type, name, parameters, arguments)                                                        \
    type name parameters                                                                                     \
    {                                                                                                        \
        return fails(kind, #name) ? -1 : REAL(name) arguments;                                               \
    }
CALL(kind_of(fd), ssize_t, read, (int fd, void *b, size_t n), (fd, b, n))
CALL(kind_of(fd), ssize_t, write, (int fd, const void *b, size_t n), (fd, b, n))
CALL(kind_of(fd), ssize_t, writev, (int fd, const struct iovec *v, int n), (fd, v, n))
CALL(DISK, ssize_t, pread, (int fd, void *b, size_t n, off_t at), (fd, b, n, at))
CALL(DISK, ssize_t, pread64, (int fd, void *b, size_t n, off_t at), (fd, b, n, at))
CALL(DISK, ssize_t, pwrite, (int fd, const void *b, size_t n, off_t at), (fd, b, n, at))
CALL(DISK, ssize_t, pwrite64, (int fd, const void *b, size_t n, off_t at), (fd, b, n, at))
CALL(DISK, int, fsync, (int fd), (fd))
CALL(DISK, int, fdatasync, (int fd), (fd))
CALL(DISK, int, mkdir, (const char *path, mode_t mode), (path, mode))
CALL(DISK, int, mkdirat, (int fd, const char *path, mode_t mode), (fd, path, mode))
CALL(NETWORK, ssize_t, recv, (int fd, void *b, size_t n, int flags), (fd, b, n, flags))
CALL(NETWORK, ssize_t, send, (int fd, const void *b, size_t n, int flags), (fd, b, n, flags))
CALL(NETWORK, ssize_t, sendmsg, (int fd, const struct msghdr *m, int flags), (fd, m, flags))

int open(const char *path, int flags, ...)
{
    va_list more;
    va_start(more, flags);
    mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;
    va_end(more);
    return fails(DISK, "open") ? -1 : REAL(open)(path, flags, mode);
}
