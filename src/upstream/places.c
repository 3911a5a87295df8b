/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how many requests run to one destination, and how many wait for a place, in the whole process. Each
 * caller has a queue of its own, so that one busy job cannot starve the others:
 *
 *   - A free place goes to the waiting caller with the fewest running requests. Equal callers take turns.
 *   - When the queues are full, the caller with the most requests loses its newest waiting one. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "internal.h"
#include "pantera/base/log.h"
#include "pantera/base/loop.h"
#include "pantera/base/text.h"

enum { BUCKETS = 256 };

/* Destinations and callers exist while they have running or waiting requests. */
struct destination {
    struct destination *next;
    unsigned active, waiting;
    TAILQ_HEAD(caller_list, caller) callers; /* the one that was served last is at the end */
    char name[];
};

struct caller {
    TAILQ_ENTRY(caller) link;
    struct destination *at;
    uint64_t id;
    unsigned active, waiting;
    TAILQ_HEAD(place_list, place) queue;
};

struct place {
    struct task task;
    TAILQ_ENTRY(place) link;
    struct caller *caller; /* NULL: the request was pushed out of the queue */
    struct loop *home;
    place_decided_cb *decided;
    void *arg;
    bool queued, posted, left;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct destination *buckets[BUCKETS];

/* --- the functions of this part need the lock --- */

static struct destination *destination_get(const char *name)
{
    struct destination **bucket = &buckets[hash_text(name) % BUCKETS], *d;
    for (d = *bucket; d; d = d->next)
        if (strcmp(d->name, name) == 0)
            return d;
    size_t n = strlen(name) + 1;
    d = calloc(1, sizeof *d + n);
    if (!d)
        log_fatal("upstream", "out of memory");
    memcpy(d->name, name, n);
    TAILQ_INIT(&d->callers);
    d->next = *bucket;
    *bucket = d;
    return d;
}

static struct caller *caller_get(struct destination *d, uint64_t id)
{
    struct caller *c;
    TAILQ_FOREACH(c, &d->callers, link)
    if (c->id == id)
        return c;
    c = calloc(1, sizeof *c);
    if (!c)
        log_fatal("upstream", "out of memory");
    c->at = d;
    c->id = id;
    TAILQ_INIT(&c->queue);
    TAILQ_INSERT_TAIL(&d->callers, c, link);
    return c;
}

static unsigned caller_load(const struct caller *c)
{
    return c->active + c->waiting;
}

/* Frees the caller if it has no requests, and its destination with the last caller. */
static void caller_release(struct caller *c)
{
    struct destination *d = c->at;
    if (caller_load(c) > 0)
        return;
    TAILQ_REMOVE(&d->callers, c, link);
    free(c);
    if (!TAILQ_EMPTY(&d->callers))
        return;
    struct destination **at = &buckets[hash_text(d->name) % BUCKETS];
    while (*at != d)
        at = &(*at)->next;
    *at = d->next;
    free(d);
}

static void enqueue(struct place *p, struct caller *c)
{
    p->caller = c;
    p->queued = true;
    TAILQ_INSERT_TAIL(&c->queue, p, link);
    c->waiting++;
    c->at->waiting++;
}

static void dequeue(struct place *p)
{
    struct caller *c = p->caller;
    p->queued = false;
    TAILQ_REMOVE(&c->queue, p, link);
    c->waiting--;
    c->at->waiting--;
}

static void activate(struct place *p, struct caller *c)
{
    p->caller = c;
    c->active++;
    c->at->active++;
    TAILQ_REMOVE(&c->at->callers, c, link);
    TAILQ_INSERT_TAIL(&c->at->callers, c, link);
}

static void on_decided(struct task *task);

static void decision_post(struct place *p)
{
    p->posted = true;
    p->task.run = on_decided;
    loop_post(p->home, &p->task);
}

static struct caller *caller_next_in_turn(struct destination *d)
{
    struct caller *c, *next = NULL;
    TAILQ_FOREACH(c, &d->callers, link)
    if (c->waiting > 0 && (!next || c->active < next->active))
        next = c;
    return next;
}

static void grant(struct destination *d, unsigned connections)
{
    for (struct caller *c; d->active < connections && (c = caller_next_in_turn(d));) {
        struct place *p = TAILQ_FIRST(&c->queue);
        dequeue(p);
        activate(p, c);
        decision_post(p);
    }
}

/* Frees an entry of the queue for `newcomer`. False: no waiting caller has clearly more requests. */
static bool make_room(const struct caller *newcomer)
{
    struct caller *c, *heaviest = NULL;
    TAILQ_FOREACH(c, &newcomer->at->callers, link)
    if (c->waiting > 0 && (!heaviest || caller_load(c) > caller_load(heaviest)))
        heaviest = c;
    if (!heaviest || caller_load(heaviest) <= caller_load(newcomer) + 1)
        return false;
    struct place *p = TAILQ_LAST(&heaviest->queue, place_list);
    dequeue(p); /* `heaviest` keeps at least one request */
    p->caller = NULL;
    decision_post(p);
    return true;
}

/* --- the interface --- */

static void on_decided(struct task *task)
{
    struct place *p = container_of(task, struct place, task);
    pthread_mutex_lock(&lock);
    bool left = p->left, is_granted = p->caller != NULL;
    p->posted = false;
    pthread_mutex_unlock(&lock);
    if (left)
        place_leave(p);
    else
        p->decided(p->arg, is_granted ? PLACE_NOW : PLACE_OVER_SHARE);
}

enum place_answer place_take(const char *destination, uint64_t caller, struct loop *home,
                             place_decided_cb *decided, void *arg, struct place **ret)
{
    struct upstream_limits limits = limits_now();
    enum place_answer answer = PLACE_NOW;
    struct place *p = calloc(1, sizeof *p);
    if (!p)
        return PLACE_FULL;
    *p = (struct place){ .home = home, .decided = decided, .arg = arg };
    pthread_mutex_lock(&lock);
    struct destination *d = destination_get(destination);
    struct caller *c = caller_get(d, caller);
    if (d->active < limits.connections && d->waiting == 0) {
        activate(p, c);
    } else if (d->waiting < limits.queue || make_room(c)) {
        answer = PLACE_LATER;
        enqueue(p, c);
    } else {
        answer = caller_load(c) > 0 ? PLACE_OVER_SHARE : PLACE_FULL;
        caller_release(c);
        free(p);
        p = NULL;
    }
    pthread_mutex_unlock(&lock);
    *ret = p;
    return answer;
}

void place_share(struct place *p, uint64_t caller)
{
    pthread_mutex_lock(&lock);
    if (p->queued) {
        struct caller *other = caller_get(p->caller->at, caller);
        if (caller_load(other) + 1 < caller_load(p->caller)) {
            dequeue(p); /* its caller keeps at least one request */
            enqueue(p, other);
        }
        caller_release(other);
    }
    pthread_mutex_unlock(&lock);
}

void place_leave(struct place *p)
{
    if (!p)
        return;
    unsigned connections = limits_now().connections;
    pthread_mutex_lock(&lock);
    struct caller *c = p->caller;
    if (p->posted) { /* on_decided will call this again */
        p->left = true;
        pthread_mutex_unlock(&lock);
        return;
    }
    if (p->queued) {
        dequeue(p);
    } else if (c) {
        c->active--;
        c->at->active--;
    }
    if (c) {
        grant(c->at, connections);
        caller_release(c);
    }
    pthread_mutex_unlock(&lock);
    free(p);
}

void places_retry(void)
{
    unsigned connections = limits_now().connections;
    pthread_mutex_lock(&lock);
    for (unsigned i = 0; i < BUCKETS; i++)
        for (struct destination *d = buckets[i]; d; d = d->next)
            grant(d, connections);
    pthread_mutex_unlock(&lock);
}
