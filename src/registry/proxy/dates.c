/* SPDX-License-Identifier: Apache-2.0 */
/* Release dates that an index does not have: a file's Last-Modified says when its
 * version was released.
 *
 *   WANT  the format lists versions whose dates it needs, and the rows of stored files and of earlier
 *     │ ↑ questions supply those that are known (pool) ──none──→ done
 *     ↓ │ all are known, or upstream did not answer
 *   LEARN ask upstream for the others with HEAD
 *
 * A learned date is stored as an upstream row without an artifact, so that every node finds it. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/index/readers.h"
#include "src/registry/proxy/date_backlog.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/dates.h"

enum { AT_ONCE = 6 };         /* parallel requests for one package */
#define PATIENCE_MS 20000     /* clients give up soon after that, so the rest is left for later */
#define AGAIN_MS 15000        /* pause after a failed request */
#define DATE_PREFIX ".dates/" /* no repository has such a path: it begins with a dot */

struct asked { /* a follower; malloc'ed */
    struct follower follower;
    struct dates *dates;
    unsigned at;
};

struct dates {
    struct work work;
    struct source *source;
    struct document_date *list;
    unsigned room;
    uint64_t begun_ms;
    unsigned count, next; /* dates before `next` are known or asked for */
    unsigned wanted;      /* how many the format has just added */
    unsigned flying, at_once, failures, failures_max;
    bool is_asking;
    bool failed; /* stop asking: upstream does not answer, or it takes too long */
    void (*done)(struct source *s);
};

static void dates_want(struct dates *d);

static const char *date_path(struct arena *a, const char *path)
{
    return arena_printf(a, DATE_PREFIX "%s", path);
}

/* Finds a date in the replica. False: there is none. */
static bool date_row(struct meta_reader *r, int64_t repo_id, struct document_date *date)
{
    struct upstream_row row;
    struct arena a;

    arena_init(&a);
    bool found = (upstream_row_get(r, &a, repo_id, date->path, &row) == OK && row.released_ms > 0) ||
                 upstream_row_get(r, &a, repo_id, date_path(&a, date->path), &row) == OK;
    date->released_ms = found ? row.released_ms : -1;
    arena_release(&a);
    return found;
}

static int dates_compare(const void *a, const void *b)
{
    return strcmp(((const struct document_date *)a)->version, ((const struct document_date *)b)->version);
}

const struct document_date *document_date_find(const struct document_source *s, const char *version)
{
    const struct document_date wanted = { .version = version };

    return s->date_count ? bsearch(&wanted, s->dates, s->date_count, sizeof wanted, dates_compare) : NULL;
}

static void dates_end(struct dates *d)
{
    struct source *s = d->source;
    void (*done)(struct source * s) = d->done;

    s->pub.dates = arena_memdup(&s->arena, d->list, (d->count + 1) * sizeof *d->list);
    s->pub.date_count = d->count;
    free(d->list);
    free(d);
    done(s);
}

/* --- LEARN --- */

static void dates_learn_next(struct dates *d);
static void ask(struct dates *d, const struct repo *repo, unsigned at);

static void not_answered(struct dates *d, struct document_date *date)
{
    d->failed |= ++d->failures >= d->failures_max; /* One bad file must not stop a whole catalog. */
    date->released_ms = -1;
    d->source->until_ms = clock_wall_ms() + AGAIN_MS;
}

static void on_wake(struct follower *f)
{
    struct asked *asked = (struct asked *)f;
    struct dates *d = asked->dates;
    struct document_date *date = &d->list[asked->at];
    struct flight_view v;

    flight_look(f, &v);
    if (!v.over)
        return;
    const struct repo *repo = repo_ref_get(d->source->worker->registry, &d->source->repo);
    bool asks_again = repo && flight_failed_for_other(f, &v);
    flight_leave(f);
    d->flying--;
    if (asks_again) {
        ask(d, repo, (unsigned)(date - d->list));
        return;
    }
    if (repo) {
        const struct path_rules rules = path_rules_of(repo);
        (void)flight_settle(&v, repo, date->path, false, &rules);
    }
    if (v.outcome.err == ERR_NOT_FOUND)
        date->released_ms = 0;
    else if (v.outcome.err || !date_row(d->source->worker->reader, d->source->repo.id, date))
        not_answered(d, date);
    dates_learn_next(d);
}

/* `facts`: where the file is; NULL: under its path. */
static void head_send(struct asked *asked, const struct repo *repo, const struct file_facts *facts)
{
    struct source *s = asked->dates->source;
    const struct document_date *date = &asked->dates->list[asked->at];
    const char *remote_path = date->remote_path ? date->remote_path : date->path;
    struct flight_order o = { .file = { .path = date_path(&s->arena, date->path),
                                        .url_path = percent_encode(&s->arena, remote_path, true),
                                        .facts = facts },
                              .caller = s->caller,
                              .date = true };

    asked->follower.wake = on_wake;
    flight_join(s->worker, repo, &o, &asked->follower);
}

static void on_located(const struct located *found, void *arg)
{
    struct asked *asked = arg;
    struct dates *d = asked->dates;
    const struct repo *repo = repo_ref_get(d->source->worker->registry, &d->source->repo);

    if (repo && found->outcome.err == OK) {
        head_send(asked, repo, found->facts);
        return;
    }
    if (found->outcome.err != ERR_NOT_FOUND)
        not_answered(d, &d->list[asked->at]);
    free(asked);
    d->flying--;
    dates_learn_next(d);
}

static void ask(struct dates *d, const struct repo *repo, unsigned at)
{
    struct source *s = d->source;
    const struct file_want want = { .path = d->list[at].path,
                                    .package = s->document->package,
                                    .version = d->list[at].version,
                                    .index = s->document,
                                    .index_optional = true, /* so that a silent upstream is not waited for */
                                    .locate = s->document->kind->locate_undated };
    struct asked *asked = calloc(1, sizeof *asked);

    check(asked != NULL);
    asked->dates = d;
    asked->at = at;
    d->flying++;
    if (want.locate)
        index_locate(s->worker, repo, &want, s->caller, on_located, asked);
    else
        head_send(asked, repo, NULL);
}

static void dates_learn_next(struct dates *d)
{
    struct source *s = d->source;
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);

    if (d->is_asking) /* An index has answered at once, and the loop below goes on. */
        return;
    d->is_asking = true;
    if (!d->failed && clock_mono_ms() - d->begun_ms > PATIENCE_MS) {
        d->failed = true;
        if (s->document->kind->catalog && !s->document->kind->locate_undated && !s->worker->registry->closing)
            date_backlog_start(s, d->list + d->next, d->count - d->next);
    }
    while (d->next < d->count && d->flying < d->at_once) {
        struct document_date *date = &d->list[d->next];
        if (date->released_ms >= 0)
            ;
        else if (d->failed || !repo)
            not_answered(d, date);
        else if (!path_may_exist(s->worker, repo, date_path(&s->arena, date->path)))
            date->released_ms = 0;
        else
            ask(d, repo, d->next);
        d->next++;
    }
    d->is_asking = false;
    if (!d->flying)
        dates_want(d);
}

/* --- WANT --- */

/* A catalog has too many versions to look them up on a loop. */
static enum err stored_dates_read(struct dates *d, struct why *why)
{
    const struct source *s = d->source;
    struct meta_reader *reader = meta_reader_open(cluster_data_dir(s->worker->cluster), why);

    if (!reader)
        return ERR_UNAVAILABLE;
    for (unsigned i = 0; i < d->wanted; i++)
        (void)date_row(reader, s->repo.id, &d->list[d->count + i]);
    meta_reader_close(reader);
    return OK;
}

static void want_run(struct work *work)
{
    struct dates *d = container_of(work, struct dates, work);
    struct source *s = d->source;

    qsort(d->list, d->count, sizeof *d->list, dates_compare);
    s->pub.dates = d->list;
    s->pub.date_count = d->count;
    d->wanted = 0;
    enum err e = d->count == d->room
                     ? OK
                     : reader_undated(s, d->list + d->count, d->room - d->count, &d->wanted, &s->outcome.why);
    if (!e && d->wanted)
        e = stored_dates_read(d, &s->outcome.why);
    if (e) {
        s->outcome.err = e;
        d->wanted = 0;
    }
    s->pub.dates = NULL;
    s->pub.date_count = 0;
}

static void on_wanted(struct work *work)
{
    struct dates *d = container_of(work, struct dates, work);

    if (!d->wanted) {
        dates_end(d);
        return;
    }
    d->next = d->count;
    d->count += d->wanted;
    dates_learn_next(d);
}

static void dates_want(struct dates *d)
{
    work_submit_parser(WORK_INDEXES, sources_input(&d->source->pub, 1), &d->work, &d->source->worker->loop,
                       want_run, on_wanted);
}

void dates_learn(struct source *s, void (*done)(struct source *s))
{
    struct dates *d = calloc(1, sizeof *d);

    check(d != NULL);
    d->room = s->document->kind->catalog ? CATALOG_DATES : DOCUMENT_DATES;
    d->list = calloc(d->room + 1, sizeof *d->list);
    check(d->list != NULL);
    d->at_once = s->document->kind->catalog ? CATALOG_AT_ONCE : AT_ONCE;
    d->failures_max = s->document->kind->catalog ? CATALOG_AT_ONCE : 1;
    d->begun_ms = clock_mono_ms();
    d->failed = s->document->kind->catalog && date_backlog_exists(s); /* Only the first client waits. */
    d->source = s;
    d->done = done;
    dates_want(d);
}

/* --- a single date --- */

struct single_date { /* a follower; malloc'ed */
    struct follower follower;
    struct worker *worker;
    int64_t repo_id;
    const char *path;
    date_cb *done;
    void *arg;
};

static void on_single_wake(struct follower *f)
{
    const struct single_date s = *(struct single_date *)f;
    struct document_date date = { .path = s.path };
    struct flight_view v;

    flight_look(f, &v);
    if (!v.over)
        return;
    flight_leave(f);
    if (v.outcome.err != ERR_NOT_FOUND)
        (void)date_row(s.worker->reader, s.repo_id, &date);
    s.done(date.released_ms, s.arg);
}

void date_learn(struct worker *w, struct arena *a, const struct repo *proxy, const struct file_want *file,
                uint64_t caller, date_cb *done, void *arg)
{
    struct document_date date = { .path = file->path };
    struct flight_order o = { .file = *file, .caller = caller, .date = true };

    if (date_row(w->reader, proxy->id, &date)) {
        done(date.released_ms, arg);
        return;
    }
    struct single_date *s = malloc(sizeof *s);
    check(s != NULL);
    *s = (struct single_date){ { .wake = on_single_wake },  w,    proxy->id,
                               arena_strdup(a, file->path), done, arg };
    o.file.path = date_path(a, file->path);
    flight_join(w, proxy, &o, &s->follower);
}
