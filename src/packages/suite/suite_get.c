/* SPDX-License-Identifier: Apache-2.0 */
/* Answers with an index whose shards are separate files: reads the list of shards,
 * then sends the packed entries of each.
 *
 *   LIST → OPEN → SEND → OPEN → … → end    LIST, OPEN wait for the store, SEND for the client */
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/http/tether.h"
#include "src/packages/suite/suite_build.h"

#define LIST_MOST MIB(64)

struct sending {              /* until the exchange is over: on_gone */
    struct http_request *req; /* NULL: it is over */
    struct worker *worker;
    struct repo_ref repo;
    struct arena arena;
    struct shards shards;
    registry_fail_cb *failed;
    int64_t modified_ms;
    int64_t skip, left; /* bytes before the next one to send, in piece `at`; bytes to send */
    unsigned at;        /* a piece: the frame before the entries, each shard, the frame behind them */
    int fd;             /* of the shard that is sent; or -1 */
    bool waiting;       /* for the store, which will call back */
};

static void sending_free(struct sending *s)
{
    if (s->fd >= 0)
        close(s->fd);
    arena_release(&s->arena);
    tether_free(s);
}

static void on_gone(void *job)
{
    struct sending *s = job;

    if (!s->waiting) /* otherwise the callback frees it */
        sending_free(s);
}

/* --- OPEN, SEND --- */

/* NULL: the piece is a shard. */
static const struct shard_frame *frame_at(const struct sending *s)
{
    return s->at == 0 ? &s->shards.before : s->at <= s->shards.count ? NULL : &s->shards.after;
}

static int64_t piece_size(const struct sending *s)
{
    const struct shard_frame *frame = frame_at(s);

    return frame ? (int64_t)frame->size : s->shards.list[s->at - 1].packed;
}

/* The number of bytes to send of the piece. *ret_skip: those before them. */
static int64_t piece_begin(struct sending *s, int64_t *ret_skip)
{
    int64_t here = piece_size(s) - s->skip, size = here < s->left ? here : s->left;

    *ret_skip = s->skip;
    s->skip = 0;
    s->left -= size;
    return size;
}

static void send_next(struct sending *s);

static void on_sent(struct http_request *req, void *arg)
{
    struct sending *s = arg;

    (void)req;
    if (s->fd >= 0)
        close(s->fd);
    s->fd = -1;
    s->at++;
    send_next(s);
}

static void on_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct sending *s = arg;
    struct http_request *req = s->req;

    (void)size;
    s->waiting = false;
    s->fd = fd;
    if (!req) {
        sending_free(s);
    } else if (e) {
        log_warn("packages", "the transfer of an index in repository '%s' was interrupted: %s", s->repo.name,
                 why_text(why, e));
        record_failure(req, e, why_text(why, e));
        http_reply_abort(req);
    } else {
        int64_t skip, length = piece_begin(s, &skip);
        http_reply_file(req, fd, skip, length, on_sent, s);
    }
}

static void send_next(struct sending *s)
{
    const struct repo *repo = repo_ref_get(s->worker->registry, &s->repo);

    for (; s->left && s->skip >= piece_size(s); s->at++)
        s->skip -= piece_size(s);
    const struct shard_frame *frame = s->left ? frame_at(s) : NULL;
    if (!s->left) {
        http_reply_end(s->req);
    } else if (frame) {
        int64_t skip, size = piece_begin(s, &skip);
        http_reply_write(s->req, frame->packed + skip, (size_t)size, on_sent, s);
    } else if (!repo) {
        record_failure(s->req, ERR_NOT_FOUND,
                       "the repository was deleted or renamed while the response was being sent");
        http_reply_abort(s->req);
    } else {
        s->waiting = true;
        registry_fd(s->worker, repo, shard_path(&s->arena, s->shards.list[s->at - 1].file), INT64_MAX,
                    on_open, s);
    }
}

/* --- LIST --- */

/* Answers conditions and ranges. False: that was the whole answer. */
static bool send_begin(struct sending *s, const struct shards_total *total)
{
    struct http_request *req = s->req;
    const char *range = http_header(req, "range");
    struct http_range part;
    int64_t size = (int64_t)total->packed;
    char hex[65], date[32];

    hex_encode(total->packed_sha256, 32, hex);
    const char *etag = arena_printf(&req->arena, "\"%s\"", hex);
    int verdict = http_conditions(req, etag, s->modified_ms, &range);
    if (verdict == 412) {
        s->failed(req, ERR_PRECONDITION, NULL);
        return false;
    }
    http_set_header(req, "ETag", etag);
    http_set_header(req, "Last-Modified", clock_http_date(http_modified(s->modified_ms), date));
    http_set_header(req, "Accept-Ranges", "bytes");
    if (verdict == 304) {
        http_reply(req, 304, NULL, NULL, 0);
        return false;
    }
    int status = http_range_choose(req, range, size, &part);
    if (status == 416) {
        s->failed(req, ERR_RANGE, NULL);
        return false;
    }
    s->skip = part.first;
    s->left = part.last - part.first + 1;
    http_reply_begin(req, status, "application/gzip", s->left);
    if (req->method == HTTP_M_HEAD)
        http_reply_end(req);
    return req->method != HTTP_M_HEAD;
}

static void on_list(enum err e, const struct why *why, const char *data, size_t size,
                    const struct digest_values *digests, void *arg)
{
    struct sending *s = arg;
    struct shards_total total;
    struct why text = *why;

    (void)digests;
    s->waiting = false;
    if (!e)
        e = shards_read(&s->shards, &s->arena, data, size, &text);
    if (!e && !cluster_current(s->worker->cluster))
        e = ERR_NOT_CURRENT;
    if (!s->req) {
        sending_free(s);
    } else if (e) {
        s->failed(s->req, e, &text);
    } else {
        shards_total(&s->shards, &total);
        if (send_begin(s, &total))
            send_next(s);
    }
}

bool suite_get(struct http_request *req, const struct repo *repo, const char *path, registry_fail_cb *failed)
{
    struct worker *w = worker_of(req);
    struct registry_stat stat;

    if (registry_stat(w->registry, &req->arena, repo, path, &stat) || !stat.content_type ||
        strcmp(stat.content_type, SUITE_INDEX_TYPE) != 0)
        return registry_get(req, repo, path, failed);
    struct sending *s = tether_new(sizeof *s);
    arena_init(&s->arena);
    s->worker = w;
    s->repo = repo_ref_of(repo);
    s->failed = failed;
    s->modified_ms = stat.modified_ms;
    s->fd = -1;
    s->waiting = true;
    tether_tie_until(s, req, &s->req, on_gone);
    registry_load(w, repo, path, LIST_MOST, on_list, s);
    return true;
}
