/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a request to a proxy's first remote and passes the response
 * back, whatever its status. Nothing is stored. One piece of the response is in memory at a
 * time. Error pages often repeat the URL, whose path can be a token, so they are masked first. If the
 * path has a token, other responses are collected whole, to hide it in their links. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/memory.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/url_token.h"
#include "pantera/http/record.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/findings.h"
#include "pantera/registry/reach.h"
#include "pantera/reply.h"
#include "src/registry/members.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/remote_health.h"

#define PIECE KIB(128) /* the most that the HTTP client gives at once */
#define COLLECTED_MOST MIB(32)

struct forward {
    struct http_request *req; /* NULL: it has ended */
    struct worker *worker;
    registry_fail_cb *failed;
    document_cb *read; /* gets the answer in place of the client; or NULL */
    void *read_arg;
    struct buf collected;
    struct arena arena;
    int64_t proxy_id; /* of the repository whose remote is asked */
    struct upstream_remote remote;
    const char *path, *method;
    const char *notice; /* the header FORMAT-notice: a text for the person at the client */
    char *body;         /* may still be sent after the request has ended */
    struct upstream_request request;
    char piece[PIECE];
    size_t piece_size, piece_at;
    int64_t received;
    struct {
        int status; /* 0: the response is not an error page */
        const char *type;
        bool is_readable;
    } page;
    bool conceals; /* The response is sent when it is complete. */
    const char *content_type;
    bool asking, begun, writing, paused, over, broken, lacks_memory;
};

struct forward_link { /* the request's memory */
    struct forward *forward;
};

static void forward_free(struct forward *w)
{
    arena_release(&w->arena);
    buf_free(&w->collected);
    free(w->body);
    free(w);
}

static void on_request_end(void *arg)
{
    struct forward_link *link = arg;
    struct forward *w = link->forward;

    if (!w)
        return;
    w->req = NULL;
    if (w->asking)
        upstream_cancel(&w->request);
    else
        forward_free(w);
}

static void forward_fail(struct forward *w, enum err e, const struct why *why)
{
    rate_limit_pass_on(w->req, NULL, e);
    if (w->read)
        w->read(w->req, e, why, NULL, 0, w->read_arg);
    else
        w->failed(w->req, e, why);
}

static void forward_end(struct forward *w)
{
    if (!w->over || w->writing || !w->req)
        return;
    if (w->broken)
        http_reply_abort(w->req);
    else
        http_reply_end(w->req);
}

static void on_sent(struct http_request *req, void *arg)
{
    struct forward *w = arg;

    record_wait(req, WAIT_UPSTREAM);
    w->writing = false;
    if (w->paused && w->asking) {
        w->paused = false;
        upstream_resume(&w->request);
    }
    forward_end(w);
}

static bool on_data(struct upstream_request *r, const void *data, size_t size)
{
    struct forward *w = r->arg;

    if (w->page.is_readable && w->collected.length + size <= PIECE)
        w->page.is_readable = buf_add(&w->collected, data, size) == OK;
    else
        w->page.is_readable = false;
    bool collects = w->read || w->conceals;
    w->lacks_memory =
        w->lacks_memory || (collects && w->collected.length + size > PIECE && !memory_has_room(size));
    if (collects && (w->lacks_memory || buf_add(&w->collected, data, size) != OK))
        upstream_cancel(r);
    if (!w->req || !w->begun)
        return true;
    if (w->writing) {
        w->paused = true;
        return false;
    }
    if (size > PIECE) {
        w->broken = true;
        upstream_cancel(r);
        return true;
    }
    memcpy(w->piece, data, size);
    w->received += (int64_t)size;
    w->writing = true;
    http_reply_write(w->req, w->piece, size, on_sent, w);
    return true;
}

static enum err may_ask(struct upstream_request *r, const char *url, struct why *why)
{
    struct forward *w = r->arg;

    return upstream_judge(w->worker->registry, w->proxy_id, url, why);
}

static void header_pass_on(struct forward *w, const char *name, bool may_repeat_url)
{
    const char *value = upstream_header(&w->request, name);

    if (value)
        http_set_header(w->req, name,
                        may_repeat_url ? url_echoes_mask(&w->arena, value, w->remote.url) : value);
}

/* No API that we forward to uses HTML, so such a page is an error even with the status 200. */
static bool is_error_page(int status, const char *type)
{
    return status >= 400 || (type && strncasecmp(type, "text/html", strlen("text/html")) == 0);
}

static void on_head(struct upstream_request *r)
{
    static const char *const of_content[] = { "etag", "last-modified", "vary", "content-encoding" };
    struct forward *w = r->arg;
    const char *type = upstream_header(r, "content-type");

    if (!w->req || w->read)
        return;
    header_pass_on(w, "retry-after", false);
    header_pass_on(w, "link", true);
    header_pass_on(w, w->notice, true);
    if (is_error_page(r->status, type)) {
        w->page.status = r->status;
        w->page.type = arena_strdup_or_null(&w->arena, type);
        w->page.is_readable = !upstream_header(r, "content-encoding");
        return;
    }
    for (size_t i = 0; i < sizeof of_content / sizeof *of_content; i++)
        header_pass_on(w, of_content[i], false);
    w->content_type = arena_strdup_or_null(&w->arena, type);
    w->conceals = r->status == 200 && w->req->method != HTTP_M_HEAD && url_has_token(w->remote.url) &&
                  !upstream_header(r, "content-encoding");
    if (w->conceals)
        return;
    w->begun = true;
    http_reply_begin(w->req, r->status, type, r->length);
}

/* Of a compressed or very long page, only the status is passed on. */
static void error_page_send(struct forward *w)
{
    const char *text = "";

    if (w->page.is_readable && w->collected.length > 0)
        text = url_echoes_mask(&w->arena, arena_strndup(&w->arena, w->collected.data, w->collected.length),
                               w->remote.url);
    http_reply(w->req, w->page.status, w->page.type, text, strlen(text));
}

static void collected_pass_on(struct forward *w)
{
    struct buf *text = &w->collected;

    if (text->length > 0)
        links_tokens_hide(text->data, text->length, w->remote.url, w->remote.url);
    if (w->read)
        w->read(w->req, OK, NULL, text->data, text->length, w->read_arg);
    else
        http_reply(w->req, 200, w->content_type, text->length ? text->data : "", text->length);
}

static void on_done(struct upstream_request *r)
{
    struct forward *w = r->arg;

    w->asking = false;
    w->over = true;
    if (!w->req) {
        forward_free(w);
        return;
    }
    if (w->lacks_memory) { /* The reader would take it for an outage, and answer without the upstream. */
        if (!http_reply_started(w->req))
            reply_fail(w->req, memory_refuse(&r->why), &r->why);
        return;
    }
    if ((w->read || w->conceals) && r->status == 200 && r->outcome == UPSTREAM_OK) {
        collected_pass_on(w);
        return;
    }
    if (w->read && (r->status == 405 || r->status == 501)) { /* how a file server says that it lacks an API */
        forward_fail(w, ERR_NOT_FOUND, &r->why);
        return;
    }
    if (w->page.status) {
        error_page_send(w);
        return;
    }
    if (!w->begun) {
        forward_fail(w, r->err ? r->err : ERR_UPSTREAM, &r->why);
        return;
    }
    if ((r->length >= 0 && w->req->method != HTTP_M_HEAD && w->received < r->length) ||
        (r->status / 100 == 2 && r->outcome != UPSTREAM_OK))
        w->broken = true;
    if (w->broken)
        record_failure(w->req, ERR_UPSTREAM, why_text(&r->why, ERR_UPSTREAM));
    forward_end(w);
}

/* The URL may come from an index. The query is the client's, and an upstream could repeat a token in it. */
static const char *path_with_tokens(struct forward *w)
{
    const char *query = w->path + strcspn(w->path, "?");
    const char *link = arena_strndup(&w->arena, w->path, (size_t)(query - w->path));

    return arena_printf(&w->arena, "%s%s", url_tokens_restore(&w->arena, link, w->remote.url), query);
}

static void forward_ask(struct forward *w)
{
    const char *headers[8];
    unsigned n = 0;
    static const char *const passed[] = { "accept", "content-type", "if-none-match" };
    struct why why = { "" };
    enum err e;

    for (size_t i = 0; i < sizeof passed / sizeof *passed; i++) {
        const char *value = http_header(w->req, passed[i]);
        if (value)
            headers[n++] = arena_printf(&w->arena, "%s: %s", passed[i], value);
    }
    headers[n] = NULL;
    w->request = (struct upstream_request){
        .remote = &w->remote,
        .path = path_with_tokens(w),
        .method = w->method,
        .headers = headers,
        .body = w->body,
        .body_size = w->body ? strlen(w->body) : 0,
        .caller = auth_caller_id(w->req),
        .any_status = true,
        .may_ask = may_ask,
        .on_head = on_head,
        .on_data = on_data,
        .on_done = on_done,
        .arg = w,
    };
    record_upstream(w->req, w->remote.url);
    record_wait(w->req, WAIT_UPSTREAM);
    e = upstream_submit(w->worker->upstream, &w->request, &why);
    if (e)
        forward_fail(w, e, &why);
    else
        w->asking = true;
}

/* Copies the remote, because the configuration may change before the response ends. */
static bool remote_find(struct forward *w, const struct repo *repo)
{
    struct members members;

    members_of(w->worker->registry, &w->arena, repo, NULL, NULL, &members);
    for (unsigned i = 0; i < members.count; i++) {
        const struct group_member *m = &members.list[i];
        const struct repo *proxy = m->proxy ? member_repo(w->worker->registry, m) : NULL;
        const struct repo_rules *rules = proxy ? &repo_entry_of(proxy)->rules : NULL;
        if (!rules || !rules->remote_count)
            continue;
        const struct upstream_remote *r = &rules->remotes[0];
        w->proxy_id = proxy->id;
        w->remote = *r;
        w->remote.url = arena_strdup(&w->arena, r->url);
        w->remote.username = arena_strdup_or_null(&w->arena, r->username);
        w->remote.auth_host = arena_strdup_or_null(&w->arena, r->auth_host);
        w->remote.password = arena_strdup_or_null(&w->arena, r->password);
        w->remote.token = arena_strdup_or_null(&w->arena, r->token);
        return true;
    }
    return false;
}

static struct forward *forward_new(struct http_request *req, const struct repo *repo, const char *url_path,
                                   char *body)
{
    struct forward *w = calloc(1, sizeof *w);
    struct forward_link *link = arena_alloc(&req->arena, sizeof *link);

    check(w != NULL);
    arena_init(&w->arena);
    w->req = req;
    w->worker = worker_of(req);
    buf_init(&w->collected, COLLECTED_MOST);
    w->path = arena_strdup(&w->arena, url_path);
    w->method = arena_strdup(&w->arena, req->method_text);
    w->notice = arena_printf(&w->arena, "%s-notice", repo->format);
    w->body = body;
    link->forward = w;
    http_on_end(req, on_request_end, link);
    return w;
}

static void forward_begin(struct forward *w, const struct repo *repo)
{
    const struct http_request *req = w->req;
    struct why why;

    if (req->reach)
        forward_fail(w, refusal_repo(req->principal, req->reach->repo, true, REPO_READ, &why), &why);
    else if (!remote_find(w, repo))
        forward_fail(w, fail(&why, ERR_NOT_FOUND, "'%.200s' has no upstream", repo->name), &why);
    else if (remote_is_silent(w->proxy_id, w->remote.url)) /* Each `npm install` waits for its audit. */
        forward_fail(
            w, fail(&why, ERR_UPSTREAM_TIMEOUT, "the upstream of '%.100s' is not responding", repo->name),
            &why);
    else
        forward_ask(w);
}

void registry_forward(struct http_request *req, const struct repo *repo, const char *url_path, char *body,
                      registry_fail_cb *failed)
{
    struct forward *w = forward_new(req, repo, url_path, body);

    w->failed = failed;
    forward_begin(w, repo);
}

/* Each format has its own name for the search text, so all parameters count. NULL: no word is denied. */
static const char *denied_word(struct http_request *req, const struct repo *proxy)
{
    struct arena *a = &req->arena;
    char *query = arena_strdup(a, req->query);

    for (const char *field; (field = strsep(&query, "&"));) {
        const char *key = arena_strndup(a, field, strcspn(field, "="));
        const char *value = query_get(a, field, key);
        char *text = value ? arena_strdup(a, value) : NULL;
        for (const char *word; (word = strsep(&text, " +:,\""));)
            if (*word && !registry_may_reveal_name(worker_of(req)->registry, a, proxy, word, NULL))
                return word;
    }
    return NULL;
}

void registry_forward_search(struct http_request *req, const struct repo *proxy, const char *url_path,
                             registry_fail_cb *failed)
{
    const char *word = denied_word(req, proxy);
    struct why why;

    if (word)
        failed(req, fail(&why, ERR_NOT_FOUND, "the name '%.100s' matches this proxy's deny_upstream", word),
               &why);
    else
        registry_forward(req, proxy, url_path, NULL, failed);
}

void registry_forward_read(struct http_request *req, const struct repo *repo, const char *url_path,
                           char *body, document_cb *done, void *arg)
{
    struct forward *w = forward_new(req, repo, url_path, body);

    w->read = done;
    w->read_arg = arg;
    forward_begin(w, repo);
}
