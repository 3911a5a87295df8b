/* SPDX-License-Identifier: Apache-2.0 */
/* A store's health is one streak for each kind of request: reads, writes, deletions and probes (s3_probe.c).
 * A streak says since when all attempts have worked, or all have failed. Only a success of the same kind ends
 * a streak of failures, so working reads cannot hide failing writes.
 *
 * The streaks decide how long clients wait for retries, and what operators are told (base/dependency.h). Only
 * the probes can take a node out of service, because all nodes send the same ones. Their verdict is the last
 * streak that was long enough:
 *
 *   unknown ──one good probe──> works ──failures for FAILS_AFTER_MS──> fails ──good for recovery_ms──> works
 *      └───────────────────────failures for FAILS_AFTER_MS─────────────┘ */
#include "health.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/blob/identity.h"

enum {
    PROBE_INTERVAL_MS = 2000,
    PROBE_RETRY_MS = 250,
    FAILS_AFTER_MS = 2900, /* a little less than two probes that time out */
    RECOVERY_MS = 5000,
    RELAPSE_WITHIN_MS = 60000,
    RELAPSE_RECOVERY_MS = 20000, /* so that a bucket that comes and goes does not make the node flap */
    PROBE_VALID_MS = 10000,
    IDENTITY_LIFETIME_MS = 10000,
    RETEST_AFTER_MS = 7000,       /* longer than the leader's rounds, whose listings count as tests */
    FAILURE_LIFETIME_MS = 120000, /* shorter than the wait of the alert, so one failure pages nobody */
    STREAK_GAP_MS = 60000, /* Attempts that are further apart say nothing about the time between them. */
};

/* A full bucket may still accept small objects, so no success ends a failure of ACTIVITY_SPACE. */
enum activity { ACTIVITY_IDENTITY, ACTIVITY_PROBE, ACTIVITY_SPACE, ACTIVITY_REQUESTS /* + enum blob_op */ };

struct streak {
    enum blob_verdict outcome;
    enum failure_reason reason; /* of the last failure */
    uint64_t first_ms, last_ms;
    uint64_t worked_ms; /* the time of the last success, also if it was before this streak */
};

struct blob_health {
    struct blob_health *next;
    struct dependency dependency;
    struct streak requests[BLOB_OPS], probes;
    struct streak verdict;
    uint64_t recovered_ms; /* when the verdict last changed from failing to working; or 0 */
    uint64_t recovery_ms;  /* a duration: how long probes must work to end this failure */
    json_t *foreign;       /* the configuration of a bucket that has failed its identity test; or NULL */
    uint64_t tested_ms;    /* when the last such test began */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the list and the state of all stores */
static struct blob_health *all;

struct blob_health *blob_health_of(const char *name)
{
    pthread_mutex_lock(&lock);
    struct blob_health *h = all;
    while (h && strcmp(h->dependency.name, name) != 0)
        h = h->next;
    if (!h) {
        h = calloc(1, sizeof *h);
        check(h != NULL);
        h->dependency = (struct dependency){ .kind = DEPENDENCY_STORAGE, .name = strdup(name), .remote = "" };
        check(h->dependency.name != NULL);
        h->next = all;
        all = h;
    }
    pthread_mutex_unlock(&lock);
    return h;
}

static void activity_failed(struct blob_health *h, const struct failure *failure)
{
    if (dependency_failed(h->dependency, failure))
        log_warn("store", "storage '%s' is failing: %s", h->dependency.name, failure->message);
}

static void activity_worked(struct blob_health *h, unsigned activity)
{
    if (dependency_worked(h->dependency, activity))
        log_info("store", "storage '%s' is working again", h->dependency.name);
}

/* --- streaks; call these functions with the lock --- */

static uint64_t max_ms(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

/* Adds an attempt. `failure` is NULL if it has worked. */
static void streak_add(struct streak *s, uint64_t time_ms, const struct blob_failure *failure)
{
    enum blob_verdict outcome = failure ? BLOB_FAILS : BLOB_WORKS;

    if (outcome != s->outcome || time_ms > s->last_ms + STREAK_GAP_MS)
        s->first_ms = failure ? failure->began_ms : time_ms;
    s->outcome = outcome;
    s->last_ms = time_ms;
    if (failure)
        s->reason = failure->reason;
    else
        s->worked_ms = time_ms;
}

/* Returns for how long, since `since_ms`, the streak has shown that the store is unavailable. */
static uint64_t streak_unavailable_ms(const struct streak *s, uint64_t since_ms)
{
    uint64_t first_ms = max_ms(max_ms(s->first_ms, s->worked_ms), since_ms);

    if (s->outcome != BLOB_FAILS || s->reason != FAILURE_UNAVAILABLE || s->last_ms < first_ms ||
        clock_mono_ms() > s->last_ms + STREAK_GAP_MS)
        return 0;
    return s->last_ms - first_ms + 1;
}

/* --- requests --- */

enum failure_reason blob_failure_reason(enum err e)
{
    if (e == ERR_NO_SPACE)
        return FAILURE_NO_SPACE;
    return e == ERR_STORE_DOWN ? FAILURE_UNAVAILABLE : FAILURE_OTHER;
}

void blob_health_failed(struct blob_health *h, enum blob_op op, const struct blob_failure *failure)
{
    struct failure report = {
        .activity = failure->reason == FAILURE_NO_SPACE ? ACTIVITY_SPACE : ACTIVITY_REQUESTS + op,
        .reason = failure->reason,
        .message = failure->text,
        .lifetime_ms = FAILURE_LIFETIME_MS,
    };

    pthread_mutex_lock(&lock);
    streak_add(&h->requests[op], clock_mono_ms(), failure);
    pthread_mutex_unlock(&lock);
    if (failure->is_final)
        activity_failed(h, &report);
}

void blob_health_worked(struct blob_health *h, enum blob_op op)
{
    pthread_mutex_lock(&lock);
    streak_add(&h->requests[op], clock_mono_ms(), NULL);
    pthread_mutex_unlock(&lock);
    activity_worked(h, ACTIVITY_REQUESTS + op);
}

/* A store that cannot be read is taken to be unavailable for everything that has not worked since. */
uint64_t blob_unavailable_ms(struct blob_health *h, enum blob_op op)
{
    pthread_mutex_lock(&lock);
    uint64_t worked_ms = h->requests[op].worked_ms;
    uint64_t unreadable_ms = max_ms(streak_unavailable_ms(&h->requests[BLOB_READ], worked_ms),
                                    streak_unavailable_ms(&h->probes, worked_ms));
    uint64_t longest_ms = max_ms(streak_unavailable_ms(&h->requests[op], worked_ms), unreadable_ms);
    pthread_mutex_unlock(&lock);
    return longest_ms;
}

/* --- the identity of a folder or bucket --- */

void blob_health_identified(struct blob_health *h, const char *problem)
{
    struct failure report = { .activity = ACTIVITY_IDENTITY,
                              .reason = FAILURE_UNAVAILABLE,
                              .message = problem,
                              .lifetime_ms = IDENTITY_LIFETIME_MS };

    if (problem)
        activity_failed(h, &report);
    else
        activity_worked(h, ACTIVITY_IDENTITY);
}

void blob_health_bucket_testing(struct blob_health *h)
{
    pthread_mutex_lock(&lock);
    h->tested_ms = clock_mono_ms();
    pthread_mutex_unlock(&lock);
}

void blob_health_bucket_tested(struct blob_health *h, const json_t *foreign)
{
    pthread_mutex_lock(&lock);
    json_decref(h->foreign);
    h->foreign = json_deep_copy(foreign);
    pthread_mutex_unlock(&lock);
}

bool blob_health_is_foreign(struct blob_health *h, const json_t *config)
{
    pthread_mutex_lock(&lock);
    bool is_foreign = h->foreign && blob_same_location(h->foreign, config);
    pthread_mutex_unlock(&lock);
    return is_foreign;
}

bool bucket_test_is_due(const char *name, bool has_doubts)
{
    struct blob_health *h = blob_health_of(name);

    pthread_mutex_lock(&lock);
    bool has_written = h->requests[BLOB_WRITE].worked_ms > h->tested_ms;
    bool is_stale = clock_mono_ms() >= h->tested_ms + RETEST_AFTER_MS;
    bool is_due = h->foreign || (is_stale && (has_written || has_doubts));
    pthread_mutex_unlock(&lock);
    return is_due;
}

/* --- probes --- */

/* One probe never overturns a verdict, because this process may have been paused. */
static bool probes_overturn_verdict(const struct blob_health *h)
{
    const struct streak *probes = &h->probes;
    uint64_t needed_ms = probes->outcome == BLOB_WORKS ? h->recovery_ms : FAILS_AFTER_MS;

    if (h->verdict.outcome == BLOB_UNKNOWN && probes->outcome == BLOB_WORKS)
        return true;
    return probes->last_ms > probes->first_ms && clock_mono_ms() - probes->first_ms >= needed_ms;
}

static void verdict_change(struct blob_health *h)
{
    bool is_relapse = h->recovered_ms && h->probes.first_ms - h->recovered_ms < RELAPSE_WITHIN_MS;

    if (h->probes.outcome == BLOB_FAILS)
        h->recovery_ms = is_relapse ? RELAPSE_RECOVERY_MS : RECOVERY_MS;
    else if (h->verdict.outcome == BLOB_FAILS)
        h->recovered_ms = h->probes.first_ms;
    h->verdict = h->probes;
}

static void probe_record(struct blob_health *h, uint64_t began_ms, const struct blob_failure *failure)
{
    pthread_mutex_lock(&lock);
    streak_add(&h->probes, began_ms, failure);
    if (h->probes.outcome != h->verdict.outcome) {
        if (probes_overturn_verdict(h))
            verdict_change(h);
    } else if (failure) {
        h->verdict.last_ms = began_ms;
    } else {
        h->verdict =
            h->probes; /* Other nodes take its period as a proof, so it must not include a failure. */
    }
    pthread_mutex_unlock(&lock);
}

/* A verdict expires when the bucket is no longer watched. */
static bool verdict_is_current(const struct blob_health *h)
{
    return h->verdict.last_ms && clock_mono_ms() - h->verdict.last_ms <= h->recovery_ms + PROBE_VALID_MS;
}

void blob_probes_begin(struct blob_health *h)
{
    pthread_mutex_lock(&lock);
    if (!verdict_is_current(h))
        h->probes = h->verdict = (struct streak){ .outcome = BLOB_UNKNOWN, .last_ms = clock_mono_ms() };
    pthread_mutex_unlock(&lock);
}

/* Only the probing thread changes the verdict, so this function and the next can read it without the lock. */
uint64_t blob_probe_failed(struct blob_health *h, const struct blob_failure *failure)
{
    probe_record(h, failure->began_ms, failure);
    if (h->verdict.outcome != BLOB_FAILS)
        return failure->began_ms + PROBE_RETRY_MS;
    struct failure report = {
        .activity = ACTIVITY_PROBE,
        .reason = failure->reason,
        .message = failure->text,
        .age_ms = clock_mono_ms() - h->verdict.first_ms,
        .lifetime_ms = h->recovery_ms + PROBE_VALID_MS,
    };
    activity_failed(h, &report);
    return failure->began_ms + PROBE_INTERVAL_MS;
}

uint64_t blob_probe_worked(struct blob_health *h, uint64_t began_ms)
{
    bool was_failing = h->verdict.outcome == BLOB_FAILS;

    probe_record(h, began_ms, NULL);
    if (was_failing && h->verdict.outcome == BLOB_WORKS) {
        /* The outage explains the requests that failed, and this node may get no others to disprove them. */
        for (enum blob_op op = 0; op < BLOB_OPS; op++)
            blob_health_worked(h, op);
        activity_worked(h, ACTIVITY_PROBE);
    }
    return began_ms + PROBE_INTERVAL_MS;
}

json_t *blob_probe_verdicts(void)
{
    json_t *verdicts = json_object();

    pthread_mutex_lock(&lock);
    uint64_t now_ms = clock_mono_ms();
    for (const struct blob_health *h = all; h; h = h->next) {
        const struct streak *verdict = &h->verdict;
        if (!verdict_is_current(h) || verdict->outcome == BLOB_UNKNOWN)
            continue;
        json_object_set_new(verdicts, h->dependency.name,
                            json_pack("{s:b, s:I, s:I}", "failing", verdict->outcome == BLOB_FAILS,
                                      "first_age_ms", (json_int_t)(now_ms - verdict->first_ms), "last_age_ms",
                                      (json_int_t)(now_ms - verdict->last_ms)));
    }
    pthread_mutex_unlock(&lock);
    return verdicts;
}

enum blob_verdict blob_probe_summary(void)
{
    enum blob_verdict summary = BLOB_WORKS;

    pthread_mutex_lock(&lock);
    for (const struct blob_health *h = all; h && summary != BLOB_UNKNOWN; h = h->next)
        if (verdict_is_current(h) && h->verdict.outcome != BLOB_WORKS)
            summary = h->verdict.outcome;
    pthread_mutex_unlock(&lock);
    return summary;
}
