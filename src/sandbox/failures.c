/* SPDX-License-Identifier: Apache-2.0 */
/* Reports helpers that have failed, and remembers their input for a minute. Clients repeat a failed request,
 * and each repetition would otherwise cost a helper and its whole budget. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/metrics.h"
#include "src/sandbox/internal.h"

enum { MEMORIES = 256, REMEMBER_MS = 60000, COUNTERS = 128 };

static const struct {
    const char *label, *text;
} failures[FAILURES] = {
    [FAILURE_CRASH] = { "crash", "the parser crashed" },
    [FAILURE_TIME] = { "time", "it takes too much CPU time" },
    [FAILURE_MEMORY] = { "memory", "it needs too much memory" },
    [FAILURE_SYSTEM_CALL] = { "system_call", "the parser made a forbidden system call" },
    [FAILURE_RESULT] = { "result", "the parser returned a path or value that is not allowed" },
    [FAILURE_KILLED] = { "killed", "the parser process was killed or could not get enough system resources; "
                                   "try again" },
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic uint64_t remember_until_ms; /* of the newest memory, so that usual jobs compute no key */
static struct memory {
    unsigned char key[32];
    uint64_t until_ms;
    enum failure failure;
} memories[MEMORIES];
static uint64_t totals[FAILURES], without_repo[FAILURES];
static struct counter { /* of the repositories with the most recent failures */
    char repo[LIMIT_NAME + 1];
    uint64_t last_failure_ms; /* 0: unused */
    uint64_t counts[FAILURES];
} counters[COUNTERS];

static struct memory *memory_of(const struct sandbox_job *job, const struct sandbox_order *o,
                                unsigned char ret_key[32])
{
    const char *const names[] = { job->name, o->repo, o->file };
    struct sha256_state state;

    sha256_begin(&state);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        sha256_more(&state, names[i], strlen(names[i]) + 1);
    sha256_more(&state, &o->input_bytes, sizeof o->input_bytes);
    if (o->content_size)
        sha256_more(&state, o->content, o->content_size);
    sha256_end(&state, ret_key);
    return &memories[ret_key[0] % cache_limit(MEMORIES)];
}

/* Returns the repository's counter. A new one replaces the counter whose last failure is oldest, so that
 * deleted repositories do not fill the table. */
static struct counter *counter_of(const char *repo)
{
    struct counter *oldest = counters;

    for (struct counter *c = counters; c < counters + COUNTERS; c++) {
        if (strcmp(c->repo, repo) == 0)
            return c;
        if (c->last_failure_ms < oldest->last_failure_ms)
            oldest = c;
    }
    memset(oldest, 0, sizeof *oldest);
    snprintf(oldest->repo, sizeof oldest->repo, "%s", repo);
    return oldest;
}

/* The caller holds the lock. */
static void count(const char *repo, enum failure failure)
{
    totals[failure]++;
    if (!*repo) {
        without_repo[failure]++;
        return;
    }
    struct counter *counter = counter_of(repo);
    counter->last_failure_ms = clock_mono_ms();
    counter->counts[failure]++;
}

static enum err refuse(const struct sandbox_order *o, enum failure failure, struct why *why)
{
    bool costly = failure == FAILURE_TIME || failure == FAILURE_MEMORY;
    enum err e = failure == FAILURE_KILLED ? ERR_UNAVAILABLE : o->blame;

    if (e == ERR_BAD_REQUEST && costly)
        e = ERR_TOO_BIG;
    if (!*o->file) /* some clients send an upload without a name */
        return fail(why, e, "the upload cannot be read: %s", failures[failure].text);
    return fail(why, e, "'%.150s' cannot be read: %s", o->file, failures[failure].text);
}

enum err failure_report(const struct sandbox_job *job, const struct sandbox_order *o, enum failure failure,
                        struct why *why)
{
    struct memory fresh = { .until_ms = clock_mono_ms() + REMEMBER_MS, .failure = failure };
    struct memory *place = memory_of(job, o, fresh.key);

    pthread_mutex_lock(&lock);
    count(o->repo, failure);
    if (failure != FAILURE_KILLED) {
        *place = fresh;
        remember_until_ms = fresh.until_ms;
    }
    pthread_mutex_unlock(&lock);
    log_event(LOG_WARN, "sandbox", "a helper process failed", "job", "s", job->name, "reason", "s",
              failures[failure].label, "repository", "s", o->repo, "file", "s", o->file, NULL);
    return refuse(o, failure, why);
}

enum err failure_recall(const struct sandbox_job *job, const struct sandbox_order *o, struct why *why)
{
    uint64_t now_ms = clock_mono_ms();
    unsigned char key[32];

    if (now_ms >= remember_until_ms)
        return OK;
    const struct memory *place = memory_of(job, o, key);
    pthread_mutex_lock(&lock);
    struct memory known = *place;
    bool repeated = now_ms < known.until_ms && memcmp(known.key, key, sizeof key) == 0;
    if (repeated)
        count(o->repo, known.failure);
    pthread_mutex_unlock(&lock);
    return repeated ? refuse(o, known.failure, why) : OK;
}

void failures_metrics(struct scrape *s)
{
    bool shows_names = scrape_shows_names(s);

    pthread_mutex_lock(&lock);
    for (unsigned f = 0; f < FAILURES; f++) {
        const char *reason = failures[f].label;
        uint64_t unnamed = shows_names ? without_repo[f] : totals[f];
        for (const struct counter *c = counters; shows_names && c < counters + COUNTERS; c++)
            if (c->counts[f])
                metric_add(s, METRIC_SANDBOX_FAILURES_TOTAL, (double)c->counts[f], LABELS(reason, c->repo));
        metric_add(s, METRIC_SANDBOX_FAILURES_TOTAL, (double)unnamed, LABELS(reason, NULL));
    }
    pthread_mutex_unlock(&lock);
}
