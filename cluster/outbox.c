/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps applied entries for the continuous backup (pantera/cluster/outbox.h).
 *
 * The outbox is only in memory. After a start, raft repeats the entries since its last snapshot, and those
 * fill it again. It never assumes that it is complete: the chain of its entries must lead to that of the
 * replica. This one check finds entries that were dropped, that came in a copy, or that the replica
 * skipped.
 *
 *   1. outbox_applied adds each entry. Beyond OUTBOX_BYTES, the oldest ones are dropped.
 *   2. outbox_lend gives the leader's shipper a *shipment*: the next entries that a majority has applied.
 *   3. outbox_report notes how far the backup has come, and drops the entries up to there.
 *   4. outbox_step sends that report to the followers, where outbox_told passes it to outbox_report.
 *
 * An entry is *urgent* unless it is mere bookkeeping. Only urgent entries count towards the backup's lag. */
#include "pantera/cluster/outbox.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"

enum { OUTBOX_BYTES = MIB(32), TELL_EVERY_MS = 1000, REPORT_FRAME_BYTES = 512 };

/* Shipments share entries with the outbox, so that nobody copies bytes while the cluster thread waits. */
struct kept {
    struct log_entry entry;
    struct kept *next;
    atomic_uint references;
    bool is_urgent;
    char changeset[];
};

struct outbox {
    atomic_bool is_wanted;      /* It is false while nobody needs the entries (outbox_want). */
    atomic_bool has_news;       /* The report has changed since the followers were told. */
    _Atomic uint64_t confirmed; /* A majority has applied the entries up to this one. */
    uint64_t tell_at_ms;        /* Only the cluster thread uses this time. */

    pthread_mutex_t lock; /* The lock guards the members below. */
    struct kept *first, **end;
    size_t count, bytes;
    struct meta_history head; /* the replica's last entry and chain */
    struct shipping_report report;
    struct meta_history dropped; /* This is the first urgent entry that left before it was shipped. */
};

void outbox_open(struct cluster *c)
{
    struct outbox *o = c->outbox = calloc(1, sizeof *o);

    check(o != NULL);
    pthread_mutex_init(&o->lock, NULL);
    o->end = &o->first;
    o->is_wanted = true;
}

void outbox_close(struct cluster *c)
{
    outbox_want(c, false);
    pthread_mutex_destroy(&c->outbox->lock);
    free(c->outbox);
}

/* --- entries --- */

static void kept_release(struct kept *k)
{
    if (atomic_fetch_sub(&k->references, 1) == 1)
        free(k);
}

static void drop_first(struct outbox *o)
{
    struct kept *k = o->first;

    if (k->is_urgent && k->entry.index > o->report.index && !o->dropped.index)
        history_advance(&o->dropped, &k->entry);
    o->first = k->next;
    if (!o->first)
        o->end = &o->first;
    o->count--;
    o->bytes -= sizeof *k + k->entry.size;
    kept_release(k);
}

static struct kept *kept_new(uint64_t index, const struct entry *e)
{
    size_t size = e->kind == ENTRY_MIGRATE ? 0 : e->payload_size;
    struct kept *k = malloc(sizeof *k + size);

    check(k != NULL);
    *k = (struct kept){
        .entry = { .index = index, .batch_id = e->batch_id, .changeset = k->changeset, .size = size },
        .references = 1
    };
    memcpy(k->changeset, e->payload, size);
    if (e->kind == ENTRY_MIGRATE)
        check(entry_migration(e, &k->entry.migration));
    k->is_urgent = e->kind == ENTRY_MIGRATE || !changeset_is_bookkeeping(e->payload, size);
    return k;
}

void outbox_applied(struct cluster *c, uint64_t index, const struct entry *e)
{
    struct outbox *o = c->outbox;
    bool keeps = e && e->kind != ENTRY_NOOP && o->is_wanted;
    struct kept *k = keeps ? kept_new(index, e) : NULL;

    pthread_mutex_lock(&o->lock);
    o->head = c->replica.history;
    if (k) {
        *o->end = k;
        o->end = &k->next;
        o->count++;
        o->bytes += sizeof *k + k->entry.size;
    }
    while (o->first && o->bytes > OUTBOX_BYTES)
        drop_first(o);
    pthread_mutex_unlock(&o->lock);
}

void outbox_want(struct cluster *c, bool wanted)
{
    struct outbox *o = c->outbox;

    o->is_wanted = wanted;
    if (wanted)
        return;
    pthread_mutex_lock(&o->lock);
    while (o->first)
        drop_first(o);
    o->dropped.index = 0;
    pthread_mutex_unlock(&o->lock);
}

void outbox_head(struct cluster *c, struct meta_history *ret)
{
    pthread_mutex_lock(&c->outbox->lock);
    *ret = c->outbox->head;
    pthread_mutex_unlock(&c->outbox->lock);
}

static bool leads_to_head(const struct outbox *o, const struct meta_history *from)
{
    struct meta_history at = *from;

    for (const struct kept *k = o->first; k; k = k->next)
        if (k->entry.index > from->index)
            history_advance(&at, &k->entry);
    return at.index == o->head.index && at.chain == o->head.chain;
}

bool outbox_continues(struct cluster *c, const struct meta_history *from)
{
    pthread_mutex_lock(&c->outbox->lock);
    bool continues = leads_to_head(c->outbox, from);
    pthread_mutex_unlock(&c->outbox->lock);
    return continues;
}

bool outbox_lend(struct cluster *c, const struct meta_history *from, size_t most_bytes, struct shipment *ret)
{
    struct outbox *o = c->outbox;
    uint64_t confirmed = o->confirmed;

    pthread_mutex_lock(&o->lock);
    bool continues = leads_to_head(o, from);
    *ret = (struct shipment){ .entries = calloc(o->count + 1, sizeof(struct log_entry *)) };
    check(ret->entries != NULL);
    for (struct kept *k = o->first; continues && k && k->entry.index <= confirmed; k = k->next) {
        if (k->entry.index <= from->index)
            continue;
        if (k->is_urgent)
            ret->urgent_index = k->entry.index;
        if (ret->bytes > most_bytes)
            continue;
        atomic_fetch_add(&k->references, 1);
        ret->entries[ret->count++] = &k->entry;
        ret->bytes += sizeof *k + k->entry.size;
    }
    pthread_mutex_unlock(&o->lock);
    return continues;
}

void shipment_release(struct shipment *s)
{
    for (size_t i = 0; i < s->count; i++)
        kept_release(container_of(s->entries[i], struct kept, entry));
    free(s->entries);
}

/* --- reports --- */

const char *shipping_state_name(enum shipping_state state)
{
    static const char *const names[SHIPPING_STATES] = {
        [SHIPPING_OFF] = "off",         [SHIPPING_STARTING] = "starting",       [SHIPPING_WORKS] = "shipping",
        [SHIPPING_FAILING] = "failing", [SHIPPING_FOREIGN_LOG] = "foreign_log",
    };
    return names[state];
}

void outbox_report(struct cluster *c, const struct shipping_report *report)
{
    struct outbox *o = c->outbox;

    pthread_mutex_lock(&o->lock);
    if (report->index != o->report.index || report->state != o->report.state)
        o->has_news = true;
    o->report = *report;
    while (o->first && o->first->entry.index <= report->index)
        drop_first(o);
    if (o->dropped.index <= report->index)
        o->dropped.index = 0;
    pthread_mutex_unlock(&o->lock);
}

/* The result is the time of the oldest urgent entry that waits. It is 0 if all of them are shipped. */
static int64_t waiting_since_ms(const struct outbox *o)
{
    if (o->dropped.index)
        return batch_id_time(o->dropped.batch_id);
    for (const struct kept *k = o->first; k; k = k->next)
        if (k->is_urgent && k->entry.index > o->report.index)
            return batch_id_time(k->entry.batch_id);
    return 0;
}

void outbox_status(struct cluster *c, struct shipping_report *ret)
{
    struct outbox *o = c->outbox;

    pthread_mutex_lock(&o->lock);
    *ret = o->report;
    /* After a start, raft replays entries that may have been shipped long ago. So entries count as waiting
     * only once a report says how far the backup has come. */
    int64_t waiting_ms = ret->index ? waiting_since_ms(o) : 0;
    pthread_mutex_unlock(&o->lock);
    if (waiting_ms && (!ret->unsafe_since_ms || waiting_ms < ret->unsafe_since_ms))
        ret->unsafe_since_ms = waiting_ms;
}

double shipping_lag_seconds(const struct shipping_report *report)
{
    int64_t lag_ms = clock_wall_ms() - report->unsafe_since_ms;

    if (!report->unsafe_since_ms)
        return 0;
    return (double)(lag_ms > 0 ? lag_ms : 1) / 1000; /* The leader's clock may be ahead of ours. */
}

static void tell_members(struct cluster *c)
{
    struct outbox *o = c->outbox;
    struct buf b;

    buf_init(&b, REPORT_FRAME_BYTES);
    pthread_mutex_lock(&o->lock);
    buf_u8(&b, (uint8_t)o->report.state);
    buf_u64(&b, o->report.index);
    buf_u64(&b, (uint64_t)o->report.unsafe_since_ms);
    buf_u64(&b, (uint64_t)o->report.earliest_ms);
    buf_blob(&b, o->report.problem.text, strlen(o->report.problem.text));
    pthread_mutex_unlock(&o->lock);
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->up && node_is_member(c, p->id, NULL))
            peer_send(c, p->id, FRAME_SHIPPED, &b);
    buf_free(&b);
}

void outbox_step(struct cluster *c)
{
    struct outbox *o = c->outbox;

    if (!c->leader || !agreement_confirms_leader(c))
        return;
    uint64_t applied = c->replica.applied;
    o->confirmed = agreement_reaches(c, applied) ? applied : c->agreement.confirmed;
    if (!atomic_exchange(&o->has_news, false) && clock_mono_ms() < o->tell_at_ms)
        return;
    o->tell_at_ms = clock_mono_ms() + TELL_EVERY_MS;
    tell_members(c);
}

bool outbox_told(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    struct shipping_report report = { .state = (enum shipping_state)cursor_u8(&at) };
    size_t length;

    report.index = cursor_u64(&at);
    report.unsafe_since_ms = (int64_t)cursor_u64(&at);
    report.earliest_ms = (int64_t)cursor_u64(&at);
    const char *problem = cursor_blob(&at, &length);
    if (at.bad || length >= sizeof report.problem.text)
        return false;
    memcpy(report.problem.text, problem, length);
    if (report.state < SHIPPING_STATES && node_leader(c) == from)
        outbox_report(c, &report);
    return true;
}
