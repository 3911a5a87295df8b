/* SPDX-License-Identifier: Apache-2.0 */
/* Records who has downloaded which version. Any worker notes a download (download_recorder_note), and one
 * worker's timer sends the notes to the leader as *reports* (on_tick → report_propose → on_reported).
 *
 * A download costs one lookup in a table of *tallies*, by downloader and file. The table is split into
 * shards, each with its own lock. A tally is in one of three queues:
 *
 *   NEW (never reported) → SETTLED (nothing to report) ⇄ REPEATED (downloaded again since its report)
 *
 * Only new tallies change who has a version, so they are all written within a second, and losing
 * one makes a gap in the record. Repeated ones change a count and a time. They are written at a low fixed
 * rate, however many packages are read, and give way if memory is short.
 *
 * A node that stops reports the rest: download_recorder_finish → on_finish → on_finish_tick → finish_end. */
#include "pantera/registry/download_recorder.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "pantera/auth.h"
#include "pantera/base/cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/fault.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/worker.h"
#include "src/registry/internal.h"
#include "src/registry/read/download_report.h"

enum { SHARD_BITS = 3, SHARDS = 1 << SHARD_BITS, SHARD_REPEATS = 24 };
enum { FIRST_TICK_MS = 10, TICK_MS = 200, NEW_MS = 1000, REPEATS_MS = 2000, FINISH_MS = 3000 };
enum { FORGET_MS = 10 * 60 * 1000, KEY_FIELDS = DOWNLOAD_NAME };
#define SHARD_BYTES (MIB(24) / SHARDS)

enum tally_state { TALLY_NEW, TALLY_REPEATED, TALLY_SETTLED, TALLY_STATES };

struct tally {
    struct cache_entry cached;
    TAILQ_ENTRY(tally) link;
    uint64_t first_ms, last_ms; /* monotonic, as all times in this file */
    unsigned count;             /* since it was last written */
    enum tally_state state;
    char texts[]; /* the strings of enum download_field; the first KEY_FIELDS are the key */
};

static struct shard {
    pthread_mutex_t lock;
    struct cache tallies;
    TAILQ_HEAD(, tally) queues[TALLY_STATES];
    uint64_t dropped_ms; /* the first unreported loss of a new tally; or 0 */
} shards[SHARDS];

static struct {
    struct worker *_Atomic worker;
    uv_timer_t timer;
    struct proposal proposal;
    struct download_report downloads;
    json_t *report;             /* is proposed until it is acknowledged; or NULL */
    _Atomic bool is_announcing; /* The first report has not had its result yet. */
    bool is_proposing;
    bool has_backlog;                 /* The last report had no room for all new tallies. */
    int64_t sequence;                 /* the number of the last report */
    uint64_t reported_ms, repeats_ms; /* the last report, and the last turn of the repeated tallies */
    struct task finish, *finished;    /* begins the finish; is posted to finished_home after it */
    struct loop *finished_home;
    uint64_t deadline_ms; /* not 0: it is finishing */
} recorder;

/* --- tallies; the caller has the shard's lock --- */

static void tally_free(struct cache_entry *cached)
{
    free(container_of(cached, struct tally, cached));
}

static void tally_move(struct shard *s, struct tally *t, enum tally_state state)
{
    TAILQ_REMOVE(&s->queues[t->state], t, link);
    t->state = state;
    TAILQ_INSERT_TAIL(&s->queues[state], t, link);
}

/* False: the queue has no tally that was last used before then. */
static bool tally_forget(struct shard *s, enum tally_state state, uint64_t before_ms)
{
    struct tally *t = TAILQ_FIRST(&s->queues[state]);

    if (!t || t->last_ms >= before_ms)
        return false;
    TAILQ_REMOVE(&s->queues[state], t, link);
    cache_remove(&s->tallies, &t->cached);
    return true;
}

/* NULL: there is no room. */
static struct tally *tally_new(struct shard *s, struct cache_key key, const char *name, const char *type)
{
    size_t size = sizeof(struct tally) + key.size + strlen(name) + strlen(type) + 2;
    size_t room = fault("downloads.room") ? 0 : SHARD_BYTES;

    while (s->tallies.bytes + size > room)
        if (!tally_forget(s, TALLY_SETTLED, UINT64_MAX) && !tally_forget(s, TALLY_REPEATED, UINT64_MAX))
            return NULL;
    struct tally *t = calloc(1, size);
    if (!t)
        return NULL;
    t->cached.key = key;
    t->cached.key.data = memcpy(t->texts, key.data, key.size);
    stpcpy(stpcpy(t->texts + key.size, name) + 1, type);
    cache_add(&s->tallies, &t->cached, size);
    TAILQ_INSERT_TAIL(&s->queues[TALLY_NEW], t, link);
    return t;
}

/* Moves at most `most` tallies of a queue into the report, as far as it has room. */
static void tallies_take(struct shard *s, enum tally_state state, unsigned most)
{
    for (; most > 0 && !TAILQ_EMPTY(&s->queues[state]) && !download_report_is_full(&recorder.downloads);
         most--) {
        struct tally *t = TAILQ_FIRST(&s->queues[state]);
        download_report_add(&recorder.downloads, t->cached.key.number, t->texts,
                            (struct version_use){ .first_ms = (int64_t)t->first_ms,
                                                  .last_ms = (int64_t)t->last_ms,
                                                  .count = t->count });
        t->count = 0;
        tally_move(s, t, TALLY_SETTLED);
    }
}

/* --- noting --- */

static bool purpose_is(const struct http_request *req, const char *word)
{
    const char *purpose = http_header(req, "pantera-purpose");

    return purpose && strcmp(purpose, word) == 0;
}

static bool is_declared_scan(const struct http_request *req)
{
    return may(req->principal, PERM_SCAN_WRITE) && purpose_is(req, "scan");
}

bool download_is_for_scan(const struct http_request *req, const struct repo *repo)
{
    return is_declared_scan(req) && type_has_images(repo->type);
}

/* Any reader can declare an export, because that gives no access and hides nothing from the record. */
bool download_is_use(const struct http_request *req)
{
    return !purpose_is(req, "export") && !is_declared_scan(req) && !principal_is_scanner(req->principal);
}

void download_recorder_note(const struct http_request *req, const struct repo *repo, const char *path,
                            const char *name, const char *version)
{
    if (!recorder.worker || req->explanation || download_is_for_scan(req, repo))
        return;
    const struct principal *p = req->principal;
    const char *const fields[KEY_FIELDS] = {
        [DOWNLOAD_USER] = p && !p->anonymous ? p->name : NULL,
        /* The ids of access tokens change with each sign-in, and mean nothing to people. */
        [DOWNLOAD_TOKEN] = p && p->via == TOKEN_API ? p->token_id : NULL,
        [DOWNLOAD_ADDRESS] = req->peer,
        [DOWNLOAD_PATH] = path,
        [DOWNLOAD_VERSION] = version,
    };
    char bytes[KEY_FIELDS * (LIMIT_PATH + 1)], *end = bytes;
    for (int i = 0; i < KEY_FIELDS; i++) {
        if (fields[i])
            end = mempcpy(end, fields[i], strnlen(fields[i], LIMIT_PATH));
        *end++ = '\0';
    }
    struct cache_key key = cache_key_of(repo->id, bytes, (size_t)(end - bytes));
    struct shard *s = &shards[key.hash >> (32 - SHARD_BITS)];

    pthread_mutex_lock(&s->lock);
    uint64_t now_ms = clock_mono_ms(); /* under the lock, so that no report has vouched for this time yet */
    struct cache_entry *cached = cache_find(&s->tallies, key);
    struct tally *t = cached ? container_of(cached, struct tally, cached) : NULL;
    if (!t)
        t = tally_new(s, key, name ? name : "", repo->type);
    if (t) {
        if (t->count++ == 0)
            t->first_ms = now_ms;
        t->last_ms = now_ms;
        if (t->state == TALLY_SETTLED)
            tally_move(s, t, TALLY_REPEATED);
    } else if (!s->dropped_ms) {
        s->dropped_ms = now_ms;
    }
    pthread_mutex_unlock(&s->lock);
}

const struct repo *download_sender(struct http_request *req, const struct repo *repo, const char *path,
                                   struct digest_values *ret_digests)
{
    struct registry *r = worker_of(req)->registry;
    struct warm_entry *entry;

    ret_digests->kinds = 0;
    for (const struct repo **member = registry_members(r, &req->arena, repo, REPO_GROUP); *member; member++) {
        if (entry_get(r, (*member)->id, path, &entry) != OK)
            continue;
        *ret_digests = entry->row.digests;
        warm_release(entry);
        return *member;
    }
    return repo;
}

bool download_note_use(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry *r = worker_of(req)->registry;
    struct warm_entry *entry;

    if (entry_get(r, repo->id, path, &entry) != OK)
        return false;
    if (!req->explanation && download_is_use(req))
        downloads_note(r->downloads, entry, req->method == HTTP_M_GET);
    warm_release(entry);
    return true;
}

/* --- reporting --- */

struct batch {
    unsigned repeats; /* the most that one shard may add */
    uint64_t now_ms;
    uint64_t complete_ms; /* No new tally from before this time is still waiting. */
    uint64_t dropped_ms;  /* the first loss in any shard; or 0 */
    bool has_backlog;
};

static void batch_add_shard(struct batch *b, struct shard *s)
{
    pthread_mutex_lock(&s->lock);
    tallies_take(s, TALLY_NEW, UINT_MAX);
    tallies_take(s, TALLY_REPEATED, b->repeats);
    const struct tally *waiting = TAILQ_FIRST(&s->queues[TALLY_NEW]);
    b->has_backlog = b->has_backlog || waiting;
    if (waiting && waiting->first_ms < b->complete_ms)
        b->complete_ms = waiting->first_ms;
    if (s->dropped_ms && (!b->dropped_ms || s->dropped_ms < b->dropped_ms))
        b->dropped_ms = s->dropped_ms;
    s->dropped_ms = 0;
    for (int i = 0; i < DOWNLOAD_BATCH && b->now_ms > FORGET_MS; i++)
        if (!tally_forget(s, TALLY_SETTLED, b->now_ms - FORGET_MS))
            break;
    pthread_mutex_unlock(&s->lock);
}

/* The arguments of download.record. NULL: nothing is due. */
static json_t *report_new(uint64_t now_ms)
{
    uint64_t waited_ms = now_ms - recorder.reported_ms;
    bool is_finishing = recorder.deadline_ms != 0;
    bool is_due = is_finishing || !recorder.sequence || waited_ms >= DOWNLOAD_HEARTBEAT_MS;
    char incarnation[33];

    if (!is_due && !recorder.has_backlog && waited_ms < NEW_MS)
        return NULL;
    struct batch b = { .now_ms = now_ms, .complete_ms = now_ms };
    if (is_finishing || now_ms - recorder.repeats_ms >= REPEATS_MS) {
        b.repeats = is_finishing && !recorder.has_backlog ? UINT_MAX : SHARD_REPEATS;
        recorder.repeats_ms = now_ms;
    }
    download_report_begin(&recorder.downloads);
    for (int i = 0; i < SHARDS; i++) /* They take turns to come first, because one can fill the report. */
        batch_add_shard(&b, &shards[(recorder.sequence + i) % SHARDS]);
    if (!is_due && !b.dropped_ms && !recorder.downloads.count)
        return NULL;
    recorder.has_backlog = b.has_backlog;
    recorder.reported_ms = now_ms;
    registry_incarnation(incarnation);
    json_t *dropped =
        b.dropped_ms ? json_pack("[I, I]", (json_int_t)b.dropped_ms, (json_int_t)clock_mono_ms()) : NULL;
    bool has_stopped = is_finishing && !b.has_backlog;
    json_t *args =
        json_pack("{s:i, s:s, s:I, s:I, s:b, s:o*}", "node", cluster_node_id(recorder.worker->cluster),
                  "incarnation", incarnation, "sequence", (json_int_t)++recorder.sequence, "complete",
                  (json_int_t)b.complete_ms, "stopped", has_stopped, "dropped", dropped);
    download_report_write(&recorder.downloads, args);
    return args;
}

static void on_reported(struct proposal *p);

/* True: a report is under way. */
static bool report_propose(void)
{
    struct worker *w = recorder.worker;

    if (recorder.is_proposing)
        return true;
    if (!cluster_current(w->cluster))
        return false;
    if (!recorder.report)
        recorder.report = report_new(clock_mono_ms());
    if (!recorder.report)
        return false;
    json_t *args = json_deep_copy(recorder.report);
    json_object_set_new(args, "sent", json_integer((json_int_t)clock_mono_ms()));
    json_object_set_new(args, "wall_ms", json_integer(clock_wall_ms()));
    recorder.is_proposing = true;
    recorder.proposal = (struct proposal){ .op = "download.record",
                                           .args = args,
                                           .home = &w->loop,
                                           .on_done = on_reported,
                                           .timeout_ms = DOWNLOAD_TIMEOUT_MS };
    cluster_propose(w->cluster, &recorder.proposal);
    return true;
}

static void finish_end(void)
{
    uv_timer_stop(&recorder.timer);
    loop_post(recorder.finished_home, recorder.finished);
}

static void on_reported(struct proposal *p)
{
    bool was_last = json_flag_at(recorder.report, "stopped") && !download_report_is_full(&recorder.downloads);

    recorder.is_proposing = false;
    recorder.is_announcing = false; /* also after a failure: a cluster that cannot write still serves */
    if (p->err == OK) {
        download_report_learn(&recorder.downloads, p->result);
        json_decref(recorder.report);
        recorder.report = NULL;
    }
    json_decref(p->result);
    if (recorder.deadline_ms) {
        if (p->err != OK || was_last || clock_mono_ms() > recorder.deadline_ms || !report_propose())
            finish_end();
    } else if (p->err == OK && recorder.has_backlog) {
        report_propose();
    }
}

/* The first report tells the cluster that this node may have downloads, so it is sent as early as
 * possible. */
static void on_tick(uv_timer_t *timer)
{
    if (cluster_current(recorder.worker->cluster))
        uv_timer_set_repeat(timer, TICK_MS);
    report_propose();
}

bool download_recorder_is_announcing(void)
{
    return recorder.is_announcing;
}

/* A leader that has just handed over needs a moment to get its lease. */
static void on_finish_tick(uv_timer_t *timer)
{
    bool has_waited = clock_mono_ms() + FINISH_MS > recorder.deadline_ms + TICK_MS;

    if (report_propose())
        uv_timer_stop(timer);
    else if (has_waited)
        finish_end();
}

static void on_finish(struct task *task)
{
    recorder.deadline_ms = clock_mono_ms() + FINISH_MS;
    check(uv_timer_start(&recorder.timer, on_finish_tick, 0, FIRST_TICK_MS) == 0);
}

void download_recorder_finish(struct loop *home, struct task *done)
{
    recorder.finished_home = home;
    recorder.finished = done;
    recorder.finish.run = on_finish;
    loop_post(&recorder.worker->loop, &recorder.finish);
}

void download_recorder_start(struct worker *w)
{
    for (struct shard *s = shards; s < shards + SHARDS; s++) {
        check(pthread_mutex_init(&s->lock, NULL) == 0);
        cache_open(&s->tallies, CACHE_UNLIMITED, tally_free);
        for (int state = 0; state < TALLY_STATES; state++)
            TAILQ_INIT(&s->queues[state]);
    }
    download_report_open(&recorder.downloads);
    recorder.worker = w;
    recorder.is_announcing = true;
    check(uv_timer_init(&w->loop.uv, &recorder.timer) == 0);
    check(uv_timer_start(&recorder.timer, on_tick, 0, FIRST_TICK_MS) == 0);
}

/* The tallies stay until the process ends, because other workers may still run. */
void download_recorder_stop(void)
{
    if (!atomic_exchange(&recorder.worker, NULL))
        return;
    uv_close((uv_handle_t *)&recorder.timer, NULL);
    download_report_close(&recorder.downloads);
}
