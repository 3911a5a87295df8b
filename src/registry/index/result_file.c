/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and closes the files of composed documents. */
#include "src/registry/index/result_file.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "pantera/base/limits.h"

#define SHARED_FILE_BYTES MIB(32)

/* Loops take this lock too, so nothing blocks under it. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct result_file *current; /* with a reference; or NULL */
static size_t current_size;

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

struct result_file *result_file_new(int fd)
{
    struct result_file *f = calloc(1, sizeof *f);

    check(f != NULL);
    f->refs = 1;
    f->fd = fd;
    return f;
}

void result_file_release(struct result_file *f)
{
    if (!f || atomic_fetch_sub(&f->refs, 1) > 1)
        return;
    result_file_close(f->fd);
    free(f);
}

void result_file_retire(struct result_file *f)
{
    pthread_mutex_lock(&lock);
    if (!f || f == current) {
        result_file_release(current);
        current = NULL;
    }
    pthread_mutex_unlock(&lock);
}

/* Reserves room in the current file. `fresh`, which it takes, replaces that file. NULL: there is no room. */
static struct result_file *room_reserve(struct result_file *fresh, size_t size, size_t *ret_offset)
{
    struct result_file *f = NULL;

    pthread_mutex_lock(&lock);
    if (fresh) {
        result_file_release(current);
        current = fresh;
        current->shared = true;
        current_size = 0;
    }
    if (current && current_size < SHARED_FILE_BYTES) {
        f = current;
        f->refs++;
        *ret_offset = current_size;
        current_size += size;
    }
    pthread_mutex_unlock(&lock);
    return f;
}

struct result_file *result_file_append(const char *folder, const char *data, size_t size, size_t *ret_offset)
{
    struct result_file *f = room_reserve(NULL, size, ret_offset);
    int fd = f ? -1 : spool_file_open(folder);

    if (fd >= 0)
        f = room_reserve(result_file_new(fd), size, ret_offset);
    if (f && spool_write(&(struct spool){ .fd = f->fd, .size = *ret_offset }, data, size) == OK)
        return f;
    result_file_release(f);
    return NULL;
}
