/* SPDX-License-Identifier: Apache-2.0 */
/* The process's list of destinations that the guard allows although they are not public. The main thread can
 * replace the list while the workers use it. */
#include <pthread.h>
#include <stdio.h>

#include "pantera/base/destination.h"
#include "private.h"

struct allow_list {
    struct arena arena;
    const char **texts; /* ends with NULL */
    struct destination *destinations;
    size_t count;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct allow_list current;

enum err client_allow(const char *const *texts, struct why *why)
{
    struct allow_list next = { .count = 0 };

    while (texts && texts[next.count])
        next.count++;
    arena_init(&next.arena);
    next.texts = (const char **)arena_alloc(&next.arena, (next.count + 1) * sizeof *next.texts);
    next.destinations = arena_alloc(&next.arena, (next.count + 1) * sizeof *next.destinations);
    for (size_t i = 0; texts && texts[i]; i++) {
        next.texts[i] = arena_strdup(&next.arena, texts[i]);
        if (!destination_parse(texts[i], &next.destinations[i])) {
            arena_release(&next.arena);
            return fail(why, ERR_BAD_REQUEST, "'%.60s' is not a valid host name, address or network",
                        texts[i]);
        }
    }
    pthread_mutex_lock(&lock);
    struct allow_list previous = current;
    current = next;
    pthread_mutex_unlock(&lock);
    arena_release(&previous.arena);
    return OK;
}

const char **client_allowed(struct arena *a)
{
    pthread_mutex_lock(&lock);
    const char **texts = (const char **)arena_alloc(a, (current.count + 1) * sizeof *texts);
    for (size_t i = 0; i < current.count; i++)
        texts[i] = arena_strdup(a, current.texts[i]);
    pthread_mutex_unlock(&lock);
    return texts;
}

bool allow_list_has(const char *host, unsigned port, const struct address *address)
{
    bool found = false;

    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < current.count && !found; i++)
        found = destination_allows(&current.destinations[i], host, port, address);
    pthread_mutex_unlock(&lock);
    return found;
}

const char *client_refusal(const struct client_request *r, struct why *ret)
{
    const char *entry = r->refused;
    struct client_url url;
    struct address address;
    struct arena a;

    arena_init(&a);
    if (client_url(&a, NULL, r->url, &url, NULL) == OK && address_parse(r->refused, &address) &&
        destination_name_covers(&address))
        entry = url.host;
    (void)snprintf(ret->text, sizeof ret->text,
                   "its address %s is not public. Add %.100s to meta.http_client.allow_upstreams in "
                   "pantera.yml on each node, then send panterad SIGHUP",
                   r->refused, entry);
    arena_release(&a);
    return ret->text;
}
