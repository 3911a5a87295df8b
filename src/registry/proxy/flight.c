/* SPDX-License-Identifier: Apache-2.0 */
/* Starts flights, wakes their followers, agrees with other nodes on who
 * fetches.
 *
 *   CLAIM ──granted──→ LOCATE ──→ FETCH ──→ RECEIVED ──→ SEAL ──→ STAGED ──→ COMMIT ──→ OVER
 *     │ ↑                           ↑                               │
 *     ↓ │ the claim changed,        └──wrong bytes: another remote──┘          any → OVER
 *   WAIT  or time passed
 *     ├──the artifact is there──→ OVER                      a single node needs no claim
 *     └──nothing is relayed for too long──→ LOCATE, without a claim
 *
 * In CLAIM and WAIT the flight reads the file from the node that has the claim (relay.h). A flight that has a
 * part of the file, from that node or from a broken answer, reaches FETCH through BROKEN (reconnect.c).
 *
 * A claim is a row that expires (fetch.claim). Its node renews it during the fetch, and the
 * operation that stores the result ends it. A restart of the node drops it. A waiting flight
 * compares generations (gen.h) on a timer. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/arena.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/state.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/index/source.h"
#include "src/registry/proxy/relay.h"
#include "src/registry/proxy/remote_health.h"
#include "src/registry/proxy/unverified.h"

enum {
    BUCKETS = 1024,
    TICK_MS = 20,
    CLAIM_TTL_MS = 6000,
    CLAIM_RENEW_MS = 2000,
    CLAIM_RETRY_MS = 1000,
    SLOW_MS = 200,
    PULSE_MS = 1000,
    PATIENCE_MS = 8000
};

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static struct flight *buckets[BUCKETS];
static unsigned flying;

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

/* --- states --- */

#define OR_OVER(states) ((states) | STATE_TO(FLIGHT_OVER))
static const struct state flight_states[] = {
    [FLIGHT_CLAIM] = { "claim", OR_OVER(STATE_TO(FLIGHT_WAIT) | STATE_TO(FLIGHT_LOCATE)) },
    [FLIGHT_WAIT] = { "wait", OR_OVER(STATE_TO(FLIGHT_CLAIM) | STATE_TO(FLIGHT_LOCATE)) },
    [FLIGHT_LOCATE] = { "locate", OR_OVER(STATE_TO(FLIGHT_FETCH) | STATE_TO(FLIGHT_BROKEN) |
                                          STATE_TO(FLIGHT_RECEIVED)) },
    [FLIGHT_FETCH] = { "fetch",
                       OR_OVER(STATE_TO(FLIGHT_FETCH) | STATE_TO(FLIGHT_RECEIVED) | STATE_TO(FLIGHT_BROKEN) |
                               STATE_TO(FLIGHT_SEAL) | STATE_TO(FLIGHT_COMMIT)) },
    [FLIGHT_BROKEN] = { "broken", OR_OVER(STATE_TO(FLIGHT_FETCH)) },
    [FLIGHT_RECEIVED] = { "received",
                          OR_OVER(STATE_TO(FLIGHT_FETCH) | STATE_TO(FLIGHT_SEAL) | STATE_TO(FLIGHT_STAGED)) },
    [FLIGHT_SEAL] = { "seal", OR_OVER(STATE_TO(FLIGHT_FETCH) | STATE_TO(FLIGHT_STAGED)) },
    [FLIGHT_STAGED] = { "staged", OR_OVER(STATE_TO(FLIGHT_COMMIT) | STATE_TO(FLIGHT_FETCH)) },
    [FLIGHT_COMMIT] = { "commit", OR_OVER(0) },
    [FLIGHT_OVER] = { "over", 0 },
};

static const struct state claim_states[] = {
    [CLAIM_NONE] = { "no claim", STATE_TO(CLAIM_ASKED) },
    [CLAIM_ASKED] = { "asked", STATE_TO(CLAIM_NONE) | STATE_TO(CLAIM_HELD) },
    [CLAIM_HELD] = { "held", STATE_TO(CLAIM_NONE) | STATE_TO(CLAIM_RENEWING) },
    /* If the claim ends during a renewal, the renewal may make it anew: it is then like a first request. */
    [CLAIM_RENEWING] = { "renewing", STATE_TO(CLAIM_HELD) | STATE_TO(CLAIM_ASKED) },
};

static enum wait_place wait_place_of(enum flight_state state)
{
    switch (state) {
    case FLIGHT_CLAIM:
    case FLIGHT_COMMIT: return WAIT_COMMIT;
    case FLIGHT_RECEIVED:
    case FLIGHT_SEAL:
    case FLIGHT_STAGED: return WAIT_STORE;
    default: return WAIT_UPSTREAM;
    }
}

static void change_place(struct flight *f, void *arg)
{
    (void)arg;
    f->view.place = wait_place_of(f->state);
}

void flight_enter(struct flight *f, enum flight_state next)
{
    f->state = state_move(flight_states, f->state, next);
    if (next != FLIGHT_OVER && f->view.place != wait_place_of(next))
        flight_changed(f, change_place, NULL);
}

static void claim_enter(struct flight *f, enum claim_state next)
{
    f->claim_state = state_move(claim_states, f->claim_state, next);
}

void flight_claim_ended(struct flight *f)
{
    if (flight_has_claim(f))
        claim_enter(f, f->claim_state == CLAIM_HELD ? CLAIM_NONE : CLAIM_ASKED);
}

/* --- following --- */

static struct flight **place_of(int64_t repo_id, const char *path)
{
    return &buckets[gen_artifact_hash(repo_id, path) % BUCKETS];
}

void flight_ref(struct flight *f)
{
    uv_mutex_lock(&lock);
    f->refs++;
    uv_mutex_unlock(&lock);
}

void flight_unref(struct flight *f)
{
    uv_mutex_lock(&lock);
    bool last = --f->refs == 0;
    uv_mutex_unlock(&lock);
    if (!last)
        return;
    scratch_unref(f->scratch);
    free(f->before);
    arena_release(&f->arena);
    free(f);
}

static void on_wake(struct task *task)
{
    struct follower *f = container_of(task, struct follower, task);

    uv_mutex_lock(&lock);
    f->posted = false;
    bool gone = f->gone;
    uv_mutex_unlock(&lock);
    if (gone)
        free(f);
    else
        f->wake(f);
}

/* With the lock held. */
static void wake_all(struct flight *f)
{
    for (struct follower *o = f->followers; o; o = o->next) {
        if (o->posted)
            continue;
        o->posted = true;
        o->task.run = on_wake;
        loop_post(o->home, &o->task);
    }
}

void flight_changed(struct flight *f, void (*change)(struct flight *f, void *arg), void *arg)
{
    uv_mutex_lock(&lock);
    change(f, arg);
    wake_all(f);
    uv_mutex_unlock(&lock);
}

void flight_look(struct follower *f, struct flight_view *ret)
{
    const struct flight *flight = f->flight;

    uv_mutex_lock(&lock);
    *ret = flight->view;
    if (flight->order.document && ret->has_early_copy && !f->late) {
        ret->over = true;
        ret->outcome = outcome_of(OK, NULL);
    }
    if (flight->is_overdue && !ret->over && !flight->begun && !(f->is_patient && ret->record.has_copy)) {
        *ret = (struct flight_view){ .over = true, .record = ret->record, .fd = -1, .length = -1 };
        ret->outcome.err = fail(&ret->outcome.why, ERR_UPSTREAM_TIMEOUT,
                                "the upstream of '%.100s' is not responding", flight->repo.name);
    }
    if (ret->place == WAIT_NONE) /* The flight is still in its first state. */
        ret->place = wait_place_of(FLIGHT_CLAIM);
    uv_mutex_unlock(&lock);
}

enum answer flight_settle(struct flight_view *v, const struct repo *proxy, const char *path, bool has_copy,
                          const struct path_rules *rules)
{
    if (v->record.has_copy != has_copy) /* A copy was stored or evicted during the flight. */
        v->record = (struct path_record){ .has_copy = has_copy };
    return path_settle(proxy, path, &v->record, rules, &v->outcome);
}

bool flight_commits(struct follower *f, struct flight_view *ret)
{
    struct flight *flight = f->flight;

    uv_mutex_lock(&lock);
    bool is_withheld = flight->withholds_bytes || flight->awaits_checksum;
    bool may_send = flight->view.good || (!flight->view.over && !is_withheld);
    bool good = !f->late && view_has_bytes(&flight->view) && may_send;
    if (good)
        flight->begun = true;
    *ret = flight->view;
    uv_mutex_unlock(&lock);
    return good;
}

bool flight_has_begun(struct flight *f)
{
    uv_mutex_lock(&lock);
    bool begun = f->begun;
    uv_mutex_unlock(&lock);
    return begun;
}

/* The caller holds the lock. */
static void follower_add(struct flight *flight, struct follower *f)
{
    flight->refs++;
    f->flight = flight;
    f->next = flight->followers;
    flight->followers = f;
}

void flight_leave(struct follower *f)
{
    struct flight *flight = f->flight;
    struct follower **at = &flight->followers;

    uv_mutex_lock(&lock);
    while (*at != f)
        at = &(*at)->next;
    *at = f->next;
    bool posted = f->posted;
    f->gone = true;
    uv_mutex_unlock(&lock);
    flight_unref(flight);
    if (!posted)
        free(f);
}

/* --- its end --- */

/* With the lock held. The next request finds the artifact or begins a new flight. */
static void change_over(struct flight *f, void *arg)
{
    struct flight **at = place_of(f->repo.id, f->order.file.path);

    while (*at != f)
        at = &(*at)->next;
    *at = f->next;
    flying--;
    f->view.over = true;
    f->view.outcome = f->outcome;
    f->view.record = f->record;
    f->view.accept = f->accept;
}

static void release_claim(struct flight *f)
{
    if (flight_has_claim(f) && !f->worker->registry->closing)
        registry_release(f->worker, f->repo.id, f->order.file.path, f->token);
    flight_claim_ended(f);
}

void flight_announce_end(struct flight *f)
{
    flight_changed(f, change_over, NULL);
    pending_remove(&f->pending);
    flight_unref(f);
}

void flight_end(struct flight *f, enum err e, const struct why *why)
{
    flight_end_with(f, outcome_of(e, why));
}

void flight_end_with(struct flight *f, struct outcome outcome)
{
    f->outcome = outcome;
    if (outcome.err == ERR_FORBIDDEN)
        f->outcome.until_ms = f->blocked_until_ms;
    flight_enter(f, FLIGHT_OVER);
    flight_stop(f);
    release_claim(f);
    *f->mine_prev = f->mine_next;
    if (f->mine_next)
        f->mine_next->mine_prev = f->mine_prev;
    if (f->view.good || f->view.visible <= 0 || f->worker->registry->closing || intake_forget(f)) {
        checksum_settle(f);
        return;
    }
    /* Clients ask for the rest as soon as their downloads are cut, so the note comes first. */
    unverified_note_write(f->worker, f->repo.id,
                          unverified_file_name(&f->arena, f->order.file.path, &f->order.file.expected),
                          f->view.fd, f->view.visible, checksum_settle, f);
}

static _Atomic bool is_abandoning, is_ending_all;

bool registry_fetches_end(void)
{
    is_ending_all = true;
    return flights_count() > 0;
}

bool registry_fetches_abandon(void)
{
    bool found = false;

    is_abandoning = true;
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    for (size_t i = 0; i < BUCKETS; i++)
        for (const struct flight *f = buckets[i]; f; f = f->next)
            found |= f->begun && !f->view.good;
    uv_mutex_unlock(&lock);
    return found;
}

const struct repo *flight_repo(struct flight *f)
{
    return repo_ref_get(f->worker->registry, &f->repo);
}

/* --- claims --- */

static bool is_there(struct flight *f)
{
    struct artifact_row row;
    struct upstream_row date;
    struct arena a;

    arena_init(&a);
    bool there = f->order.date
                     ? !upstream_row_get(f->worker->reader, &a, f->repo.id, f->order.file.path, &date)
                     : !artifact_get(f->worker->reader, &a, f->repo.id, f->order.file.path, &row);
    arena_release(&a);
    return there;
}

/* Another node has stored the file. Clients that have got relayed bytes need the rest in the same way. */
static void wait_stored(struct flight *f)
{
    f->relay.is_stored = true;
    if (f->view.good || intake_forget(f))
        flight_end(f, OK, NULL);
}

/* This node fetches the file, or what it lacks of it. */
static void wait_end(struct flight *f)
{
    relay_close(f);
    if (!f->received && f->view.answered)
        (void)intake_forget(f);
    flight_locate(f);
}

static void on_claim(struct proposal *p)
{
    struct flight *f = container_of(p, struct flight, claim);
    bool granted = json_is_true(json_object_get(p->result, "granted"));

    json_decref(p->result);
    claim_enter(f, granted || f->claim_state == CLAIM_RENEWING ? CLAIM_HELD : CLAIM_NONE);
    if (f->state == FLIGHT_OVER) {
        release_claim(f);
    } else if (f->state != FLIGHT_CLAIM) {
        /* a renewal: the fetch goes on even if it was refused */
    } else if (p->err && p->err != ERR_OUTCOME_UNKNOWN && !f->received) {
        flight_end(f, p->err, &p->why);
    } else if (!granted) { /* Also if the answer was lost, because asking again does no harm. */
        flight_enter(f, FLIGHT_WAIT);
    } else if (is_there(f)) { /* While we waited for the claim, another node has stored the file. */
        release_claim(f);
        flight_enter(f, FLIGHT_WAIT);
        wait_stored(f);
    } else {
        wait_end(f);
    }
    flight_unref(f);
}

static void claim_ask(struct flight *f)
{
    f->tried_ms = clock_mono_ms();
    claim_enter(f, f->claim_state == CLAIM_HELD ? CLAIM_RENEWING : CLAIM_ASKED);
    flight_ref(f);
    /* Take the stamps before the proposal, so that wait_look sees every later change. */
    f->artifact_stamp = gen_get(GEN_ARTIFACT, gen_artifact_hash(f->repo.id, f->order.file.path));
    f->claim_stamp = gen_get(GEN_CLAIM, gen_artifact_hash(f->repo.id, f->order.file.path));
    f->claim = (struct proposal){
        .op = "fetch.claim",
        .home = &f->worker->loop,
        .on_done = on_claim,
        .args = claim_args(f->worker, f->repo.id, f->order.file.path, f->token, CLAIM_TTL_MS),
    };
    cluster_propose(f->worker->cluster, &f->claim);
}

/* A node that has begun to relay the file is trusted as long as it renews its claim. */
static bool wait_is_hopeless(const struct flight *f, uint64_t now)
{
    bool is_trusted = !f->relay.is_stored && (f->relay.has_head || f->relay.only_waits || f->view.good);

    if (f->relay.is_stored && !f->relay.stream)
        return true;
    return !is_trusted && scratch_is_written(f) && now >= f->relay.progress_ms + PATIENCE_MS;
}

static void wait_look(struct flight *f, uint64_t now)
{
    uint64_t hash = gen_artifact_hash(f->repo.id, f->order.file.path);

    if (f->relay.is_stored || (gen_get(GEN_ARTIFACT, hash) != f->artifact_stamp && is_there(f)))
        wait_stored(f);
    if (f->state == FLIGHT_OVER)
        return;
    if (wait_is_hopeless(f, now)) {
        wait_end(f);
    } else if (!f->relay.is_stored) {
        relay_connect(f, now);
        if (gen_get(GEN_CLAIM, hash) != f->claim_stamp || now - f->tried_ms >= CLAIM_RETRY_MS) {
            flight_enter(f, FLIGHT_CLAIM);
            claim_ask(f);
        }
    }
}

static void change_slow(struct flight *f, void *arg)
{
    (void)arg;
    f->view.slow = true;
}

/* A queued request must not make light callers wait behind the busy one that has started the flight. */
static void request_share(struct flight *f)
{
    uv_mutex_lock(&lock);
    for (const struct follower *o = f->followers; o; o = o->next)
        if (o->caller && o->caller != f->order.caller)
            upstream_share(&f->request, o->caller);
    uv_mutex_unlock(&lock);
}

/* The pulse wakes the followers of a slow flight, also while no bytes arrive. */
static void flight_tick(struct flight *f, uint64_t now)
{
    bool pulses = now >= f->pulse_ms;
    bool is_abandoned = is_abandoning && !f->view.good && flight_has_begun(f);

    if (is_abandoned || (is_ending_all && f->state != FLIGHT_COMMIT)) {
        flight_end(f, ERR_UNAVAILABLE, &(struct why){ "this node is stopping" });
        return;
    }
    if (pulses) {
        f->pulse_ms = now + PULSE_MS;
        flight_judge_again(f);
        flight_changed(f, change_slow, NULL);
        if (f->ask == ASK_HEAD)
            request_share(f);
    }
    /* Bytes may wait in memory, or for room on the volume. */
    if (f->full_since_ms || (pulses && (f->state == FLIGHT_FETCH || flight_is_waiting(f))))
        flight_pump(f);
    if (f->state == FLIGHT_FETCH)
        flight_silence_check(f, now);
    if (f->state == FLIGHT_BROKEN)
        reconnect_tick(f, now);
    if (f->state == FLIGHT_WAIT)
        wait_look(f, now);
    else if (f->claim_state == CLAIM_HELD && now - f->tried_ms >= CLAIM_RENEW_MS)
        claim_ask(f);
}

static void on_tick(uv_timer_t *timer)
{
    struct registry *r = timer->data;
    uint64_t now = clock_mono_ms();

    for (struct flight *f = r->flights, *next; f; f = next) {
        next = f->mine_next;
        flight_ref(f);
        flight_tick(f, now);
        flight_unref(f);
    }
    if (!r->flights)
        uv_timer_stop(timer);
}

/* --- the beginning --- */

static void order_copy(struct flight *f, const struct flight_order *o)
{
    static const struct document_kind no_kind;
    struct arena *a = &f->arena;

    f->order = *o;
    f->order.file = file_want_copy(a, &o->file);
    f->document = o->document ? document_copy(a, o->document) : (struct document){ .kind = &no_kind };
    f->order.document = o->document ? &f->document : NULL;
    if (!o->file.url_path)
        f->order.file.url_path = percent_encode(a, o->file.path, true);
    if (o->file.facts)
        f->facts = *f->order.file.facts;
    if (o->urls) {
        struct remote_urls *urls = arena_memdup(a, o->urls, sizeof *urls);
        for (unsigned i = 0; i < urls->count; i++)
            urls->list[i] = arena_strdup_or_null(a, urls->list[i]);
        f->order.urls = urls;
    }
}

static struct flight *flight_new(struct worker *w, const struct repo *repo, const struct flight_order *o)
{
    struct flight *f = calloc(1, sizeof *f);
    struct registry *r = w->registry;

    check(f != NULL);
    arena_init(&f->arena);
    f->worker = w;
    f->repo = repo_ref_of(repo);
    order_copy(f, o);
    f->lifetime_ms = LIFETIME_UNKNOWN;
    f->view.fd = -1;
    f->view.length = -1;
    f->view.caller = o->caller;
    f->refs = 2; /* of registry->flights and of the `begin` task */
    f->relay.progress_ms = clock_mono_ms();
    f->pulse_ms = f->relay.progress_ms + SLOW_MS;
    f->notes_stamp = path_notes_stamp(f->repo.id);
    f->purge_stamp = gen_get(GEN_PURGE, (uint64_t)f->repo.id);
    random_hex(f->token, 16);
    figure_add(repo, FIGURE_MISS, !o->background);
    f->mine_next = r->flights;
    f->mine_prev = &r->flights;
    if (r->flights)
        r->flights->mine_prev = &f->mine_next;
    r->flights = f;
    return f;
}

/* A claim costs two writes. That is more than a conditional request for a cached document, and is wasted if
 * nothing will be stored. A remote node would wait for a round trip to the other region. */
static bool needs_claim(struct flight *f)
{
    const struct repo *proxy = flight_repo(f);

    if (cluster_alone(f->worker->cluster) || f->record.has_copy || f->order.peek || f->skips_store)
        return false;
    if (cluster_is_remote(f->worker->cluster) || (proxy && proxy->settings->offline))
        return false;
    return f->record.absence == ABSENCE_NONE && !absence_streak_is_long(f->repo.id);
}

static void on_begin(struct task *task)
{
    struct flight *f = container_of(task, struct flight, begin);
    const struct repo *proxy = flight_repo(f);

    if (f->state != FLIGHT_OVER) {
        struct upstream_row origin;
        bool ignores_row =
            f->order.unreachable || unstored_origin(&f->arena, f->repo.id, f->order.file.path, &origin);
        bool revalidates = (f->order.document || f->order.refresh) && !ignores_row && is_there(f);
        f->skips_store = f->order.unreachable || (f->document.is_transient && !revalidates);
        if (proxy && !ignores_row)
            f->record = path_record_read(f->worker, proxy, f->order.file.path, revalidates);
        if (ignores_row || !needs_claim(f))
            flight_locate(f);
        else
            claim_ask(f);
    }
    flight_unref(f);
}

void flight_join(struct worker *w, const struct repo *repo, const struct flight_order *o, struct follower *f)
{
    struct flight *flight, **place = place_of(repo->id, o->file.path);
    bool fresh = false;

    f->home = &w->loop;
    f->caller = o->caller;
    uv_mutex_lock(&lock);
    for (flight = *place; flight; flight = flight->next)
        if (flight->repo.id == repo->id && flight->order.peek == o->peek && flight->order.sizes == o->sizes &&
            flight->order.trusts_index == o->trusts_index && flight->order.unreachable == o->unreachable &&
            strcmp(flight->order.file.path, o->file.path) == 0)
            break;
    if (!flight) {
        fresh = true;
        flight = flight_new(w, repo, o);
        flight->next = *place;
        *place = flight;
        flying++;
    }
    f->late = flight->view.good;
    follower_add(flight, f);
    if (!fresh)
        wake_all(flight);
    uv_mutex_unlock(&lock);
    if (!fresh)
        return;
    flight->begin.run = on_begin;
    loop_post(&w->loop, &flight->begin);
    if (!uv_is_active((uv_handle_t *)w->registry->flight_timer))
        uv_timer_start(w->registry->flight_timer, on_tick, TICK_MS, TICK_MS);
}

void flights_start(struct registry *r)
{
    uv_once(&once, init);
    r->flight_timer = calloc(1, sizeof *r->flight_timer);
    check(r->flight_timer != NULL);
    check(uv_timer_init(&r->worker->loop.uv, r->flight_timer) == 0);
    r->flight_timer->data = r;
    r->scratch_disk = disk_watch("cache", r->worker->config->cache_dir);
    peer_streams_accept(r->worker->cluster, relay_accept);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

void flights_stop(struct registry *r)
{
    struct why why;

    fail(&why, ERR_UNAVAILABLE, "this node is stopping");
    relay_senders_stop(r);
    while (r->flights)
        flight_end(r->flights, ERR_UNAVAILABLE, &why);
    disk_unwatch(r->scratch_disk);
    uv_close((uv_handle_t *)r->flight_timer, on_closed);
}

/* The caller holds the lock. */
static struct flight *running_find(int64_t repo_id, const char *path)
{
    struct flight *f = *place_of(repo_id, path);

    while (f && (f->repo.id != repo_id || f->order.peek || strcmp(f->order.file.path, path) != 0))
        f = f->next;
    return f;
}

bool flight_is_running(int64_t repo_id, const char *path)
{
    uv_mutex_lock(&lock);
    bool runs = running_find(repo_id, path) != NULL;
    uv_mutex_unlock(&lock);
    return runs;
}

bool flight_follow_running(int64_t repo_id, const char *path, struct follower *follower)
{
    uv_mutex_lock(&lock);
    struct flight *f = running_find(repo_id, path);
    bool follows = f && !f->order.document;
    if (follows) {
        follower->home = &f->worker->loop;
        follower_add(f, follower);
        wake_all(f);
    }
    uv_mutex_unlock(&lock);
    return follows;
}

unsigned flights_count(void)
{
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    unsigned n = flying;
    uv_mutex_unlock(&lock);
    return n;
}
