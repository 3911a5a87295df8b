/* SPDX-License-Identifier: Apache-2.0 */
/* Counts downloads, for retention (meta/artifacts/retention.h), for eviction and for the pages of packages.
 * Retention depends on a file's first download of a day, so a worker reports each of those. Further downloads
 * only increase a tally, and tallies fill what room is left in the report of every few seconds: so reads
 * cause a bounded number of writes. What a killed process has not reported is lost. */
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/registry/download_recorder.h"
#include "src/registry/internal.h"

enum { REPORT_MS = 2000, LAST_REPORT_TIMEOUT_MS = 1000, TALLIES_MOST = 20000 };

struct downloads {
    struct worker *worker;
    uv_timer_t timer;
    int64_t day;
    json_t *files;        /* [repository, path, count] */
    struct cache tallies; /* counts by repository and path */
    struct copy_reading *readings;
    uint64_t held_ms; /* when readings_hold last looked at them (monotonic) */
};

struct report {
    struct proposal proposal;
    struct downloads *downloads;
    json_t *files;
    void (*on_finished)(void *arg); /* Only the last report has this callback. */
};

static void on_reported(struct proposal *p)
{
    struct report *r = container_of(p, struct report, proposal);
    json_t *waiting = r->downloads->files;

    /* The next report has them too, unless there are many: then the next download is noted tomorrow. */
    if (p->err && json_array_size(waiting) + json_array_size(r->files) < DOWNLOAD_NOTES)
        json_array_extend(waiting, r->files);
    json_decref(r->files);
    json_decref(p->result);
    if (r->on_finished)
        r->on_finished(p->arg);
    free(r);
}

/* Takes the notes that wait. */
static struct report *report_new(struct downloads *d)
{
    struct report *r = calloc(1, sizeof *r);

    check(r != NULL);
    *r = (struct report){
        .proposal = { .op = "download.note",
                      .args = json_pack("{s:I, s:O}", "day", (json_int_t)d->day, "files", d->files),
                      .home = &d->worker->loop,
                      .on_done = on_reported },
        .downloads = d,
        .files = d->files,
    };
    d->files = json_array();
    return r;
}

static void report(struct downloads *d)
{
    cluster_propose(d->worker->cluster, &report_new(d)->proposal);
}

void download_notes_finish(struct worker *w, void (*on_finished)(void *arg), void *arg)
{
    struct downloads *d = w->registry->downloads;

    if (json_array_size(d->files) == 0) {
        on_finished(arg);
        return;
    }
    struct report *r = report_new(d);
    r->on_finished = on_finished;
    r->proposal.arg = arg;
    r->proposal.timeout_ms = LAST_REPORT_TIMEOUT_MS;
    cluster_propose(w->cluster, &r->proposal);
}

void reading_begin(struct downloads *d, struct copy_reading *r, const struct warm_entry *e)
{
    *r = (struct copy_reading){ .next = d->readings, .prev = &d->readings, .entry = e };
    if (r->next)
        r->next->prev = &r->next;
    d->readings = r;
}

void reading_end(struct copy_reading *r)
{
    if (r->prev)
        *r->prev = r->next;
    if (r->next)
        r->next->prev = r->prev;
}

/* A download from S3 asks for its object again after each interruption, and may take longer than the grace
 * period of garbage. So it begins that period again for as long as it runs. */
static void readings_hold(struct downloads *d)
{
    if (!d->readings || clock_mono_ms() - d->held_ms < d->worker->config->gc_grace_ms / 4)
        return;
    d->held_ms = clock_mono_ms();
    json_t *keys = json_array();
    for (const struct copy_reading *r = d->readings; r; r = r->next)
        if (!entry_is_current(r->entry))
            json_array_append_new(keys, json_string(r->entry->row.key));
    if (json_array_size(keys)) {
        struct proposal *p = calloc(1, sizeof *p);
        check(p != NULL);
        *p = (struct proposal){ .op = "garbage.hold",
                                .args = json_pack("{s:O}", "keys", keys),
                                .home = &d->worker->loop,
                                .on_done = proposal_discard };
        cluster_propose(d->worker->cluster, p);
    }
    json_decref(keys);
}

static void on_timer(uv_timer_t *timer)
{
    struct downloads *d = timer->data;

    /* A node that is stopping is not current. It must not report, because the answer could arrive after this
     * worker has ended. */
    if (!cluster_current(d->worker->cluster))
        return;
    while (d->tallies.oldest && json_array_size(d->files) < DOWNLOAD_NOTES) {
        struct cache_entry *tally = d->tallies.oldest;
        json_array_append_new(d->files, json_pack("[I, s, I]", (json_int_t)tally->key.number, tally->key.data,
                                                  *(json_int_t *)cache_value(tally)));
        cache_remove(&d->tallies, tally);
    }
    if (json_array_size(d->files))
        report(d);
    readings_hold(d);
    d->day = clock_wall_ms() / DAY_MS;
}

static void tally_add(struct downloads *d, struct warm_entry *e, int downloads)
{
    json_int_t *count = cache_value(cache_peek(&d->tallies, e->cached.key));

    if (!count && d->tallies.count < TALLIES_MOST)
        count = cache_value_add(&d->tallies, e->cached.key, sizeof *count);
    if (count)
        *count += downloads;
}

static void file_add(struct downloads *d, int64_t repo_id, const char *path, int downloads)
{
    json_array_append_new(d->files, json_pack("[I, s, i]", (json_int_t)repo_id, path, downloads));
    if (json_array_size(d->files) >= DOWNLOAD_NOTES)
        report(d);
}

void downloads_note_index(struct downloads *d, struct warm_entry *e)
{
    tally_add(d, e, 0);
}

/* Indexes (".packages/…") do not count. Layers of images do, although people do not see them, and so do
 * users' files such as ".tools/setup.sh". */
static bool is_index(const char *path, bool is_hidden)
{
    return is_hidden && *path == '.';
}

void downloads_note(struct downloads *d, struct warm_entry *e, bool counts)
{
    if (is_index(e->path, e->row.hidden))
        return;
    if (e->downloaded != d->day) /* otherwise each miss of the cache would cause a write */
        e->downloaded = download_day(d->worker->reader, e->repo_id, e->path);
    if (e->downloaded == d->day) {
        tally_add(d, e, counts);
        return;
    }
    e->downloaded = d->day;
    file_add(d, e->repo_id, e->path, counts);
}

void downloads_note_fetched(struct downloads *d, int64_t repo_id, const char *path, bool is_hidden)
{
    if (!is_index(path, is_hidden))
        file_add(d, repo_id, path, 1);
}

struct downloads *downloads_new(struct worker *w)
{
    struct downloads *d = calloc(1, sizeof *d);

    check(d != NULL);
    d->worker = w;
    cache_open(&d->tallies, CACHE_UNLIMITED, NULL);
    d->files = json_array();
    d->day = clock_wall_ms() / DAY_MS;
    check(uv_timer_init(&w->loop.uv, &d->timer) == 0);
    d->timer.data = d;
    check(uv_timer_start(&d->timer, on_timer, REPORT_MS, REPORT_MS) == 0);
    return d;
}

static void on_closed(uv_handle_t *handle)
{
    struct downloads *d = handle->data;

    json_decref(d->files);
    cache_close(&d->tallies);
    free(d);
}

void downloads_free(struct downloads *d)
{
    uv_close((uv_handle_t *)&d->timer, on_closed);
}
