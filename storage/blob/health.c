/* SPDX-License-Identifier: Apache-2.0 */
/* A store is failing if its last read, write or deletion has failed after all retries, or if its probes
 * (s3_probe.c) fail. Only the probes can take a node out of service, because all nodes send the same ones:
 *
 *     works ──only failed probes for FAILS_AFTER_MS──> failing ──only good probes for recovery_ms──> works */
#include "health.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/blob.h"

enum {
    PROBE_INTERVAL_MS = 2000,
    PROBE_RETRY_MS = 250,
    FAILS_AFTER_MS = 2900, /* a little less than two probes that time out */
    RECOVERY_MS = 5000,
    RELAPSE_WITHIN_MS = 60000,
    RELAPSE_RECOVERY_MS = 20000, /* so that a bucket that comes and goes does not make the node flap */
    PROBE_VALID_MS = 10000,
    FAILURE_LIFETIME_MS = 120000, /* shorter than the wait of the alert, so one failure pages nobody */
    OUTAGE_KNOWN_MS = 60000,
};

/* A full bucket may still accept small objects, so no success ends a failure of ACTIVITY_SPACE. */
enum activity { ACTIVITY_PROBE, ACTIVITY_SPACE, ACTIVITY_REQUESTS /* + enum blob_op */ };

/* Times are the beginnings of probes. */
struct probes {
    bool is_failing;
    uint64_t first_ms, last_ms; /* of the probes that support the verdict; 0: there was no probe */
    uint64_t contrary_ms;       /* since then, all probes have contradicted the verdict; or 0 */
    uint64_t recovered_ms;      /* when the last failure ended; or 0 */
    uint64_t recovery_ms;       /* a duration: how long probes must work to end this failure */
};

struct blob_health {
    struct blob_health *next;
    struct dependency dependency;
    struct probes probes;                                          /* guarded by `lock` */
    _Atomic uint64_t answered_ms, outage_first_ms, outage_last_ms; /* outage_last_ms 0: there is no outage */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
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

/* --- requests --- */

enum failure_reason blob_failure_reason(enum err e)
{
    if (e == ERR_NO_SPACE)
        return FAILURE_NO_SPACE;
    return e == ERR_STORE_DOWN ? FAILURE_UNAVAILABLE : FAILURE_OTHER;
}

void blob_health_failed(struct blob_health *h, enum blob_op op, enum failure_reason reason, const char *text)
{
    struct failure failure = {
        .activity = reason == FAILURE_NO_SPACE ? ACTIVITY_SPACE : ACTIVITY_REQUESTS + op,
        .reason = reason,
        .message = text,
        .lifetime_ms = FAILURE_LIFETIME_MS,
    };

    activity_failed(h, &failure);
}

void blob_health_worked(struct blob_health *h, enum blob_op op)
{
    activity_worked(h, ACTIVITY_REQUESTS + op);
}

/* --- probes --- */

static void verdict_change(struct probes *p)
{
    bool is_relapse = p->recovered_ms && p->contrary_ms - p->recovered_ms < RELAPSE_WITHIN_MS;

    p->is_failing = !p->is_failing;
    if (p->is_failing)
        p->recovery_ms = is_relapse ? RELAPSE_RECOVERY_MS : RECOVERY_MS;
    else
        p->recovered_ms = p->contrary_ms;
    p->first_ms = p->contrary_ms;
    p->contrary_ms = 0;
}

/* Returns the state after this probe. */
static struct probes probe_record(struct blob_health *h, uint64_t began_ms, bool has_failed)
{
    struct probes *p = &h->probes;

    pthread_mutex_lock(&lock);
    if (has_failed != p->is_failing) {
        uint64_t needed_ms = p->is_failing ? p->recovery_ms : FAILS_AFTER_MS;
        if (!p->contrary_ms) /* One probe never decides: this process may have been paused. */
            p->contrary_ms = began_ms;
        else if (clock_mono_ms() - p->contrary_ms >= needed_ms)
            verdict_change(p);
    }
    if (has_failed == p->is_failing) {
        /* Other nodes take the period of good probes as a proof, so it must not include a failed one. */
        if (!p->first_ms || (!has_failed && p->contrary_ms))
            p->first_ms = began_ms;
        p->last_ms = began_ms;
        p->contrary_ms = 0;
    }
    struct probes result = *p;
    pthread_mutex_unlock(&lock);
    return result;
}

uint64_t blob_probe_failed(struct blob_health *h, uint64_t began_ms, enum failure_reason reason,
                           const char *text)
{
    struct probes p = probe_record(h, began_ms, true);

    if (!p.is_failing)
        return began_ms + PROBE_RETRY_MS;
    struct failure failure = {
        .activity = ACTIVITY_PROBE,
        .reason = reason,
        .message = text,
        .age_ms = clock_mono_ms() - p.first_ms,
        .lifetime_ms = p.recovery_ms + PROBE_VALID_MS,
    };
    activity_failed(h, &failure);
    return began_ms + PROBE_INTERVAL_MS;
}

uint64_t blob_probe_worked(struct blob_health *h, uint64_t began_ms)
{
    bool was_failing = h->probes.is_failing; /* Only the probing thread changes it. */

    if (!probe_record(h, began_ms, false).is_failing && was_failing) {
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
        const struct probes *p = &h->probes;
        if (!p->last_ms || now_ms - p->last_ms > p->recovery_ms + PROBE_VALID_MS)
            continue;
        json_object_set_new(verdicts, h->dependency.name,
                            json_pack("{s:b, s:I, s:I}", "failing", p->is_failing, "first_age_ms",
                                      (json_int_t)(now_ms - p->first_ms), "last_age_ms",
                                      (json_int_t)(now_ms - p->last_ms)));
    }
    pthread_mutex_unlock(&lock);
    return verdicts;
}

/* --- the pace of retries --- */

void blob_outage_note(struct blob_health *h, uint64_t began_ms)
{
    uint64_t answered = h->answered_ms;

    if (!blob_outage_ms(h))
        h->outage_first_ms = began_ms > answered ? began_ms : answered;
    h->outage_last_ms = clock_mono_ms();
}

void blob_outage_end(struct blob_health *h)
{
    h->answered_ms = clock_mono_ms();
    h->outage_last_ms = 0;
}

uint64_t blob_outage_ms(struct blob_health *h)
{
    uint64_t last = h->outage_last_ms, first = h->outage_first_ms;

    if (!last || last < first || clock_mono_ms() - last > OUTAGE_KNOWN_MS)
        return 0;
    return last - first + 1;
}
