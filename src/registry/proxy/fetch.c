/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the remotes of a proxy one after the other until one sends the file.
 *
 *   - One does not have the file, or fails before a client has got a byte: ask the next one.
 *   - None has the file: NOT_FOUND, which is remembered.
 *   - None sent the file, and one failed: its error, because that remote may have the file.
 *
 * Bytes go into a stage, which digests and stores them. Those of files also go into an unlinked
 * scratch file, which followers read. Upstream pauses while the buffer of either is full.
 * If the store fails, the scratch file becomes an unstored copy (unstored.h). */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/spool.h"
#include "pantera/base/state.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/usage.h"
#include "src/registry/index/source.h"
#include "src/registry/proxy/flying.h"

#define SCRATCH_FULL KIB(256)
#define HEAD_TEXT_MOST 1024

#define OR_END(states) ((states) | STATE_TO(ASK_CANCELED) | STATE_TO(ASK_IDLE))
static const struct state ask_states[] = {
    [ASK_IDLE] = { "idle", STATE_TO(ASK_HEAD) },
    [ASK_HEAD] = { "head", OR_END(STATE_TO(ASK_ACCEPTED) | STATE_TO(ASK_REFUSED)) },
    [ASK_ACCEPTED] = { "accepted", OR_END(STATE_TO(ASK_BODY) | STATE_TO(ASK_WEB_PAGE)) },
    [ASK_BODY] = { "body", OR_END(STATE_TO(ASK_PAUSED)) },
    [ASK_PAUSED] = { "paused", OR_END(STATE_TO(ASK_BODY)) },
    [ASK_REFUSED] = { "refused", STATE_TO(ASK_IDLE) },
    [ASK_WEB_PAGE] = { "web page", STATE_TO(ASK_IDLE) },
    [ASK_CANCELED] = { "canceled", STATE_TO(ASK_IDLE) },
};

static void ask_enter(struct flight *f, enum ask_state next)
{
    f->ask = state_move(ask_states, f->ask, next);
}

static bool is_accepted(enum ask_state ask)
{
    return ask == ASK_ACCEPTED || ask == ASK_BODY || ask == ASK_PAUSED;
}

/* --- the scratch file: on the pool --- */

void scratch_unref(struct scratch *s)
{
    if (!s || --s->refs > 0)
        return;
    if (s->fd >= 0)
        close(s->fd);
    free(s->folder);
    free(s->memory);
    free(s);
}

/* A missing cache folder is an error of the server: ENOENT must not become NOT_FOUND. */
static void scratch_fail(struct scratch_job *j, const char *text)
{
    enum err e = err_from_errno(errno);

    j->err = fail(&j->why, e == ERR_NO_SPACE ? e : ERR_IO, "%s", text);
}

static int scratch_open(struct scratch_job *j)
{
    struct scratch *s = j->file;
    int fd = spool_file_open(s->folder);

    if (fd < 0)
        scratch_fail(j, "no scratch file can be made in the cache folder");
    s->fd = fd;
    return fd;
}

static void scratch_run(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);
    int fd = j->file->fd;

    if (fd < 0 && (fd = scratch_open(j)) < 0)
        return;
    for (size_t done = 0; done < j->size;) {
        ssize_t n = pwrite(fd, j->data + done, j->size - done, j->offset + (int64_t)done);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            scratch_fail(j, "the scratch file can't be written");
            return;
        }
        done += (size_t)n;
    }
}

static void change_written(struct flight *f, void *arg)
{
    int64_t length = f->view.length;

    (void)arg;
    f->view.fd = f->scratch->fd; /* open while the flight lives */
    /* The last byte waits until the digests are verified, so no client takes a damaged file for
     * complete. */
    f->view.visible = length >= 0 && f->scratched >= length ? length - 1 : f->scratched;
    if (f->view.visible < 0)
        f->view.visible = 0;
}

static void on_scratched(struct work *work)
{
    struct scratch_job *j = container_of(work, struct scratch_job, work);
    struct flight *f = j->flight;

    if (f) { /* otherwise it has ended */
        f->job = NULL;
        f->scratched += (int64_t)j->size;
        if (j->err) {
            flight_end(f, j->err, &j->why);
        } else {
            flight_changed(f, change_written, NULL);
            flight_pump(f);
        }
    }
    scratch_unref(j->file);
    free(j->data);
    free(j);
}

static void scratch_submit(struct flight *f)
{
    struct scratch_job *j = calloc(1, sizeof *j);

    check(j != NULL);
    *j = (struct scratch_job){
        .flight = f, .file = f->scratch, .data = f->fill, .size = f->fill_size, .offset = f->scratched
    };
    f->scratch->refs++;
    f->job = j;
    f->fill = NULL;
    f->fill_size = f->fill_capacity = 0;
    work_submit(&j->work, &f->worker->loop, scratch_run, on_scratched);
}

static void scratch_add(struct flight *f, const void *data, size_t size)
{
    if (f->fill_size + size > f->fill_capacity) {
        size_t capacity = f->fill_capacity ? f->fill_capacity : KIB(16);
        while (capacity < f->fill_size + size)
            capacity *= 2;
        f->fill = realloc(f->fill, capacity);
        check(f->fill != NULL);
        f->fill_capacity = capacity;
    }
    memcpy(f->fill + f->fill_size, data, size);
    f->fill_size += size;
}

/* --- bytes --- */

static bool has_room(const struct flight *f)
{
    return f->room && f->fill_size < SCRATCH_FULL;
}

/* A scratch file costs more than everything else that a small file needs. So the bytes stay in memory until
 * the file turns out to be large or slow. */
static bool stays_in_memory(const struct flight *f)
{
    return !f->scratched && !f->view.slow && f->view.length < (int64_t)SCRATCH_FULL &&
           f->fill_size < SCRATCH_FULL;
}

static void scratch_keep(struct flight *f)
{
    f->scratch->memory = f->fill;
    f->scratched = (int64_t)f->fill_size;
    f->fill = NULL;
    f->fill_size = f->fill_capacity = 0;
}

void flight_pump(struct flight *f)
{
    if (f->scratch && !f->job && f->fill_size) {
        if (!stays_in_memory(f))
            scratch_submit(f);
        else if (f->state != FLIGHT_FETCH)
            scratch_keep(f);
    }
    if (f->ask == ASK_PAUSED && has_room(f)) {
        ask_enter(f, ASK_BODY);
        upstream_resume(&f->request);
    }
    if (f->job || f->fill_size)
        return;
    if (f->state == FLIGHT_RECEIVED)
        flight_enter(f, FLIGHT_SEAL);
    if (f->state == FLIGHT_SEAL)
        flight_release_early(f);
    else if (f->state == FLIGHT_STAGED)
        flight_land(f);
}

static void on_digested(struct stage *s, void *arg)
{
    (void)s;
    flight_pump(arg);
}

static void on_room(struct stage *s, void *arg)
{
    struct flight *f = arg;

    (void)s;
    f->room = true;
    flight_pump(f);
}

static void ask_cancel(struct flight *f, enum ask_state reason)
{
    ask_enter(f, reason);
    upstream_cancel(&f->request);
}

/* A broken stage enforces no limits any more. */
static enum err unstored_admit(const struct flight *f, size_t more, struct why *why)
{
    int64_t size = f->scratched + (int64_t)(f->fill_size + more + (f->job ? f->job->size : 0));

    if (f->stage->limit >= 0 && size > f->stage->limit)
        return fail(why, ERR_UPSTREAM, "upstream's answer is larger than %lld bytes",
                    (long long)f->stage->limit);
    if (cluster_disk(f->worker->cluster) != DISK_OK)
        return fail(why, ERR_STORE_DOWN, "the storage fails, and this node has no room for the file");
    return OK;
}

static bool on_data(struct upstream_request *r, const void *data, size_t size)
{
    struct flight *f = r->arg;

    if (!f || !is_accepted(f->ask) || flight_bodiless(f))
        return true;
    if (f->ask == ASK_ACCEPTED && web_page_is_suspected(f) && web_page_begins(f->order.path, data, size)) {
        ask_cancel(f, ASK_WEB_PAGE);
        return true;
    }
    if (f->ask != ASK_BODY)
        ask_enter(f, ASK_BODY);
    if (!has_room(f)) {
        ask_enter(f, ASK_PAUSED);
        return false;
    }
    f->room = stage_write(f->stage, data, size, on_room, f);
    if (flight_is_unstored(f)) {
        struct why why;
        enum err e = unstored_admit(f, size, &why);
        if (e) {
            flight_end(f, e, &why);
            return true;
        }
    } else if (stage_err(f->stage)) {
        ask_cancel(f, ASK_CANCELED);
        return true;
    }
    if (f->scratch)
        scratch_add(f, data, size);
    figure_add(flight_repo(f), FIGURE_BYTES, size);
    flight_pump(f);
    return true;
}

/* Drops the bytes of one remote, unless a client has already got some. *arg: whether they were
 * dropped. */
static void change_anew(struct flight *f, void *arg)
{
    bool *done = arg;

    *done = !f->begun;
    if (f->begun)
        return;
    scratch_unref(f->scratch);
    f->scratch = NULL;
    f->view.fd = -1;
    f->view.visible = 0;
    f->view.length = -1;
}

static void bytes_drop(struct flight *f)
{
    stage_drop(f->stage);
    f->stage = NULL;
    if (f->job)
        f->job->flight = NULL;
    f->job = NULL;
    free(f->fill);
    f->fill = NULL;
    f->fill_size = f->fill_capacity = 0;
    f->scratched = 0;
    f->page = 0;
    f->next_page = NULL;
}

void flight_stop(struct flight *f)
{
    f->request.arg = NULL;
    if (f->ask == ASK_HEAD || is_accepted(f->ask))
        ask_cancel(f, ASK_CANCELED);
    bytes_drop(f);
}

/* --- one remote's answer --- */

static const char *kept(struct flight *f, const char *text)
{
    return text && *text && strlen(text) <= HEAD_TEXT_MOST && utf8_valid(text, strlen(text))
               ? arena_strdup(&f->arena, text)
               : NULL;
}

static void hex_header(const struct upstream_request *r, const char *name, unsigned kind, void *ret,
                       size_t size, struct digest_values *d)
{
    const char *text = upstream_header(r, name);

    if (text && strlen(text) == 2 * size && hex_decode(text, 2 * size, ret))
        d->kinds |= kind;
}

/* Reads the digests that upstream announces: X-Checksum-*, and the format's own header. */
static void announced_read(struct flight *f)
{
    const struct upstream_request *r = &f->request;
    struct digest_values *d = &f->announced;
    const char *own = f->order.digest_header ? upstream_header(r, f->order.digest_header) : NULL;

    d->kinds = 0;
    hex_header(r, "x-checksum-md5", DIGEST_MD5, d->md5, 16, d);
    hex_header(r, "x-checksum-sha1", DIGEST_SHA1, d->sha1, 20, d);
    hex_header(r, "x-checksum-sha512", DIGEST_SHA512, d->sha512, 64, d);
    hex_header(r, "x-checksum-sha256", DIGEST_SHA256, d->sha256, 32, d);
    if (own && strlen(own) == 71 && strncmp(own, "sha256:", 7) == 0 && hex_decode(own + 7, 64, d->sha256))
        d->kinds |= DIGEST_SHA256;
}

static void change_head(struct flight *f, void *arg)
{
    (void)arg;
    f->view.length = f->request.length;
    f->view.content_type = f->content_type;
    f->view.answered = true;
    f->view.modified_ms = 0;
    if (f->last_modified)
        (void)clock_parse_http_date(f->last_modified, &f->view.modified_ms);
}

/* Finds the next page. Drops ETag and Last-Modified if there is one: they are only about the first
 * page. */
static void page_note(struct flight *f)
{
    const struct upstream_request *r = &f->request;

    f->next_page =
        f->page + 1 < DOCUMENT_PAGES ? url_next(&f->arena, r->url, upstream_header(r, "link")) : NULL;
    if (f->next_page)
        f->etag = f->last_modified = NULL;
}

/* Copies what the cached file needs of the headers. */
static void head_keep(struct flight *f, struct upstream_request *r)
{
    f->etag = kept(f, upstream_header(r, "etag"));
    f->last_modified = kept(f, upstream_header(r, "last-modified"));
    f->final_url = kept(f, r->url);
    const char *asked =
        strstr(r->path, "://") ? r->path : arena_printf(&f->arena, "%s/%s", f->remote_url, r->path);
    f->asked_url = strcmp(asked, r->url) != 0 ? kept(f, asked) : NULL;
    f->content_type =
        f->order.content_type ? f->order.content_type : kept(f, upstream_header(r, "content-type"));
    f->released_ms = f->facts.released_ms;
    if (!f->released_ms && f->last_modified)
        (void)clock_parse_http_date(f->last_modified, &f->released_ms);
}

static void scratch_begin(struct flight *f)
{
    f->scratch = calloc(1, sizeof *f->scratch);
    check(f->scratch != NULL);
    f->scratch->refs = 1;
    f->scratch->fd = -1;
    f->scratch->folder = strdup(f->worker->config->cache_dir);
    check(f->scratch->folder != NULL);
}

/* `text`: what the answer has instead of a body, or NULL. */
static void bytes_begin(struct flight *f, const char *text)
{
    bool resumes = f->request.status == 206;

    if (f->skips_store)
        stage_break(f->stage, ERR_STORE_DOWN, NULL);
    if (!f->order.document || f->skips_store || (f->stage->store && blob_is_down(f->stage->store->blobs)))
        scratch_begin(f);
    f->room =
        text ? stage_write(f->stage, text, strlen(text), on_room, f) : !resumes || resume_write(f, on_room);
    if (f->scratch && text && *text)
        scratch_add(f, text, strlen(text));
    else if (f->scratch && resumes)
        scratch_add(f, f->before, f->before_size - 1);
    ask_enter(f, ASK_ACCEPTED);
    flight_changed(f, change_head, NULL);
    flight_pump(f);
}

static enum err may_ask(struct upstream_request *r, const char *url, struct why *why)
{
    struct flight *f = r->arg;
    enum err e = f ? upstream_judge(f->worker->registry, f->repo.id, url, why) : OK;

    if (e) {
        ask_enter(f, ASK_REFUSED);
        f->worst = e;
        f->worst_why = *why;
    }
    return e;
}

static void on_head(struct upstream_request *r)
{
    struct flight *f = r->arg;
    const struct repo *repo = f ? flight_repo(f) : NULL;
    struct why why = { "" };
    enum err e = OK;
    const char *text = NULL; /* instead of a body */
    int64_t limit, length = r->length;

    if (!f || f->ask != ASK_HEAD)
        return;
    if (f->page) {
        page_note(f);
        ask_enter(f, ASK_ACCEPTED);
        return;
    }
    head_keep(f, r);
    if (f->order.date || f->comparing) {
        ask_enter(f, ASK_ACCEPTED);
        return;
    }
    announced_read(f);
    if (f->order.paged) {
        page_note(f);
        f->announced.kinds = f->next_page ? 0 : f->announced.kinds;
    }
    if (!repo)
        e = fail(&why, ERR_NOT_FOUND, "the repository does not exist any more");
    if (!e)
        e = upstream_judge(f->worker->registry, f->repo.id, r->url, &why); /* a block may be new */
    if (!e)
        e = digests_judge(f->worker->registry, f->repo.id, &f->announced, &why);
    if (!e && !f->order.document && !f->facts.released_ms)
        e = flight_judge(f, f->released_ms, &why);
    limit = f->order.limit ? (int64_t)f->order.limit : (int64_t)f->worker->config->max_download;
    limit = limit ? limit : -1;
    if (!e && r->status == 206)
        e = resume_head(f, &length, &why);
    if (r->status == 204 && f->order.body_header && (text = upstream_header(r, f->order.body_header)))
        length = (int64_t)strlen(text);
    if (!e && !length && !f->order.document && !flight_bodiless(f) && web_page_is_suspected(f))
        e = fail(&why, ERR_UPSTREAM, "upstream sent an empty web page instead of '%.150s'", f->order.path);
    if (!e && limit >= 0 && length > limit)
        e = fail(&why, ERR_UPSTREAM, "upstream's answer is larger than %lld bytes", (long long)limit);
    if (e) {
        f->worst = e;
        f->worst_why = why;
        ask_cancel(f, ASK_REFUSED);
        return;
    }
    if (f->order.peek) {
        ask_enter(f, ASK_ACCEPTED);
        return;
    }
    if (length < 0 && f->facts.digests.kinds & DIGEST_GIT_BLOB) /* that digest begins with the size */
        length = f->facts.size;
    f->stage =
        stage_new(f->worker, repo, f->next_page ? -1 : length, limit,
                  f->order.kinds | f->order.expected.kinds | f->facts.digests.kinds | f->announced.kinds);
    bytes_begin(f, text);
}

static void on_staged(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct flight *f = arg;

    (void)s;
    if (e && e != ERR_STORE_DOWN) {
        flight_end(f, e == ERR_TOO_BIG ? ERR_UPSTREAM : e, why); /* not the client's fault */
        return;
    }
    flight_enter(f, FLIGHT_STAGED);
    if (e && !f->scratch) { /* only the store has got the bytes of this document */
        f->skips_store = true;
        flight_restart(f);
        return;
    }
    flight_pump(f);
}

static void change_until(struct flight *f, void *arg)
{
    f->view.until_ms = *(const int64_t *)arg;
}

static void note_worst(struct flight *f, enum err e, const struct why *why)
{
    const struct upstream_request *r = &f->request;
    bool listed = f->facts.url || f->facts.package || f->page; /* so upstream knows the name */

    if (e == ERR_UPSTREAM_REFUSED && r->concealed && !listed && (!f->some_failed || f->concealed))
        f->concealed = r->status == 403 ? CONCEALED_BY_403 : CONCEALED_BY_401;
    else
        f->concealed = NOT_CONCEALED;
    /* The first error counts. But a later error that a retry may overcome replaces a refusal. */
    if (f->some_failed && (f->worst != ERR_UPSTREAM_REFUSED || e == ERR_UPSTREAM_REFUSED))
        return;
    f->some_failed = true;
    f->worst = e;
    f->worst_why = *why;
}

void flight_again(struct flight *f, enum err e, const struct why *why)
{
    bool done;

    if (e)
        note_worst(f, e, why);
    bytes_drop(f);
    flight_changed(f, change_anew, &done);
    if (!done) {
        log_warn("registry", "upstream of '%s' broke off in '%s': %s", f->repo.name, f->order.path,
                 why_text(why, e));
        flight_end(f, e ? e : ERR_UPSTREAM, why);
        return;
    }
    f->remote++;
    f->bodily = false;
    flight_next(f);
}

void flight_restart(struct flight *f)
{
    bool done;

    bytes_drop(f);
    flight_changed(f, change_anew, &done);
    flight_next(f);
}

/* Registries count a GET of a manifest as a pull, but not a HEAD. So a cached document whose digest upstream
 * announces is first compared by a HEAD, if it came from the current remote. */
static bool may_compare(struct flight *f)
{
    struct upstream_row row;

    return f->known && f->order.digest_header && !f->bodily && !f->page &&
           !upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.path, &row) &&
           strcmp(row.remote, f->remote_url) == 0;
}

static bool announces_cached(struct flight *f)
{
    struct artifact_row row;

    announced_read(f);
    return f->announced.kinds & DIGEST_SHA256 &&
           !artifact_get(f->worker->reader, &f->arena, f->repo.id, f->order.path, &row) &&
           memcmp(row.digests.sha256, f->announced.sha256, sizeof row.digests.sha256) == 0;
}

static void on_done(struct upstream_request *r)
{
    struct flight *f = r->arg;
    struct flight *owner = container_of(r, struct flight, request);
    struct why why = r->why;
    enum ask_state was = owner->ask;
    bool good = r->outcome == UPSTREAM_OK && is_accepted(was);

    ask_enter(owner, ASK_IDLE);
    if (!f) { /* the flight has ended */
        flight_unref(owner);
        return;
    }
    figure_add(flight_repo(f), FIGURE_OUTCOMES + (unsigned)r->outcome, 1);
    usage_upstream_done(flight_repo(f), r);
    if (was == ASK_REFUSED) {
        flight_end(f, f->worst, &f->worst_why);
    } else if (was == ASK_WEB_PAGE) {
        flight_again(
            f, fail(&why, ERR_UPSTREAM, "upstream sent a web page instead of '%.150s'", f->order.path), &why);
    } else if (was == ASK_CANCELED) {
        flight_enter(f, FLIGHT_SEAL);
        stage_finish(f->stage, on_staged, f); /* on_staged gets the error */
    } else if (good && f->order.date) {
        flight_dated(f);
    } else if (good && f->order.peek) {
        flight_end(f, OK, NULL);
    } else if (good && f->comparing && announces_cached(f)) {
        flight_unchanged(f);
    } else if (f->comparing ? good || head_is_refused(r)
                            : flight_bodiless(f) && !f->bodily && (r->status == 405 || r->status == 501)) {
        f->bodily = true;
        flight_next(f); /* the same remote, with GET */
    } else if (good && f->next_page) {
        f->page++;
        flight_next(f);
    } else if (good) {
        flight_enter(f, FLIGHT_RECEIVED);
        f->stage->on_digested = on_digested;
        stage_finish(f->stage, on_staged, f);
        flight_pump(f);
    } else if (r->outcome == UPSTREAM_NOT_MODIFIED && f->known) {
        flight_unchanged(f);
    } else if (r->status != 416 || !resume_not(f)) {
        int64_t until_ms = clock_wall_ms() + r->retry_after_ms;
        enum err e = r->outcome != UPSTREAM_NOT_FOUND ? r->err ? r->err : ERR_UPSTREAM
                     : f->page                        ? ERR_UPSTREAM
                                                      : OK;
        if (r->err == ERR_UNAVAILABLE && r->retry_after_ms > 0 && !f->some_failed)
            flight_changed(f, change_until, &until_ms);
        flight_again(f, e, &why);
    }
    flight_unref(owner);
}

/* --- asking --- */

/* Asks conditionally for a cached document, if it came from the same remote. */
static void conditions_add(struct flight *f, const char **headers, unsigned *n)
{
    struct upstream_row row;

    if (!f->known || upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.path, &row) ||
        strcmp(row.remote, f->remote_url) != 0)
        return;
    if (row.etag)
        headers[(*n)++] = arena_printf(&f->arena, "If-None-Match: %s", row.etag);
    if (row.last_modified)
        headers[(*n)++] = arena_printf(&f->arena, "If-Modified-Since: %s", row.last_modified);
    if (f->before)
        headers[(*n)++] = arena_printf(&f->arena, "Range: bytes=%zu-", f->before_size - 1);
}

static void change_concealed(struct flight *f, void *arg)
{
    (void)arg;
    f->view.concealed = f->concealed;
}

static void flight_none(struct flight *f)
{
    struct why why;

    if (f->some_failed) {
        flight_changed(f, change_concealed, NULL);
        flight_end(f, f->worst, &f->worst_why);
        return;
    }
    if (!f->order.peek && !f->order.unreachable)
        missing_note(f->repo.id, f->order.path, f->ttl_ms, f->missing_stamp);
    flight_end(f, fail(&why, ERR_NOT_FOUND, "'%.200s' not found", f->order.path), &why);
}

/* The remote whose index gave the file's URL. No other is asked: the file may need the credentials of that
 * remote, and its index must not direct those of another. */
static unsigned index_remote(const struct flight *f, const struct repo_rules *rules)
{
    for (unsigned i = 0; f->facts.remote && i < rules->remote_count; i++)
        if (strcmp(rules->remotes[i].url, f->facts.remote) == 0)
            return i;
    return 0;
}

/* What to ask the current remote for. NULL: nothing. */
static const char *url_at_remote(const struct flight *f)
{
    if (f->page)
        return f->next_page;
    if (f->facts.url)
        return f->facts.url;
    return f->order.urls ? f->order.urls->list[f->remote] : f->order.url_path;
}

/* Indexes that can be large shrink to a tenth. But digests and ranges are about the unencoded bytes. */
static bool wants_gzip(const struct flight *f)
{
    const struct flight_order *o = &f->order;

    return o->document && o->limit >= MIB(64) && !o->expected.kinds && !o->digest_header && !o->resumed &&
           upstream_decodes(url_at_remote(f));
}

void flight_next(struct flight *f)
{
    const struct repo *repo = flight_repo(f);
    const struct repo_rules *rules = repo ? &repo_entry_of(repo)->rules : NULL;
    const char *headers[6] = { NULL };
    unsigned n = 0;
    struct why why = { "" };
    enum err e;

    flight_enter(f, FLIGHT_FETCH);
    if (!repo || f->worker->registry->closing) {
        flight_end(f, repo ? ERR_UNAVAILABLE : ERR_NOT_FOUND, &why);
        return;
    }
    while (f->remote < rules->remote_count && !url_at_remote(f))
        f->remote++;
    if (f->remote >= rules->remote_count || (f->facts.url && f->remote != index_remote(f, rules))) {
        flight_none(f);
        return;
    }
    const struct upstream_remote *remote = &rules->remotes[f->remote];
    f->remote_url = arena_strdup(&f->arena, remote->url);
    f->comparing = may_compare(f);
    if (f->order.accept)
        headers[n++] = arena_printf(&f->arena, "Accept: %s", f->order.accept);
    headers[n++] = wants_gzip(f) ? "Accept-Encoding: gzip" : "Accept-Encoding: identity";
    if (!f->page)
        conditions_add(f, headers, &n);
    f->request = (struct upstream_request){
        .remote = remote,
        .path = url_at_remote(f),
        .headers = headers,
        .method = flight_bodiless(f) && !f->bodily ? "HEAD" : NULL,
        .takes_no_content = f->order.body_header != NULL,
        .may_ask = may_ask,
        .on_head = on_head,
        .on_data = on_data,
        .on_done = on_done,
        .arg = f,
    };
    ask_enter(f, ASK_HEAD);
    e = upstream_judge(f->worker->registry, f->repo.id,
                       strstr(f->request.path, "://") ? f->request.path : remote->url, &why);
    if (!e)
        e = upstream_submit(f->worker->upstream, &f->request, &why);
    if (e) {
        ask_enter(f, ASK_IDLE);
        note_worst(f, e, &why);
        if (f->page)
            bytes_drop(f);
        f->remote++;
        flight_next(f);
        return;
    }
    flight_ref(f);
}

void flight_fetch(struct flight *f)
{
    struct registry *r = f->worker->registry;
    const struct repo *repo = flight_repo(f);
    struct why why = { "" };
    enum err e = digests_judge(r, f->repo.id, &f->order.expected, &why);

    if (e || (e = digests_judge(r, f->repo.id, &f->facts.digests, &why))) {
        flight_end(f, e, &why);
        return;
    }
    if (f->order.urls && f->order.urls->err && f->order.urls->err != ERR_NOT_FOUND)
        note_worst(f, f->order.urls->err, &f->order.urls->why);
    f->remote = f->facts.url && repo ? index_remote(f, &repo_entry_of(repo)->rules) : 0;
    if (f->known && f->order.resumed)
        flight_resume(f);
    else
        flight_next(f);
}
