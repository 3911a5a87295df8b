/* SPDX-License-Identifier: Apache-2.0 */
/* Closes the files of large composed documents. */
#include "src/registry/index/result_file.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "pantera/base/err.h"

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
