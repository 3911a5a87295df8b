/* SPDX-License-Identifier: Apache-2.0 */
/* Opens and closes the files of large composed documents. */
#include "src/registry/index/result_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/err.h"

/* For file systems without O_TMPFILE. */
static int open_and_unlink(const char *folder)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof path, "%s/scratch-XXXXXX", folder);
    int fd = length > 0 && (size_t)length < sizeof path ? mkostemp(path, O_CLOEXEC) : -1;

    if (fd >= 0)
        unlink(path);
    return fd;
}

int result_file_open(const char *folder)
{
    int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (fd < 0 && errno == ENOENT && (mkdir(folder, 0755) == 0 || errno == EEXIST))
        fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    return fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR) ? open_and_unlink(folder) : fd;
}

static void *close_main(void *fd)
{
    close(*(int *)fd);
    free(fd);
    return NULL;
}

/* The last close frees hundreds of MiB, which takes too long for a loop. The pool is no help, because a
 * document can end on any thread, also while its loop stops. */
void result_file_close(int fd)
{
    pthread_t thread;

    if (fd < 0)
        return;
    int *copy = malloc(sizeof *copy);
    check(copy != NULL);
    *copy = fd;
    if (pthread_create(&thread, NULL, close_main, copy) == 0)
        pthread_detach(thread);
    else
        (void)close_main(copy);
}
