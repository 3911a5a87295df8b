/* SPDX-License-Identifier: Apache-2.0 */
/* Probes a bucket while it is watched (blob_watch), so that a node knows the bucket's health without traffic.
 * A probe is one attempt to read an object that does not exist. "NoSuchKey" proves that the bucket is there
 * and accepts the credentials. health.c draws the conclusions, and says when the next probe is due.
 *
 *     probe_begin → on_answered → probe_end → after a pause, probe_begin
 *
 * After "AccessDenied", s3_denied.c may first have to find out what that means (on_inquired). If no answer
 * comes in time, on_deadline reports the failure and cancels the call, and probe_end reports nothing more. */
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "s3.h"

#define PROBE_KEY "tests/health"

struct s3_probe {
    struct s3_store *store;
    struct s3_call call;
    struct s3_delay timer; /* the deadline of the call, or the beginning of the next one */
    uint64_t began_ms, due_ms;
    bool is_calling, has_timed_out;
    bool is_stopped;    /* The end of the call frees the probe. */
    bool hides_missing; /* The credentials lack s3:ListBucket, so "AccessDenied" is the normal answer. */
};

static void probe_begin(struct s3_delay *timer);

static void probe_end(struct s3_probe *p, enum err e, const char *text)
{
    struct blob_health *health = p->store->base.health;
    struct blob_failure failure = { .began_ms = p->began_ms,
                                    .reason = s3_failure_reason(&p->call, e),
                                    .text = text };
    uint64_t now_ms = clock_mono_ms();

    p->is_calling = false;
    if (p->is_stopped) {
        free(p);
        return;
    }
    if (!p->has_timed_out && e == OK)
        p->due_ms = blob_probe_worked(health, p->began_ms);
    else if (!p->has_timed_out)
        p->due_ms = blob_probe_failed(health, &failure);
    s3_delay_cancel(p->store, &p->timer);
    s3_delay_start(p->store, &p->timer, p->due_ms > now_ms ? p->due_ms - now_ms : 0, probe_begin);
}

static void on_inquired(struct s3_call *c, bool is_missing)
{
    struct s3_probe *p = container_of(c, struct s3_probe, call);

    p->hides_missing = is_missing;
    probe_end(p, is_missing ? OK : ERR_STORE_DOWN, c->refusal.text);
}

static void on_answered(struct s3_call *c, enum err e, const struct why *why)
{
    struct s3_probe *p = container_of(c, struct s3_probe, call);
    struct why foreign;

    if (s3_identity_check(p->store, &foreign) != OK)
        probe_end(p, ERR_STORE_DOWN, foreign.text);
    else if (e == ERR_NOT_FOUND || (c->denied && p->hides_missing))
        probe_end(p, OK, NULL);
    else if (c->denied && !p->is_stopped && !p->store->protocol->role)
        s3_denied_inquire(c, on_inquired);
    else
        probe_end(p, e, why_text(why, e));
}

/* A call that waits for credentials cannot be canceled, so the deadline repeats until the call has ended. */
static void on_deadline(struct s3_delay *timer)
{
    struct s3_probe *p = container_of(timer, struct s3_probe, timer);
    struct why why;

    fail(&why, ERR_STORE_DOWN, "%s GET: no response within %d ms", p->store->protocol->name, S3_BRIEF_MS);
    struct blob_failure failure = { .began_ms = p->began_ms, .reason = FAILURE_TIMEOUT, .text = why.text };
    p->due_ms = blob_probe_failed(p->store->base.health, &failure);
    p->began_ms = clock_mono_ms();
    p->has_timed_out = true;
    s3_delay_start(p->store, timer, S3_BRIEF_MS, on_deadline);
    s3_call_cancel(&p->call);
}

static void probe_begin(struct s3_delay *timer)
{
    struct s3_probe *p = container_of(timer, struct s3_probe, timer);

    p->began_ms = clock_mono_ms();
    p->is_calling = true;
    p->has_timed_out = false;
    s3_delay_start(p->store, timer, S3_BRIEF_MS, on_deadline);
    s3_sample_prepare(&p->call, p->store, "GET", PROBE_KEY, on_answered);
    p->call.is_probe = true;
    s3_call_start(&p->call);
}

static void probe_stop(struct s3_probe *p)
{
    s3_delay_cancel(p->store, &p->timer);
    p->is_stopped = true;
    if (p->is_calling)
        s3_call_cancel(&p->call);
    else
        free(p);
}

void s3_watch(struct blob_store *store, bool is_watched)
{
    struct s3_store *s = s3_of(store);

    if (is_watched && !s->probe) {
        s->probe = calloc(1, sizeof *s->probe);
        check(s->probe != NULL);
        s->probe->store = s;
        blob_probes_begin(store->health);
        s3_delay_start(s, &s->probe->timer, 0, probe_begin);
    } else if (!is_watched && s->probe) {
        probe_stop(s->probe);
        s->probe = NULL;
    }
}
