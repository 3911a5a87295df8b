/* SPDX-License-Identifier: Apache-2.0 */
/* Answers GET and HEAD with an artifact.
 *
 *   row (warm, or read) → lease → conditions → ranges → bytes
 *
 * A HEAD asks the store whether the object exists, so that it does not succeed where a GET would
 * fail. If the store does not answer, a good copy in the cache is enough. A redirect asks too,
 * and in doubt the node sends the file itself.
 * The store gives a file (for sendfile) or pieces of memory. A plain GET of a warm local
 * object takes the fast path: a prepared response head and an open descriptor.
 *
 * The store may answer after the caller has returned, so struct get has copies of all arguments. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/http/tether.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/usage.h"
#include "pantera/reply/explain.h"
#include "src/registry/internal.h"
#include "src/registry/read/damage.h"
#include "src/registry/read/redirect.h"

struct get {
    struct http_request *req;
    struct registry *registry;
    registry_fail_cb *failed;
    const char *content_type;
    const char *disposition; /* or NULL */
    int64_t repo_id;
    const char *path;
    struct warm_entry *entry;
    struct store *store;
    struct blob_get blob;
    bool blob_open;
    struct copy_reading reading;
    int fd; /* the entry's, or -1 */
    /* The ranges to send. More than one: multipart/byteranges. */
    struct http_range ranges[LIMIT_RANGES];
    unsigned count, at;
    int status;
    int64_t length;                 /* of the reply */
    const char *content_range;      /* or NULL */
    int64_t copy_of;                /* the proxy's id, if this is a proxy's copy; or 0 */
    struct get_otherwise otherwise; /* `lost` may be NULL */
    bool begun, redirects;
    char etag[ENTRY_ETAG_BYTES], boundary[33];
    char part_head[256];
};

static void release_entry(void *arg)
{
    warm_release(arg);
}

static void get_release(void *arg)
{
    struct get *g = arg;

    if (g->blob_open)
        blob_get_close(&g->blob);
    if (g->store)
        store_unref(g->registry, g->store);
    reading_end(&g->reading);
    warm_release(g->entry);
}

/* --- the object is missing --- */

struct second { /* outlives the request */
    struct http_request *req;
    struct get_otherwise otherwise;
};

static void on_forgotten(void *arg)
{
    struct second *s = arg;

    if (s->req)
        s->otherwise.lost(s->req, s->otherwise.arg);
    tether_free(s);
}

/* True: g->otherwise answers the request. */
static bool get_lost(struct get *g, const struct why *reason, enum err *ret, struct why *why)
{
    const struct artifact_row *row = &g->entry->row;
    struct second *s = NULL;

    *ret = object_lost(g->path, row->store, row->key, reason, why);
    if (row->hidden && *g->path == '.' && !g->copy_of) /* other hidden files are uploads, such as layers */
        *ret = index_lost(g->path, row->store, why);
    if (!g->copy_of)
        return false;
    *ret = fail(why, ERR_UNAVAILABLE,
                "the cached copy of '%.200s' is missing from storage '%.60s'; retry to fetch it again",
                g->path, row->store);
    if (!g->begun && g->otherwise.lost) {
        s = tether_new(sizeof *s);
        s->otherwise = g->otherwise;
        tether_tie(s, g->req, &s->req);
    }
    copy_forget(worker_of(g->req), g->copy_of, g->path, row->key, s ? on_forgotten : NULL, s);
    return s != NULL;
}

/* --- bytes --- */

static void get_part(struct get *g);

static void get_fail(struct get *g, enum err e, const struct why *reason)
{
    struct why text = *reason, *why = &text;

    if (e == ERR_DIGEST_MISMATCH) /* A proxy's copy counts as missing, so that it is fetched again. */
        e = g->copy_of ? ERR_NOT_FOUND : object_damaged(g->path, g->entry->row.store, why);
    if (e == ERR_NOT_FOUND && get_lost(g, reason, &e, &text))
        return;
    if (g->begun) {
        log_warn("registry", "the download of '%s' was interrupted: %s", g->path, why_text(why, e));
        record_failure(g->req, e, why_text(why, e));
        http_reply_abort(g->req);
    } else if (e == ERR_STORE_DOWN && g->copy_of && g->otherwise.store_down) {
        g->otherwise.store_down(why, g->otherwise.arg);
    } else {
        g->failed(g->req, e, why);
    }
}

static void set_headers(struct get *g, bool with_body);

static void get_begin(struct get *g)
{
    const char *type = g->content_type;

    if (g->begun)
        return;
    g->begun = true;
    set_headers(g, true);
    if (g->count > 1)
        type = arena_printf(&g->req->arena, "multipart/byteranges; boundary=%s", g->boundary);
    http_reply_begin(g->req, g->status, type, g->length);
}

static void on_part_sent(struct http_request *req, void *arg)
{
    struct get *g = arg;

    (void)req;
    if (g->blob_open) {
        g->blob_open = false;
        blob_get_close(&g->blob);
    }
    g->at++;
    get_part(g);
}

static void on_file(struct blob_get *blob, int fd, void *arg)
{
    struct get *g = arg;
    const struct http_range *r = &g->ranges[g->at];

    (void)blob;
    get_begin(g);
    if (g->req->method == HTTP_M_HEAD)
        http_reply_end(g->req);
    else
        http_reply_file(g->req, fd, r->first, r->last - r->first + 1, on_part_sent, g);
}

static void on_piece_sent(struct http_request *req, void *arg)
{
    struct get *g = arg;

    record_wait(req, WAIT_STORE);
    blob_get_more(&g->blob);
}

static void on_extent(struct blob_get *blob, int fd, int64_t offset, int64_t length, void *arg)
{
    struct get *g = arg;

    get_begin(g);
    if (g->req->method == HTTP_M_HEAD)
        http_reply_end(g->req);
    else
        http_reply_file(g->req, fd, offset, length, on_piece_sent, g);
}

static void on_data(struct blob_get *blob, const void *data, size_t size, void *arg)
{
    struct get *g = arg;

    (void)blob;
    get_begin(g);
    if (g->req->method == HTTP_M_HEAD)
        http_reply_end(g->req);
    else
        http_reply_write(g->req, data, size, on_piece_sent, g);
}

static void get_fail_damaged(void *arg)
{
    get_fail(arg, ERR_DIGEST_MISMATCH, &(struct why){ "its content does not match its digest" });
}

static void on_end(struct blob_get *blob, enum err e, const struct why *why, void *arg)
{
    struct get *g = arg;

    bool client_may_have_damage = blob->sends_unverified && (g->begun || !g->copy_of);
    if (e == OK)
        on_part_sent(g->req, g);
    else if (e == ERR_DIGEST_MISMATCH && client_may_have_damage)
        damaged_download_note(g->req, g->repo_id, g->path, get_fail_damaged, g);
    else
        get_fail(g, e, why);
}

static void get_bytes(struct get *g)
{
    static const struct blob_sink sink = { on_file, on_data, on_end, on_extent };
    const struct http_range *r = &g->ranges[g->at];
    struct why why = { "" };
    enum err e = OK;

    if (g->fd >= 0) {
        on_file(NULL, g->fd, g);
        return;
    }
    record_wait(g->req, WAIT_STORE);
    if (!g->store)
        e = store_ref(g->registry, g->entry->row.store, &g->store, &why);
    if (!e)
        e = blob_get_by_digest(g->store->blobs, &g->blob, g->entry->row.key, g->entry->row.digests.sha256,
                               g->entry->row.size, r->first, r->last - r->first + 1, &sink, g, &why);
    if (e)
        get_fail(g, e, &why);
    else
        g->blob_open = true;
}

static void on_part_head_sent(struct http_request *req, void *arg)
{
    (void)req;
    get_bytes(arg);
}

static void on_all_sent(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_end(req);
}

/* RFC 9110 §14.6: "\r\n--B\r\n", the part's headers, its bytes; "\r\n--B--\r\n" at the end. */
static int part_head(const struct get *g, const struct http_range *r, char *ret, size_t size)
{
    return snprintf(
        ret, size, "\r\n--%s\r\nContent-Type: %.120s\r\nContent-Range: bytes %lld-%lld/%lld\r\n\r\n",
        g->boundary, g->content_type, (long long)r->first, (long long)r->last, (long long)g->entry->row.size);
}

static void get_part(struct get *g)
{
    int n;

    if (g->count == 1 && g->at == 0) {
        get_bytes(g);
    } else if (g->count == 1) {
        http_reply_end(g->req);
    } else if (g->at < g->count) {
        n = part_head(g, &g->ranges[g->at], g->part_head, sizeof g->part_head);
        get_begin(g);
        http_reply_write(g->req, g->part_head, (size_t)n, on_part_head_sent, g);
    } else {
        n = snprintf(g->part_head, sizeof g->part_head, "\r\n--%s--\r\n", g->boundary);
        http_reply_write(g->req, g->part_head, (size_t)n, on_all_sent, g);
    }
}

/* --- headers --- */

static void set_headers(struct get *g, bool with_body)
{
    struct warm_entry *e = g->entry;
    const struct digest_values *d = &e->row.digests;
    char hex[65], date[32];

    http_set_header(g->req, "ETag", g->etag);
    http_set_header(g->req, "Last-Modified", clock_http_date(http_modified(e->modified_ms), date));
    http_set_header(g->req, "Accept-Ranges", "bytes");
    if (!with_body)
        return;
    if (g->disposition)
        http_set_header(g->req, "Content-Disposition", g->disposition);
    if (g->content_range)
        http_set_header(g->req, "Content-Range", g->content_range);
    hex_encode(d->sha256, 32, hex);
    http_set_header(g->req, "X-Checksum-Sha256", hex);
    if (d->kinds & DIGEST_SHA1) {
        hex_encode(d->sha1, 20, hex);
        http_set_header(g->req, "X-Checksum-Sha1", hex);
    }
    if (d->kinds & DIGEST_MD5) {
        hex_encode(d->md5, 16, hex);
        http_set_header(g->req, "X-Checksum-Md5", hex);
    }
}

/* --- conditions, ranges, HEAD --- */

static void reply_range_failed(struct get *g)
{
    char range[48];

    snprintf(range, sizeof range, "bytes */%lld", (long long)g->entry->row.size);
    http_set_header(g->req, "Content-Range", range);
    g->failed(g->req, ERR_RANGE, NULL);
}

static void reply_range_in_doubt(struct get *g)
{
    struct why why;

    fail(&why, ERR_CONFLICT,
         "a recent download of '%.100s' was corrupt; delete the partial file and download it again from the "
         "start",
         g->path);
    g->failed(g->req, ERR_CONFLICT, &why);
}

/* Chooses the status and the ranges. False: the range is refused, and the reply says why. */
static bool get_plan(struct get *g, const char *range)
{
    int64_t size = g->entry->row.size;
    int n = range && g->req->method == HTTP_M_GET ? http_ranges(range, size, g->ranges) : 0;

    if (n < 0) {
        reply_range_failed(g);
        return false;
    }
    if (n > 0 && damaged_download_is_resumed(g->req, g->repo_id, g->path)) {
        reply_range_in_doubt(g);
        return false;
    }
    g->status = n ? 206 : 200;
    g->count = n ? (unsigned)n : 1;
    if (!n)
        g->ranges[0] = (struct http_range){ 0, size - 1 };
    g->length = g->ranges[0].last - g->ranges[0].first + 1;
    if (n == 1) {
        g->content_range = arena_printf(&g->req->arena, "bytes %lld-%lld/%lld", (long long)g->ranges[0].first,
                                        (long long)g->ranges[0].last, (long long)size);
    } else if (n > 1) {
        random_hex(g->boundary, 16);
        g->length = (int64_t)sizeof "\r\n----\r\n" - 1 + 32;
        for (int i = 0; i < n; i++)
            g->length += part_head(g, &g->ranges[i], g->part_head, sizeof g->part_head) + g->ranges[i].last -
                         g->ranges[i].first + 1;
    }
    return true;
}

static void get_send(struct get *g)
{
    entry_open(g->registry, g->entry);
    g->fd = g->entry->fd; /* open as long as we hold the entry */
    if (g->fd < 0 && g->copy_of)
        reading_begin(g->registry->downloads, &g->reading, g->entry);
    get_part(g);
}

struct promise { /* outlives the request */
    struct blob_check check;
    struct http_request *req;
    struct registry *registry;
    struct store *store;
    struct get *get;
};

static void on_promise(struct blob_check *check, enum err e, const struct why *why)
{
    struct promise *p = check->arg;
    struct get *g = p->get;

    if (p->req && g->redirects) {
        if (e != OK || !redirect_reply(g->req, p->store->blobs, &g->entry->row))
            get_send(g);
    } else if (p->req && e == ERR_STORE_DOWN) {
        g->ranges[0].first =
            g->ranges[0].last; /* can the last byte be had, from the cache or with retries? */
        get_bytes(g);
    } else if (p->req && e) {
        get_fail(g, e, why);
    } else if (p->req) {
        get_begin(g);
        http_reply_end(g->req);
    }
    store_unref(p->registry, p->store);
    tether_free(p);
}

static void get_promise(struct get *g)
{
    struct promise *p = tether_new(sizeof *p);
    const struct artifact_row *row = &g->entry->row;
    struct why why = { "" };
    enum err e;

    if ((e = store_ref(g->registry, row->store, &p->store, &why))) {
        tether_free(p);
        get_fail(g, e, &why);
        return;
    }
    p->registry = g->registry;
    p->get = g;
    tether_tie(p, g->req, &p->req);
    blob_check_briefly(p->store->blobs, &p->check, row->key, row->size, on_promise, p);
}

static void get_full(struct get *g)
{
    struct http_request *req = g->req;
    const struct warm_entry *entry = g->entry;
    const char *range = http_header(req, "range");
    int verdict;

    verdict = http_conditions(req, g->etag, entry->modified_ms, &range);
    if (verdict == 304) {
        set_headers(g, false);
        http_reply(req, 304, NULL, NULL, 0);
        return;
    }
    if (verdict == 412) {
        g->failed(req, ERR_PRECONDITION, NULL);
        return;
    }
    if (!get_plan(g, range))
        return;
    if (entry->row.size == 0) {
        get_begin(g);
        http_reply_end(req);
        return;
    }
    if (g->redirects || (req->method == HTTP_M_HEAD && !entry->unstored))
        get_promise(g);
    else
        get_send(g);
}

/* --- entrance --- */

bool request_is_conditional(const struct http_request *req)
{
    return http_header(req, "if-none-match") || http_header(req, "if-modified-since") ||
           http_header(req, "if-match") || http_header(req, "if-unmodified-since");
}

bool request_is_plain(const struct http_request *req)
{
    return req->method == HTTP_M_GET && !http_header(req, "range") && !request_is_conditional(req);
}

bool request_may_resume(const struct http_request *req)
{
    const char *range = http_header(req, "range");

    if (!range || req->method != HTTP_M_GET)
        return false;
    return !strstr(range, "=0-") && !strstr(range, "=-"); /* The second reads the end of an archive. */
}

void retry_after_set(struct http_request *req, int64_t until_ms)
{
    int64_t left = until_ms - clock_wall_ms();

    req->has_retry_after |= left > 0;
    if (left > 0)
        http_set_header(req, "Retry-After",
                        arena_printf(&req->arena, "%lld", (long long)(left + 999) / 1000));
}

struct refusal {
    struct why why;
    int64_t until_ms;
};

static void get_refuse(struct http_request *req, const struct repo *repo, const struct refusal *refusal,
                       registry_fail_cb *failed)
{
    explain(req, "policy", repo ? repo->name : NULL, EXPLAIN_REFUSED, "%s", refusal->why.text);
    usage_blocked(req, repo);
    retry_after_set(req, refusal->until_ms);
    failed(req, ERR_FORBIDDEN, &refusal->why);
}

static void get_count(struct http_request *req, const struct repo *repo, struct warm_entry *entry)
{
    explain(req, repository_kind(repo) == REPO_PROXY ? "cache" : "storage", repo->name, EXPLAIN_PASSED,
            "has '%.200s', %lld bytes", entry->path, (long long)entry->row.size);
    if (download_is_use(req))
        downloads_note(worker_of(req)->registry->downloads, entry,
                       req->method == HTTP_M_GET && !req->explanation);
    if (req->method == HTTP_M_GET && !entry->row.hidden)
        download_recorder_note(req, repo, entry->path, entry->row.name, entry->row.version);
}

struct blocked_descriptor { /* the request's memory */
    struct get *get;
    struct repo_ref repo;
    struct refusal refusal;
};

static void on_descriptor_checked(void *arg)
{
    struct blocked_descriptor *b = arg;
    struct get *g = b->get;
    const struct repo *repo = repo_ref_get(g->registry, &b->repo);

    if (!repo || g->entry->descriptor != DESCRIPTOR_OF_LIBRARY) {
        get_refuse(g->req, repo, &b->refusal, g->failed);
        return;
    }
    explain(g->req, "policy", repo->name, EXPLAIN_PASSED,
            "the version is blocked, but dependency resolvers can still read its descriptor");
    get_full(g);
}

/* True: the reply is sent, and has taken the entry. */
static bool get_prepared(struct http_request *req, struct warm_entry *entry)
{
    char head[ENTRY_HEAD_BYTES];

    if (!request_is_plain(req))
        return false;
    entry_open(worker_of(req)->registry, entry);
    if (entry->fd < 0)
        return false;
    size_t head_size = entry_head(entry, head);
    http_on_end(req, release_entry, entry);
    if (entry->bytes)
        http_reply_prepared_bytes(req, 200, head, head_size, entry->bytes, (size_t)entry->row.size);
    else
        http_reply_prepared(req, 200, head, head_size, entry->fd, 0, entry->row.size);
    return true;
}

/* Takes the entry. */
static struct get *get_new(struct http_request *req, const struct repo *repo, struct warm_entry *entry,
                           const struct registry_as *as, registry_fail_cb *failed)
{
    struct get *g = arena_alloc(&req->arena, sizeof *g);

    *g = (struct get){ .req = req,
                       .registry = worker_of(req)->registry,
                       .failed = failed,
                       .content_type = entry_content_type(entry),
                       .entry = entry,
                       .repo_id = repo->id,
                       .path = arena_strdup(&req->arena, entry->path),
                       .fd = -1,
                       .copy_of = repository_kind(repo) == REPO_PROXY ? repo->id : 0 };
    entry_etag(entry, g->etag);
    if (as) {
        g->content_type = arena_strdup(&req->arena, as->content_type);
        g->disposition = arena_strdup_or_null(&req->arena, as->disposition);
    }
    http_on_end(req, get_release, g);
    return g;
}

bool get_or_otherwise(struct http_request *req, const struct repo *repo, const char *path,
                      const struct registry_as *as, const struct get_otherwise *otherwise,
                      registry_fail_cb *failed)
{
    struct registry *r = worker_of(req)->registry;
    struct refusal refusal = { .until_ms = 0 };
    struct warm_entry *entry;
    bool found = entry_get(r, repo->id, path, &entry) == OK;
    bool blocked = found && entry_judge(r, repo, entry, &refusal.why, &refusal.until_ms) != OK;
    bool is_descriptor = blocked && entry_is_blocked_descriptor(r, repo, entry);

    /* Check after reading: the rows were current only if this node still holds its lease. */
    if (!cluster_current(r->worker->cluster)) {
        if (found)
            warm_release(entry);
        failed(req, ERR_NOT_CURRENT, &(struct why){ "" });
        return true;
    }
    if (!found)
        return false;
    if (!blocked)
        get_count(req, repo, entry);
    bool redirects = !blocked && !(as && as->disposition) && redirect_is_wanted(req, repo, entry);
    if (!blocked && !as && !redirects && get_prepared(req, entry))
        return true;

    struct get *g = get_new(req, repo, entry, as, failed);
    g->redirects = redirects;
    if (otherwise)
        g->otherwise = *otherwise;
    if (is_descriptor) {
        struct blocked_descriptor b = { g, repo_ref_of(repo), refusal };
        descriptor_check(req, repo, entry, on_descriptor_checked, arena_memdup(&req->arena, &b, sizeof b));
    } else if (blocked) {
        get_refuse(req, repo, &refusal, failed);
    } else {
        get_full(g);
    }
    return true;
}

bool registry_get_as(struct http_request *req, const struct repo *repo, const char *path,
                     const struct registry_as *as, registry_fail_cb *failed)
{
    struct why why = { "" };

    if (!req->reach || reach_has_stored(req->reach, worker_of(req), repo, path))
        return get_or_otherwise(req, repo, path, as, NULL, failed);
    enum err e = request_current(req) ? reach_refusal(req->reach, req, path, &why) : ERR_NOT_CURRENT;
    if (e != ERR_NOT_FOUND)
        failed(req, e, &why);
    return e != ERR_NOT_FOUND;
}

bool registry_get(struct http_request *req, const struct repo *repo, const char *path,
                  registry_fail_cb *failed)
{
    return registry_get_as(req, repo, path, NULL, failed);
}
