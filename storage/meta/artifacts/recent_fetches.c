/* SPDX-License-Identifier: Apache-2.0 */
/* The queue of the paths that proxies have just fetched, which src/registry/proxy/preload.c loads into
 * this node's cache (pantera/meta/artifacts/recent_fetches.h). It is a ring that drops its oldest path when
 * it is full. A path can be taken only after recent_fetches_commit, because readers do not see its row before
 * the transaction ends. */
#include "pantera/meta/artifacts/recent_fetches.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { RECENT_FETCHES_MAX = 4096 };

struct recent_fetch {
    int64_t repo_id;
    char *path;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct recent_fetch ring[RECENT_FETCHES_MAX];
static unsigned oldest, count, committed_count;
static uint64_t total;
static bool has_watcher;

static void oldest_drop(void)
{
    free(ring[oldest].path);
    oldest = (oldest + 1) % RECENT_FETCHES_MAX;
    count--;
    if (committed_count > 0)
        committed_count--;
}

void recent_fetches_watch(bool is_watched)
{
    pthread_mutex_lock(&lock);
    has_watcher = is_watched;
    while (!has_watcher && count > 0)
        oldest_drop();
    pthread_mutex_unlock(&lock);
}

void recent_fetch_note(int64_t repo_id, const char *path)
{
    pthread_mutex_lock(&lock);
    char *copy = has_watcher ? strdup(path) : NULL;
    if (copy && count == RECENT_FETCHES_MAX)
        oldest_drop();
    if (copy)
        ring[(oldest + count++) % RECENT_FETCHES_MAX] = (struct recent_fetch){ repo_id, copy };
    total += copy != NULL;
    pthread_mutex_unlock(&lock);
}

void recent_fetches_commit(void)
{
    pthread_mutex_lock(&lock);
    committed_count = count;
    pthread_mutex_unlock(&lock);
}

uint64_t recent_fetches_total(void)
{
    pthread_mutex_lock(&lock);
    uint64_t now = total;
    pthread_mutex_unlock(&lock);
    return now;
}

const char *recent_fetch_take(struct arena *a, int64_t *ret_repo_id)
{
    const char *path = NULL;

    pthread_mutex_lock(&lock);
    if (committed_count > 0) {
        path = arena_strdup(a, ring[oldest].path);
        *ret_repo_id = ring[oldest].repo_id;
        oldest_drop();
    }
    pthread_mutex_unlock(&lock);
    return path;
}
