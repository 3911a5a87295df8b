/* SPDX-License-Identifier: Apache-2.0 */
/* Records which *dependencies* of this node are failing: its storages and upstreams
 * (pantera/base/dependency.h). A dependency has an entry for each *activity* that fails, and none while it
 * works. The entry with the lowest activity describes its state. An entry ends when its activity works
 * again, when it expires, or when the dependency's configuration changes. */
#include "pantera/base/dependency.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/metrics.h"
#include "pantera/base/url_mask.h"

enum { ENTRIES_MAX = 512, MESSAGE_BYTES = 256, REMIND_MS = 60000 };

static const char *const kind_names[] = {
    [DEPENDENCY_STORAGE] = "storage",
    [DEPENDENCY_UPSTREAM] = "upstream",
};
static const char *const reason_names[] = {
    [FAILURE_UNAVAILABLE] = "unavailable", [FAILURE_TIMEOUT] = "timeout",
    [FAILURE_CREDENTIALS] = "credentials", [FAILURE_NO_SPACE] = "no_space",
    [FAILURE_RATE_LIMIT] = "rate_limit",   [FAILURE_OTHER] = "other",
};
enum { REASONS = sizeof reason_names / sizeof *reason_names };

struct entry {
    struct entry *next;
    struct arena arena; /* has the texts of `dependency` */
    struct dependency dependency;
    unsigned activity;
    enum failure_reason reason;
    char message[MESSAGE_BYTES];
    int64_t since_ms;                  /* wall clock */
    uint64_t expires_ms, remind_at_ms; /* monotonic */
    uint64_t config_hash;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct entry *entries; /* oldest first */
static atomic_uint entry_count;

/* --- the list; call these functions with the lock --- */

static bool entry_is_about(const struct entry *e, struct dependency d)
{
    return e->dependency.kind == d.kind && strcmp(e->dependency.name, d.name) == 0 &&
           strcmp(e->dependency.remote, d.remote) == 0;
}

/* Returns the link to the entry, or the end of the list. */
static struct entry **entry_find(struct dependency d, unsigned activity)
{
    struct entry **link = &entries;

    while (*link && !((*link)->activity == activity && entry_is_about(*link, d)))
        link = &(*link)->next;
    return link;
}

static struct entry *entry_new(struct dependency d, const struct failure *failure)
{
    struct entry *e = calloc(1, sizeof *e);

    check(e != NULL);
    arena_init(&e->arena);
    e->dependency.kind = d.kind;
    e->dependency.name = arena_strdup(&e->arena, d.name);
    e->dependency.remote = arena_strdup(&e->arena, d.remote);
    e->activity = failure->activity;
    e->since_ms = clock_wall_ms() - (int64_t)failure->age_ms;
    entry_count++;
    return e;
}

static void entry_remove(struct entry **link)
{
    struct entry *e = *link;

    *link = e->next;
    arena_release(&e->arena);
    free(e);
    entry_count--;
}

/* Returns the entry that describes the dependency, or NULL if it works. */
static const struct entry *state_of(struct dependency d)
{
    const struct entry *state = NULL;

    for (const struct entry *e = entries; e; e = e->next)
        if (entry_is_about(e, d) && (!state || e->activity < state->activity))
            state = e;
    return state;
}

static bool entry_is_state(const struct entry *e, enum dependency_kind kind)
{
    return e->dependency.kind == kind && state_of(e->dependency) == e;
}

static void lock_and_expire(void)
{
    uint64_t now_ms = clock_mono_ms();

    pthread_mutex_lock(&lock);
    for (struct entry **link = &entries; *link;) {
        if ((*link)->expires_ms <= now_ms)
            entry_remove(link);
        else
            link = &(*link)->next;
    }
}

/* --- outcomes --- */

bool dependency_failed(struct dependency d, const struct failure *failure)
{
    uint64_t now_ms = clock_mono_ms();
    bool is_news = false;

    lock_and_expire();
    struct entry **link = entry_find(d, failure->activity);
    if (!*link && (entry_count < ENTRIES_MAX || d.kind == DEPENDENCY_STORAGE))
        *link = entry_new(d, failure);
    struct entry *e = *link;
    if (e) {
        e->reason = failure->reason;
        snprintf(e->message, sizeof e->message, "%s", failure->message);
        e->expires_ms = now_ms + failure->lifetime_ms;
        e->config_hash = failure->config_hash;
        is_news = now_ms >= e->remind_at_ms;
        if (is_news)
            e->remind_at_ms = now_ms + REMIND_MS;
    }
    pthread_mutex_unlock(&lock);
    return is_news;
}

bool dependency_worked(struct dependency d, unsigned activity)
{
    bool has_recovered = false;

    if (entry_count == 0)
        return false;
    lock_and_expire();
    struct entry **link = entry_find(d, activity);
    if (*link) {
        entry_remove(link);
        has_recovered = state_of(d) == NULL;
    }
    pthread_mutex_unlock(&lock);
    return has_recovered;
}

void dependencies_review(enum dependency_kind kind, uint64_t (*config_hash)(const char *name, void *arg),
                         void *arg)
{
    lock_and_expire();
    for (struct entry **link = &entries; *link;) {
        const struct entry *e = *link;
        if (e->dependency.kind == kind && config_hash(e->dependency.name, arg) != e->config_hash)
            entry_remove(link);
        else
            link = &(*link)->next;
    }
    pthread_mutex_unlock(&lock);
}

/* --- reports --- */

static json_t *entry_json(const struct entry *e, struct arena *a)
{
    const struct dependency *d = &e->dependency;
    const char *remote = *d->remote ? url_mask(a, d->remote) : NULL;
    char since[32];

    return json_pack("{s:s, s:s, s:s*, s:s, s:o, s:s}", "kind", kind_names[d->kind], "name", d->name,
                     "remote", remote, "reason", reason_names[e->reason], "message",
                     json_text_foreign(e->message, strlen(e->message)), "since",
                     clock_rfc3339(e->since_ms, since));
}

json_t *dependencies_failing(size_t limit)
{
    json_t *list = json_array();
    struct arena a;

    arena_init(&a);
    lock_and_expire();
    for (enum dependency_kind kind = DEPENDENCY_STORAGE; kind <= DEPENDENCY_UPSTREAM; kind++)
        for (const struct entry *e = entries; e && json_array_size(list) < limit; e = e->next)
            if (entry_is_state(e, kind))
                json_array_append_new(list, entry_json(e, &a));
    pthread_mutex_unlock(&lock);
    arena_release(&a);
    return list;
}

/* Counts the failing dependencies by their labels. The series without a name exist even while nothing
 * fails, so that a query can tell a healthy node from one that lacks the metric. */
void dependencies_metrics(struct scrape *s)
{
    for (unsigned reason = 0; reason < REASONS; reason++) {
        metric_set(s, METRIC_STORE_FAILING, 0, LABELS(NULL, reason_names[reason]));
        metric_set(s, METRIC_UPSTREAM_FAILING, 0, LABELS(NULL, reason_names[reason]));
    }
    lock_and_expire();
    for (const struct entry *e = entries; e; e = e->next) {
        const char *name = e->dependency.name, *reason = reason_names[e->reason];
        if (entry_is_state(e, DEPENDENCY_STORAGE))
            metric_add(s, METRIC_STORE_FAILING, 1,
                       LABELS(scrape_shows_storage(s, name) ? name : NULL, reason));
        if (entry_is_state(e, DEPENDENCY_UPSTREAM))
            metric_add(s, METRIC_UPSTREAM_FAILING, 1, LABELS(scrape_shows_names(s) ? name : NULL, reason));
    }
    pthread_mutex_unlock(&lock);
}
