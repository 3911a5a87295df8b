/* SPDX-License-Identifier: Apache-2.0 */
/* The breaker and the statistics of each remote, for the whole process. There may be many remotes,
 * because indexes name other servers, too. If there are too many, the least recently used one
 * without a request is dropped. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/histogram.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/metrics.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"

enum { BUCKETS = 256, STANDINGS = 512, LABEL_MOST = 300 };

struct standing {
    struct standing *next;
    unsigned users;
    uint64_t used;
    struct breaker breaker;
    enum pause pause; /* why the breaker has opened last */
    uint64_t results[RESULTS], sent;
    struct histogram took;
    char label[LABEL_MOST + 1]; /* for logs and metrics, because the name's path can be a token */
    char name[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct standing *buckets[BUCKETS];
static unsigned count;
static uint64_t uses;
static _Atomic uint64_t failures;

static void drop_oldest(void)
{
    struct standing **oldest = NULL, *s;
    for (unsigned i = 0; i < BUCKETS; i++)
        for (struct standing **at = &buckets[i]; *at; at = &(*at)->next)
            if (!(*at)->users && (!oldest || (*at)->used < (*oldest)->used))
                oldest = at;
    if (!oldest)
        return;
    s = *oldest;
    *oldest = s->next;
    free(s);
    count--;
}

static void label_write(struct standing *s)
{
    struct arena a;

    arena_init(&a);
    snprintf(s->label, sizeof s->label, "%s", url_mask(&a, s->name));
    arena_release(&a);
}

struct standing *standing_get(const char *remote)
{
    struct standing **bucket = &buckets[hash_text(remote) % BUCKETS], *s;
    pthread_mutex_lock(&lock);
    for (s = *bucket; s && strcmp(s->name, remote) != 0; s = s->next)
        ;
    if (!s) {
        size_t n = strlen(remote) + 1;
        if (count >= STANDINGS)
            drop_oldest();
        s = calloc(1, sizeof *s + n);
        if (!s)
            log_fatal("upstream", "out of memory");
        memcpy(s->name, remote, n);
        label_write(s);
        s->next = *bucket;
        *bucket = s;
        count++;
    }
    s->users++;
    s->used = ++uses;
    pthread_mutex_unlock(&lock);
    return s;
}

void standing_put(struct standing *s)
{
    if (!s)
        return;
    pthread_mutex_lock(&lock);
    s->users--;
    pthread_mutex_unlock(&lock);
}

bool standing_ask(struct standing *s, bool *ret_probe, int64_t *ret_left_ms, bool *ret_told, struct why *why)
{
    pthread_mutex_lock(&lock);
    bool may = breaker_ask(&s->breaker, clock_mono_ms(), ret_probe, ret_left_ms);
    *ret_told = s->breaker.told;
    if (!may)
        fail(why, ERR_UNAVAILABLE, "%s (next attempt in %lld s)", s->breaker.why,
             (long long)(*ret_left_ms + 999) / 1000);
    pthread_mutex_unlock(&lock);
    return may;
}

void standing_good(struct standing *s)
{
    pthread_mutex_lock(&lock);
    bool was_open = s->breaker.state != BREAKER_CLOSED;
    breaker_good(&s->breaker);
    pthread_mutex_unlock(&lock);
    if (was_open)
        log_event(LOG_INFO, "upstream", "a remote is responding again", "remote", "s", s->label, NULL);
}

void standing_bad(struct standing *s, int64_t wait_ms, enum pause pause, const char *why)
{
    uint64_t now = clock_mono_ms();
    pthread_mutex_lock(&lock);
    bool was_open = s->breaker.state != BREAKER_CLOSED;
    failures++;
    s->pause = pause;
    breaker_bad(&s->breaker, now, wait_ms, pause != PAUSE_AFTER_FAILURE, random_u64(), why);
    bool opened = !was_open && s->breaker.state == BREAKER_OPEN;
    long long left = opened ? (long long)(s->breaker.until_ms - now) : 0;
    pthread_mutex_unlock(&lock);
    if (opened)
        log_event(LOG_WARN, "upstream", "pausing requests to a failing remote", "remote", "s", s->label,
                  "reason", "s", why, "ms", "l", left, NULL);
}

bool standing_pauses_only_api(struct standing *s)
{
    pthread_mutex_lock(&lock);
    bool pauses = s->breaker.state != BREAKER_CLOSED && s->pause == PAUSE_TOLD_FOR_API;
    pthread_mutex_unlock(&lock);
    return pauses;
}

void standing_gave_up(struct standing *s)
{
    pthread_mutex_lock(&lock);
    breaker_gave_up(&s->breaker);
    pthread_mutex_unlock(&lock);
}

void standing_sent(struct standing *s)
{
    pthread_mutex_lock(&lock);
    s->sent++;
    pthread_mutex_unlock(&lock);
}

void standing_count(struct standing *s, enum result result, uint64_t us)
{
    pthread_mutex_lock(&lock);
    s->results[result]++;
    if (result != RESULT_NOT_ASKED) {
        histogram_add(&s->took, us);
    }
    pthread_mutex_unlock(&lock);
}

/* --- metrics --- */

static const char *result_name(unsigned result)
{
    return result == RESULT_CANCELED    ? "canceled"
           : result == RESULT_NOT_ASKED ? "not_asked"
                                        : upstream_outcome_name((enum upstream_outcome)result);
}

/* Remotes on one host can share a label. Their counts are then added up. */
static void standing_metrics(struct scrape *scrape, const struct standing *s)
{
    const char *remote = s->label;

    for (unsigned r = 0; r < RESULTS; r++)
        if (s->results[r])
            metric_add(scrape, METRIC_UPSTREAM_REQUESTS_TOTAL, (double)s->results[r],
                       LABELS(remote, result_name(r)));
    metric_add(scrape, METRIC_UPSTREAM_HTTP_REQUESTS_TOTAL, (double)s->sent, LABELS(remote));
    metric_add_histogram(scrape, METRIC_UPSTREAM_REQUEST_DURATION_SECONDS, &s->took, LABELS(remote));
    metric_add_histogram(scrape, METRIC_UPSTREAM_LATENCY_SECONDS, &s->took, LABELS(remote));
    metric_set(scrape, METRIC_UPSTREAM_BREAKER_STATE, s->breaker.state, LABELS(remote));
}

uint64_t upstream_failures(void)
{
    return failures;
}

void upstream_metrics(struct scrape *scrape)
{
    if (!scrape_shows_names(scrape)) /* All of these metrics are restricted. */
        return;
    pthread_mutex_lock(&lock);
    /* The worst state comes last, so it is the one that a shared label keeps. */
    for (unsigned state = BREAKER_CLOSED; state <= BREAKER_OPEN; state++)
        for (unsigned i = 0; i < BUCKETS; i++)
            for (const struct standing *s = buckets[i]; s; s = s->next)
                if (s->breaker.state == state)
                    standing_metrics(scrape, s);
    pthread_mutex_unlock(&lock);
}
