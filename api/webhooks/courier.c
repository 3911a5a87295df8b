/* SPDX-License-Identifier: Apache-2.0 */
/* Delivers events while this node leads. Each webhook has a courier of its own, so a slow receiver delays
 * nobody else. A courier works in rounds:
 *
 *   collect what is due again, and new events → send them in order, up to a failure → webhook.report
 *
 * Only the report moves the position. If the leader ends before it, the next one sends the round again.
 *
 * The functions are webhooks_deliver → round_begin → send_next → on_posted → ... → report → on_reported. A
 * webhook's *position* is the number of the last row of the audit log that it has dealt with. A *letter*
 * is an event that the round will send, and `office` has the state that all couriers share. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "api/operate/events.h"
#include "api/webhooks/webhooks.h"
#include "pantera/meta/backup.h"
#include "pantera/registry/owner.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/metrics.h"

enum {
    ROUND_EVENTS = 32,
    ROUND_MS = 2000,        /* so a changed webhook takes effect soon, also with a slow receiver */
    SCAN_ROWS = 200,        /* in one turn of the loop */
    UNREPORTED_ROWS = 10000 /* rows without an event for the webhook are not worth a write until then */
};

struct letter {
    int64_t seq, time_ms;
    json_t *event; /* NULL: the log no longer has it */
};

struct courier {
    struct courier *next;
    int64_t id;      /* of its webhook */
    int64_t scanned; /* the rows between the webhook's position and this one have nothing for it */
    bool busy;       /* A round is under way. The fields below belong to it, except report_err. */
    struct arena arena;
    const struct webhook *hook;
    struct letter letters[ROUND_EVENTS];
    unsigned count, sent;
    int64_t end; /* the last row that the round has looked at */
    uint64_t began_ms;
    json_t *attempts;
    struct post post;
    struct proposal report;
    enum err report_err; /* of the last report */
};

static struct {
    struct worker *worker; /* NULL: stopped */
    struct periodic_run *run;
    struct courier *couriers;
} office; /* only for the loop of worker 0 */

static _Atomic uint64_t delivered, failed;

static bool is_leading(void)
{
    return office.worker && periodic_may_work(office.run);
}

/* --- which events --- */

static bool is_listed(const json_t *list, const char *name)
{
    const json_t *item;
    size_t i;

    json_array_foreach (list, i, item)
        if (name && strcmp(json_string_value(item), name) == 0)
            return true;
    return false;
}

static bool is_listed_as_deleted(const json_t *list, const char *repo, int64_t seq, struct arena *a)
{
    const char *start = arena_printf(a, WEBHOOK_DELETED "%s:", repo);
    const json_t *item;
    size_t i, length = strlen(start);

    json_array_foreach (list, i, item)
        if (strncmp(json_string_value(item), start, length) == 0 &&
            seq <= strtoll(json_string_value(item) + length, NULL, 10))
            return true;
    return false;
}

/* The list has the names of today, and an event the name of its time. */
static bool is_wanted(const struct webhook *hook, const json_t *event, int64_t seq, struct arena *a)
{
    const char *repo = json_string_value(json_object_get(json_object_get(event, "data"), "repository"));
    bool named = is_listed(hook->events, json_get_text(event, "type"));
    int64_t ignored;

    if ((!named && json_array_size(hook->events)) || !webhook_message_is_wanted(hook, event))
        return false;
    if (!json_array_size(hook->repositories))
        return true;
    if (!repo)
        return named;
    const char *today = audit_repository_now(office.worker->reader, a, repo, seq, &ignored);
    /* The repository can have been renamed or deleted since the list was read. */
    return is_listed(hook->repositories, repo) || is_listed(hook->repositories, today) ||
           (!today && is_listed_as_deleted(hook->repositories, repo, seq, a));
}

static void due_collect(struct courier *c)
{
    int64_t due[ROUND_EVENTS];
    unsigned count =
        c->hook->waiting ? webhook_due(office.worker->reader, c->id, clock_wall_ms(), ROUND_EVENTS, due) : 0;

    for (unsigned i = 0; i < count; i++) {
        struct audit_row *row;
        unsigned found;
        audit_after(office.worker->reader, &c->arena, due[i] - 1, 1, &row, &found);
        struct letter *l = &c->letters[c->count++];
        *l = (struct letter){ .seq = due[i] };
        if (found && row->seq == due[i])
            *l = (struct letter){ row->seq, row->time_ms, json_in(&c->arena, event_for_others(row)) };
    }
}

/* True: the log has more rows. */
static bool new_collect(struct courier *c)
{
    struct audit_row *rows;
    unsigned count;

    c->end = c->scanned > c->hook->position ? c->scanned : c->hook->position;
    audit_after(office.worker->reader, &c->arena, c->end, SCAN_ROWS, &rows, &count);
    for (unsigned i = 0; i < count && c->count < ROUND_EVENTS; i++) {
        json_t *event = json_in(&c->arena, event_for_others(&rows[i]));
        c->end = rows[i].seq;
        if (event && is_wanted(c->hook, event, c->end, &c->arena))
            c->letters[c->count++] = (struct letter){ rows[i].seq, rows[i].time_ms, event };
    }
    return count == SCAN_ROWS;
}

/* --- a round --- */

static void round_end(struct courier *c)
{
    arena_release(&c->arena);
    c->busy = false;
    if (!office.worker) /* webhooks_stop has left it to us */
        free(c);
}

static void on_reported(struct proposal *p)
{
    struct courier *c = container_of(p, struct courier, report);

    json_decref(p->result);
    c->report_err = p->err;
    if (office.worker && p->err == OK)
        periodic_wake(office.run);
    round_end(c);
}

/* Letters are in the order of the log, and those that are due again lie before the position. */
static void report(struct courier *c)
{
    int64_t position = c->sent < c->count ? c->letters[c->sent].seq - 1 : c->end;

    if (!is_leading()) {
        round_end(c);
        return;
    }
    c->report = (struct proposal){
        .op = "webhook.report",
        .args = json_pack("{s:I, s:I, s:O}", "id", (json_int_t)c->id, "position", (json_int_t)position,
                          "attempts", c->attempts),
        .home = &office.worker->loop,
        .on_done = on_reported,
    };
    cluster_propose(office.worker->cluster, &c->report);
}

/* True: the receiver has the event. */
static bool attempt_note(struct courier *c)
{
    const struct letter *l = &c->letters[c->sent++];
    const struct post *p = &c->post;
    const char *message = l->event ? p->message : "this event is no longer in the audit log";

    json_array_append_new(c->attempts,
                          json_pack("{s:I, s:s, s:i, s:o, s:I, s:b}", "event", (json_int_t)l->seq, "type",
                                    json_get_text(l->event, "type"), "status", l->event ? p->status : 0,
                                    "message", json_text_foreign(message, strlen(message)), "wait_ms",
                                    (json_int_t)(l->event ? p->wait_ms : 0), "lost", !l->event));
    atomic_fetch_add(*message ? &failed : &delivered, 1);
    if (*message && office.worker)
        log_warn("webhooks", "webhook '%s' did not accept event %lld: %s", c->hook->name, (long long)l->seq,
                 message);
    return !*message;
}

/* The id has the time of the event, because a restored cluster uses the numbers of the log again. */
static void send_next(struct courier *c)
{
    if (c->sent < c->count && is_leading() && clock_mono_ms() - c->began_ms < ROUND_MS) {
        const struct letter *l = &c->letters[c->sent];
        const char *id = arena_printf(&c->arena, "msg_%lld_%lld_%lld", (long long)c->id, (long long)l->seq,
                                      (long long)l->time_ms);
        if (l->event && post_event(office.worker, &c->post, c->hook, id, l->event))
            return;
        (void)attempt_note(c);
    }
    report(c);
}

static void on_posted(struct post *p)
{
    struct courier *c = container_of(p, struct courier, post);

    if (attempt_note(c))
        send_next(c);
    else
        report(c);
}

/* True: the courier has found nothing yet, but the log has more rows. */
static bool round_begin(struct courier *c, const char *name)
{
    struct webhook *hook;

    *c = (struct courier){ .next = c->next,
                           .id = c->id,
                           .scanned = c->scanned,
                           .report_err = c->report_err,
                           .busy = true,
                           .began_ms = clock_mono_ms(),
                           .post.done = on_posted };
    arena_init(&c->arena);
    if (!webhook_list(office.worker->reader, &c->arena, name, &hook) || hook->id != c->id) {
        round_end(c);
        return false;
    }
    c->hook = hook;
    c->attempts = json_in(&c->arena, json_array());
    due_collect(c);
    bool more = new_collect(c);
    if (!c->count)
        c->scanned = c->end;
    if (c->count || c->end - hook->position > UNREPORTED_ROWS) {
        send_next(c);
        return false;
    }
    round_end(c);
    return more;
}

/* --- all couriers --- */

static struct courier *courier_of(int64_t id)
{
    struct courier *c = office.couriers;

    while (c && c->id != id)
        c = c->next;
    if (c)
        return c;
    check((c = calloc(1, sizeof *c)) != NULL);
    c->id = id;
    c->next = office.couriers;
    return office.couriers = c;
}

/* Frees the idle couriers that none of these webhooks needs. */
static void couriers_dismiss(const struct webhook *hooks, unsigned count)
{
    for (struct courier **at = &office.couriers, *c; (c = *at);) {
        bool needed = c->busy;
        for (unsigned i = 0; i < count; i++)
            needed = needed || hooks[i].id == c->id;
        if (needed) {
            at = &c->next;
        } else {
            *at = c->next;
            free(c);
        }
    }
}

static enum err courier_problem(const struct courier *c, const struct webhook *hook, struct why *why)
{
    if (hook->failures)
        return fail(why, ERR_UPSTREAM, "webhook '%s': %s", hook->name, hook->problem);
    if (c->report_err)
        return fail(why, c->report_err, "webhook '%s': cannot save the delivery status: %s", hook->name,
                    why_text(NULL, c->report_err));
    return OK;
}

/* The receivers may be another cluster's. */
static bool events_must_wait(const struct worker *w)
{
    return cluster_may_be_copy(w->reader) || owner_is_undecided(w);
}

void webhooks_deliver(struct periodic_run *run)
{
    struct webhook *hooks = NULL;
    unsigned count = webhook_list(run->worker->reader, &run->arena, NULL, &hooks);
    int64_t last = count ? audit_last(run->worker->reader) : 0;
    bool has_more = false;
    enum err e = OK;
    struct why why;

    office.worker = run->worker;
    office.run = run;
    couriers_dismiss(hooks, count);
    if (count && events_must_wait(run->worker))
        count = 0;
    for (const struct webhook *hook = hooks; count--; hook++) {
        struct courier *c = courier_of(hook->id);
        bool has_work = hook->waiting || (hook->position < last && c->scanned < last);
        if (!hook->enabled || !has_work)
            continue;
        if (e == OK)
            e = courier_problem(c, hook, &why);
        if (!c->busy && !webhook_is_paused(hook, clock_wall_ms()) && round_begin(c, hook->name))
            has_more = true;
    }
    if (e != OK)
        periodic_fail(run, e, &why);
    else
        periodic_done(run);
    if (has_more)
        periodic_wake(run);
}

void webhooks_stop(struct worker *w)
{
    if (w->loop.index != 0)
        return;
    couriers_dismiss(NULL, 0);
    office.couriers = NULL;
    office.worker = NULL;
}

/* --- metrics --- */

void webhooks_metrics(struct scrape *s, struct meta_reader *r)
{
    struct webhook *hooks;
    struct arena a;
    unsigned failing = 0;

    arena_init(&a);
    unsigned count = webhook_list(r, &a, NULL, &hooks);
    for (unsigned i = 0; i < count; i++) {
        failing += hooks[i].failures > 0;
        metric_set(s, METRIC_WEBHOOK_WAITING, (double)hooks[i].waiting, LABELS(hooks[i].name));
    }
    metric_set(s, METRIC_WEBHOOKS_FAILING, failing, NULL);
    metric_set(s, METRIC_WEBHOOK_ATTEMPTS_TOTAL, (double)delivered, LABELS("delivered"));
    metric_set(s, METRIC_WEBHOOK_ATTEMPTS_TOTAL, (double)failed, LABELS("failed"));
    arena_release(&a);
}
