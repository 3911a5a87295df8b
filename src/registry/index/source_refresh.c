/* SPDX-License-Identifier: Apache-2.0 */
/* Refreshes an expired index in the background, while clients get the old copy. */
#include "src/registry/index/source.h"

static void on_refreshed(struct source *s, void *arg)
{
    *s->prev = s->next;
    if (s->next)
        s->next->prev = s->prev;
    source_free(s);
}

/* A loop that stops runs no more tasks, so no flight will wake these sources. */
void refreshes_stop(struct registry *r)
{
    for (struct source *s = r->refreshes, *next; s; s = next) {
        next = s->next;
        if (s->chase) {
            flight_leave(&s->chase->follower);
            on_refreshed(s, NULL);
        }
    }
}

/* Opens the document once more, with a source that waits for upstream and outlives the request. */
void refresh_begin(struct worker *w, const struct repo *proxy, const struct document *d, uint64_t caller)
{
    if (flight_is_running(proxy->id, d->path) || w->registry->closing)
        return;
    struct source *s = source_new(w, proxy, d, caller, on_refreshed, NULL);
    struct document copy = document_copy(&s->arena, d);
    s->document = arena_memdup(&s->arena, &copy, sizeof copy);
    s->background = true;
    s->prev = &s->worker->registry->refreshes;
    s->next = *s->prev;
    if (s->next)
        s->next->prev = &s->next;
    *s->prev = s;
    open_proxy(s, proxy);
}
