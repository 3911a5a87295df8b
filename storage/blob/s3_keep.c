/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a fill of the cache on the pool, for an upload (s3_keep.h). */
#include "s3_keep.h"

#include <stdlib.h>

struct kept_copy {
    struct work work;
    struct s3_store *store;
    struct cache_fill *fill; /* NULL after the last piece */
    const char *data;
    size_t size;
    bool is_last;
    void (*on_step)(void *arg);
    void *arg;
};

struct kept_copy *kept_copy_new(struct s3_store *s, const char *key, uint64_t size,
                                void (*on_step)(void *arg), void *arg)
{
    struct cache_fill *fill = s->cache ? blob_cache_fill(s->cache, key, size) : NULL;

    if (!fill)
        return NULL;
    struct kept_copy *c = malloc(sizeof *c);
    check(c != NULL);
    *c = (struct kept_copy){ .store = s, .fill = fill, .on_step = on_step, .arg = arg };
    s3_ref(s);
    return c;
}

static void append_run(struct work *work)
{
    struct kept_copy *c = container_of(work, struct kept_copy, work);

    cache_fill_make_room(c->fill, c->size);
    cache_fill_write(c->fill, c->data, c->size);
    if (c->is_last) {
        cache_fill_commit(c->fill, FILL_VERIFIED);
        c->fill = NULL;
    }
}

static void on_appended(struct work *work)
{
    const struct kept_copy *c = container_of(work, struct kept_copy, work);

    c->on_step(c->arg);
}

void kept_copy_append(struct kept_copy *c, const char *data, size_t size, bool is_last)
{
    check(c->fill != NULL);
    c->data = data;
    c->size = size;
    c->is_last = is_last;
    work_submit(&c->work, c->store->base.loop, append_run, on_appended);
}

static void discard_run(struct work *work)
{
    cache_fill_discard(container_of(work, struct kept_copy, work)->fill);
}

static void on_ended(struct work *work)
{
    struct kept_copy *c = container_of(work, struct kept_copy, work);

    s3_unref(c->store);
    free(c);
}

void kept_copy_free(struct kept_copy *c)
{
    if (c && c->fill)
        work_submit(&c->work, c->store->base.loop, discard_run, on_ended);
    else if (c)
        on_ended(&c->work);
}
