/* SPDX-License-Identifier: Apache-2.0 */
/* The list of unstored copies (unstored.h). While it is empty, a lookup costs one read of memory. */
#include "src/registry/proxy/unstored.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "src/registry/proxy/flying.h"

enum { UNSTORED_MAX = 128, UNSTORED_BYTES_MAX = 1 << 30, UNSTORED_KEEP_MS = 60000 };

struct unstored {
    struct unstored *older;
    struct arena arena;
    int64_t repo_id;
    const char *path;
    const char *hidden_key; /* of the row that the copy stands in for; "": there is none */
    uint64_t made_ms, purge_stamp;
    struct artifact_row row;
    struct upstream_row origin;
    struct scratch *bytes;
    int fd; /* for bytes in memory, once a reader has needed a descriptor; or -1 */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct unstored *newest;
static _Atomic unsigned unstored_count;

static struct artifact_row artifact_row_copy(struct arena *a, struct artifact_row row)
{
    row.content_type = arena_strdup_or_null(a, row.content_type);
    row.name = arena_strdup_or_null(a, row.name);
    row.version = arena_strdup_or_null(a, row.version);
    row.store = arena_strdup(a, row.store);
    row.key = "unstored";
    return row;
}

static struct upstream_row origin_copy(struct arena *a, const struct upstream_row *origin)
{
    return (struct upstream_row){ .remote = arena_strdup(a, origin->remote),
                                  .url = arena_strdup_or_null(a, origin->url),
                                  .last_modified = arena_strdup_or_null(a, origin->last_modified),
                                  .link = arena_strdup_or_null(a, origin->link),
                                  .accept = arena_strdup_or_null(a, origin->accept),
                                  .released_ms = origin->released_ms,
                                  .checked_ms = origin->checked_ms };
}

static int memory_file_new(const char *data, size_t size)
{
    int fd = memfd_create("unstored", MFD_CLOEXEC);

    if (fd < 0 || size == 0 || pwrite(fd, data, size, 0) == (ssize_t)size)
        return fd;
    close(fd);
    return -1;
}

/* --- with the lock held --- */

static struct unstored **unstored_find(int64_t repo_id, const char *path)
{
    struct unstored **at = &newest;

    while (*at && ((*at)->repo_id != repo_id || strcmp((*at)->path, path) != 0))
        at = &(*at)->older;
    return at;
}

static void unstored_remove(struct unstored **at)
{
    struct unstored *u = *at;

    if (!u)
        return;
    *at = u->older;
    unstored_count--;
    gen_bump(GEN_ARTIFACT, gen_artifact_hash(u->repo_id, u->path));
    if (u->fd >= 0)
        close(u->fd);
    scratch_unref(u->bytes);
    arena_release(&u->arena);
    free(u);
}

static int unstored_open(struct unstored *u)
{
    if (u->bytes->fd >= 0)
        return fcntl(u->bytes->fd, F_DUPFD_CLOEXEC, 0);
    if (u->fd < 0)
        u->fd = memory_file_new(u->bytes->memory, (size_t)u->row.size);
    return u->fd < 0 ? -1 : fcntl(u->fd, F_DUPFD_CLOEXEC, 0);
}

/* --- without it --- */

void unstored_sweep(void)
{
    struct unstored **at = &newest;
    int64_t bytes = 0;

    pthread_mutex_lock(&lock);
    uint64_t now = clock_mono_ms();
    for (unsigned kept = 0; *at && kept < UNSTORED_MAX; kept++, at = &(*at)->older) {
        if (bytes >= UNSTORED_BYTES_MAX || now - (*at)->made_ms >= UNSTORED_KEEP_MS)
            break;
        bytes += (*at)->row.size;
    }
    while (*at)
        unstored_remove(at);
    pthread_mutex_unlock(&lock);
}

void unstored_put(struct meta_reader *reader, int64_t repo_id, const char *path,
                  const struct artifact_row *row, const struct upstream_row *origin, struct scratch *bytes)
{
    struct unstored *u = calloc(1, sizeof *u);
    struct artifact_row stored;

    check(u != NULL);
    arena_init(&u->arena);
    u->repo_id = repo_id;
    u->path = arena_strdup(&u->arena, path);
    u->made_ms = clock_mono_ms();
    u->purge_stamp = gen_get(GEN_PURGE, (uint64_t)repo_id);
    u->hidden_key = artifact_get(reader, &u->arena, repo_id, path, &stored) == OK ? stored.key : "";
    bool same_bytes = *u->hidden_key && memcmp(stored.digests.sha256, row->digests.sha256, 32) == 0;
    u->row = artifact_row_copy(&u->arena, same_bytes ? stored : *row);
    u->row.owner = NULL;
    u->origin = origin_copy(&u->arena, origin);
    u->bytes = bytes;
    bytes->refs++;
    u->fd = -1;
    pthread_mutex_lock(&lock);
    unstored_count++;
    unstored_remove(unstored_find(repo_id, path));
    u->older = newest;
    newest = u;
    pthread_mutex_unlock(&lock);
    gen_bump(GEN_ARTIFACT, gen_artifact_hash(repo_id, path));
    unstored_sweep();
}

/* A copy is dropped once its row is stored. The list is read first, so that one of them is always found. */
enum err served_row_get(struct meta_reader *reader, struct arena *a, int64_t repo_id, const char *path,
                        struct artifact_row *ret, int *ret_fd)
{
    if (!unstored_count)
        return artifact_get(reader, a, repo_id, path, ret);
    pthread_mutex_lock(&lock);
    struct unstored **at = unstored_find(repo_id, path), *u = *at;
    if (!u) {
        pthread_mutex_unlock(&lock);
        return artifact_get(reader, a, repo_id, path, ret);
    }
    enum err e = artifact_get(reader, a, repo_id, path, ret);
    const char *key = e == OK ? ret->key : "";
    if (strcmp(key, u->hidden_key) != 0 || u->purge_stamp != gen_get(GEN_PURGE, (uint64_t)repo_id)) {
        unstored_remove(at);
    } else {
        if (ret_fd)
            *ret_fd = unstored_open(u);
        if (!ret_fd || *ret_fd >= 0) {
            *ret = artifact_row_copy(a, u->row);
            e = OK;
        }
    }
    pthread_mutex_unlock(&lock);
    return e;
}

bool unstored_origin(struct arena *a, int64_t repo_id, const char *path, struct upstream_row *ret)
{
    if (!unstored_count)
        return false;
    pthread_mutex_lock(&lock);
    const struct unstored *u = *unstored_find(repo_id, path);
    if (u)
        *ret = origin_copy(a, &u->origin);
    pthread_mutex_unlock(&lock);
    return u != NULL;
}

void unstored_drop(int64_t repo_id, const char *path)
{
    if (!unstored_count)
        return;
    pthread_mutex_lock(&lock);
    unstored_remove(unstored_find(repo_id, path));
    pthread_mutex_unlock(&lock);
}
