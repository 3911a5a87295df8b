/* SPDX-License-Identifier: Apache-2.0 */
/* A library for LD_PRELOAD: reads of replicas fail while the working folder has the file "reads-fail". */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int fd, void *buf, size_t nbytes, off64_t offset)
{
    char link[40], path[4096] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (access("reads-fail", F_OK) == 0 && readlink(link, path, sizeof path - 1) > 0 &&
        strstr(path, "/replica.db")) {
        errno = EIO;
        return -1;
    }
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    return pread64(fd, buf, nbytes, offset);
}
