/* SPDX-License-Identifier: Apache-2.0 */
/* One request to a remote, from the breaker to the last byte:
 *
 *   submit → (the breaker says no → end) → a place → hop → answer
 *     answer: 401 with a Bearer challenge → a token from its realm → hop, once
 *             3xx → hop to where it points → …
 *             else final: head and bytes go to the caller, then the end
 *
 * src/client sends each hop once and follows no redirects; this file decides. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"
#include "private.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/base/url_mask.h"

enum { HOPS = 6, DRAIN_MOST = 64 << 10, HEADERS_MOST = 24, SWEEP_MS = 100 };

const char *upstream_outcome_name(enum upstream_outcome o)
{
    static const char *const names[] = { "ok",       "not_modified", "not_found", "refused",
                                         "too_many", "failed",       "blocked" };
    return names[o];
}

/* --- the end --- */

static void request_free(struct upstream_private *p)
{
    buf_free(&p->answer);
    decoder_free(p->decoder);
    arena_release(&p->arena);
    free(p);
}

static enum result result_of(const struct upstream_private *p)
{
    return p->canceled                                  ? RESULT_CANCELED
           : p->asked || p->outcome == UPSTREAM_BLOCKED ? (enum result)p->outcome
                                                        : RESULT_NOT_ASKED;
}

static void settle(struct upstream_private *p)
{
    struct upstream_request *r = p->request;
    if (p->canceled) {
        p->outcome = UPSTREAM_FAILED;
        p->err = fail(&p->why, ERR_CANCELED, "the request was canceled");
    }
    if (p->probe && !p->judged)
        standing_gave_up(p->standing); /* no result: another request may probe */
    place_leave(p->place);
    standing_count(p->standing, result_of(p), p->started_us ? clock_mono_us() - p->started_us : 0);
    standing_put(p->standing);
    *p->prev = p->next;
    if (p->next)
        p->next->prev = p->prev;
    r->outcome = p->outcome;
    r->err = p->err;
    r->why = p->why;
    r->concealed = p->concealed && !p->canceled;
    r->credentials_status = p->credentials_status;
    r->retry_after_ms = p->retry_after_ms;
    r->on_done(r); /* may submit `r` again, or free it */
}

static void on_later(struct task *task)
{
    struct upstream_private *p = container_of(task, struct upstream_private, task);
    if (p->owner)
        settle(p);
    request_free(p);
}

/* Ends the request, but never inside upstream_submit. */
static void finish(struct upstream_private *p, bool later)
{
    if (!later && !p->in_submit) {
        settle(p);
        request_free(p);
    } else if (!p->posted) {
        p->posted = true;
        p->task.run = on_later;
        loop_post(p->owner->loop, &p->task);
    }
}

void request_end(struct upstream_private *p, enum upstream_outcome outcome, enum err e, const char *what)
{
    p->outcome = outcome;
    p->err = fail(&p->why, e, "upstream %s: %s", p->host, what);
    finish(p, false);
}

bool request_canceled(struct upstream_private *p)
{
    if (p->call.err == ERR_CANCELED && !p->enough)
        p->canceled = true; /* `struct client` is closing */
    if (!p->canceled)
        return false;
    finish(p, false);
    return true;
}

/* --- what an answer means --- */

static enum pause pause_of(const struct upstream_private *p)
{
    if (p->outcome != UPSTREAM_TOO_MANY)
        return PAUSE_AFTER_FAILURE;
    return p->has_named_quotas && !p->request->is_download ? PAUSE_TOLD_FOR_API : PAUSE_TOLD;
}

static void judge(struct upstream_private *p, bool good, const char *why)
{
    p->judged = true;
    if (p->passes_pause && pause_of(p) != PAUSE_TOLD)
        return; /* A download says nothing about the rate limit of the API. */
    if (good)
        standing_good(p->standing);
    else if (!p->request->continues || p->probe || p->retry_after_ms)
        standing_bad(p->standing, p->retry_after_ms, pause_of(p), why);
}

static bool is_redirect(int status)
{
    return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

bool request_is_redirected(const struct upstream_private *p)
{
    return is_redirect(p->call.status) && client_header(&p->call, "location") && p->limits.follow_redirects;
}

/* Other 2xx statuses do not carry the file (RFC 9110 §15.3). Firewalls send their challenges with 202. */
static bool is_success(const struct upstream_request *r, int status)
{
    if (r->any_status)
        return status / 100 == 2;
    return status == 200 || status == 203 || status == 206 || (status == 204 && r->takes_no_content);
}

static void classify(struct upstream_private *p, int status)
{
    static const struct {
        int status;
        enum upstream_outcome outcome;
        enum err err;
    } classes[] = {
        { 304, UPSTREAM_NOT_MODIFIED, OK },
        { 404, UPSTREAM_NOT_FOUND, ERR_NOT_FOUND },
        { 410, UPSTREAM_NOT_FOUND, ERR_NOT_FOUND },
        { 401, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED },
        { 403, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED },
        { 407, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED },
        { 451, UPSTREAM_REFUSED, ERR_UPSTREAM_REFUSED },
        { 429, UPSTREAM_TOO_MANY, ERR_UNAVAILABLE },
        { 503, UPSTREAM_FAILED, ERR_UNAVAILABLE },
    };
    bool good = is_success(p->request, status);
    p->outcome = good ? UPSTREAM_OK : UPSTREAM_FAILED;
    p->err = good ? OK : ERR_UPSTREAM;
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (status == classes[i].status) {
            p->outcome = classes[i].outcome;
            p->err = classes[i].err;
        }
    if (p->err)
        fail(&p->why, p->err, "upstream %s responded with %d%s", p->host, status,
             status == 401 && !p->basic && !p->token && !p->bearer
                 ? ": it requires credentials, but the remote has none"
                 : "");
    p->concealed = signin_conceals(p, p->bearer != NULL);
}

void request_service_failed(struct upstream_private *p, const char *service, int status, int64_t pause_ms)
{
    classify(p, status);
    p->concealed = false;
    p->retry_after_ms = status == 429 || status == 503 ? pause_ms : 0;
    fail(&p->why, p->err, "upstream %s: %s responded with %d", p->host, service, status);
    judge(p, false, p->why.text);
    finish(p, false);
}

/* An answer that has an encoding is unpacked, or refused if the encoding is unknown. */
static void encoding_read(struct upstream_private *p)
{
    enum coding coding = CODING_NONE;
    const char *value, *type = client_header(&p->call, "content-type");
    char all[100] = "";
    size_t at = 0;
    while ((value = client_header_next(&p->call, "content-encoding", &at)))
        snprintf(all + strlen(all), sizeof all - strlen(all), "%s%.40s", *all ? ", " : "", value);
    coding = coding_parse(all);
    if (coding == CODING_GZIP && coding_is_the_files(p->asked_url, type))
        coding = CODING_NONE;
    if (coding == CODING_UNKNOWN) {
        p->outcome = UPSTREAM_FAILED;
        p->err = fail(&p->why, ERR_UPSTREAM,
                      "upstream %s: the response uses the encoding '%s', which was not requested", p->host,
                      header_text(all) ? all : "?");
    } else if (coding) {
        p->decoder = decoder_new(coding);
    }
}

/* Handles the head of the final answer. Probes succeed here, because the body may take minutes. */
static void answer_begins(struct upstream_private *p)
{
    struct upstream_request *r = p->request;
    int status = p->call.status;
    if (status == 429 || status == 503)
        p->retry_after_ms = retry_after_parse(client_header(&p->call, "retry-after"), clock_wall_ms());
    if (status == 429 && !p->retry_after_ms)
        p->retry_after_ms = rate_limit_parse(client_header(&p->call, "ratelimit"));
    p->has_named_quotas = status == 429 && rate_limit_parse(client_header(&p->call, "ratelimit")) > 0;
    classify(p, status);
    if (p->outcome == UPSTREAM_OK && !r->any_status)
        encoding_read(p);
    if (status >= 500 || status == 429)
        judge(p, false, p->why.text);
    else if (p->probe)
        judge(p, true, NULL);
    r->status = status;
    r->length = p->decoder ? -1 : p->call.length;
    r->url = p->url.text;
    p->body = p->outcome == UPSTREAM_OK || r->any_status;
    if (p->body && r->on_head)
        r->on_head(r);
}

static const char *header_list(struct upstream_private *p, const char *name)
{
    struct strbuf list = strbuf_in(&p->arena);
    const char *value;
    size_t at = 0;

    while ((value = client_header_next(&p->call, name, &at)))
        strbuf_printf(&list, "%s%s", list.length ? ", " : "", value);
    return list.length ? list.text : NULL;
}

static void caching_note(struct upstream_private *p)
{
    struct upstream_request *r = p->request;

    r->varies_by_accept |= vary_has_accept(header_list(p, "vary"));
    const struct caching_headers headers = { .cache_control = header_list(p, "cache-control"),
                                             .expires = client_header(&p->call, "expires"),
                                             .date = client_header(&p->call, "date"),
                                             .age = client_header(&p->call, "age") };
    int64_t lifetime_ms = lifetime_parse(&headers, clock_wall_ms());
    if (lifetime_ms == LIFETIME_UNKNOWN)
        r->may_move |= request_is_redirected(p) && p->call.status != 301 && p->call.status != 308;
    else if (r->lifetime_ms == LIFETIME_UNKNOWN || lifetime_ms < r->lifetime_ms)
        r->lifetime_ms = lifetime_ms;
}

/* A request that begins at another server has its URL from the remote, so it is no safer than that. */
static bool hop_is_exposed(const struct upstream_private *p)
{
    if (p->led && p->hops == 0 && p->near == NEAR_NONE && strncmp(p->origin, "http:", strlen("http:")) == 0)
        return true;
    return !p->url.secure && p->call.near == NEAR_NONE;
}

static void on_head(struct client_request *call)
{
    struct upstream_private *p = call->arg;
    p->request->is_exposed |= hop_is_exposed(p);
    if (signin_challenged(p)) {
        p->next_step = STEP_TOKEN;
    } else if (request_is_redirected(p)) {
        p->next_step = STEP_HOP;
        caching_note(p);
    } else {
        p->next_step = STEP_END;
        caching_note(p);
        answer_begins(p);
    }
    if (!p->body && !p->canceled && call->length > DRAIN_MOST) {
        p->enough = true;
        client_cancel(call);
    }
}

static bool give(void *arg, const void *data, size_t size)
{
    struct upstream_private *p = arg;
    struct upstream_request *r = p->request;
    return (r->on_data ? r->on_data(r, data, size) : true) && !p->canceled;
}

static bool unpack(struct upstream_private *p, const void *data, size_t size)
{
    switch (decoder_push(p->decoder, data, size, give, p)) {
    case DECODED_ALL: return true;
    case DECODED_PAUSED: return p->canceled;
    case DECODED_BAD: break;
    }
    p->damaged = p->enough = true;
    client_cancel(&p->call);
    return true;
}

static bool on_data(struct client_request *call, const void *data, size_t size)
{
    struct upstream_private *p = call->arg;
    if (p->body && p->decoder)
        return unpack(p, data, size);
    if (p->body)
        return p->request->on_data ? p->request->on_data(p->request, data, size) : true;
    buf_add(&p->answer, data, size);
    p->drained += size;
    if (p->drained > DRAIN_MOST && !p->enough) {
        p->enough = true;
        client_cancel(call);
    }
    return true;
}

/* --- hops --- */

bool request_follow(struct upstream_private *p, struct client_url *url)
{
    struct client_url to;
    const char *problem = NULL;
    if (++p->hops >= HOPS)
        problem = "too many redirects";
    else if (client_url(&p->arena, url->text, client_header(&p->call, "location"), &to, NULL))
        problem = "redirected to an invalid URL";
    else if (url->secure && !to.secure)
        problem = "redirected from https to http";
    else
        *url = to;
    if (problem)
        request_end(p, UPSTREAM_FAILED, ERR_UPSTREAM, problem);
    return !problem;
}

static void follow(struct upstream_private *p)
{
    if (p->call.status == 303 && strcmp(p->method, "HEAD") != 0)
        p->method = "GET"; /* RFC 9110 §15.4.4 */
    if (request_follow(p, &p->url))
        request_hop(p);
}

/* The message names a remote's own address, because an operator has to allow it. If the remote led
 * elsewhere, only the log has the address, because clients must not see our internal addresses. */
static void blocked(struct upstream_private *p)
{
    const struct client_request *call = &p->call;
    log_event(LOG_WARN, "upstream",
              p->led ? "an upstream redirects or links to an address that is not allowed"
                     : "the address is not in meta.http_client.allow_upstreams",
              "url", "s", url_mask(&p->arena, call->url), "address", "s", call->refused, "remote", "s",
              url_mask(&p->arena, p->remote_url), NULL);
    request_end(p, UPSTREAM_BLOCKED, ERR_UPSTREAM_REFUSED,
                p->led ? "it points to another private host (see the server log). Add that host to "
                         "meta.http_client.allow_upstreams. Hosts on a network more private than the "
                         "upstream's are always rejected"
                       : client_refusal(call, &(struct why){ "" }));
}

void request_failed(struct upstream_private *p)
{
    const struct client_request *call = &p->call;
    if (call->err == ERR_FORBIDDEN) {
        if (!near_ask(p, p->for_token))
            blocked(p);
        return;
    }
    p->outcome = UPSTREAM_FAILED;
    p->err = fail(&p->why,
                  call->untrusted                     ? ERR_UPSTREAM_REFUSED
                  : call->err == ERR_UPSTREAM_TIMEOUT ? ERR_UPSTREAM_TIMEOUT
                                                      : ERR_UPSTREAM,
                  "upstream %s: %s%s", p->host, why_text(&call->why, call->err),
                  call->untrusted ? " (to trust a private CA, set meta.http_client.ca_file)" : "");
    p->retry_after_ms = 0;
    judge(p, false, p->why.text);
    finish(p, false);
}

/* Is a packed answer truncated or damaged? An empty one need not be packed. */
static bool is_damaged(const struct upstream_private *p)
{
    bool empty = p->call.length == 0 || strcmp(p->method, "HEAD") == 0;
    return p->decoder && p->body &&
           (p->damaged || !(decoder_whole(p->decoder) || (empty && !decoder_begun(p->decoder))));
}

static void on_hop_done(struct client_request *call)
{
    struct upstream_private *p = call->arg;
    p->calling = false;
    if (request_canceled(p))
        return;
    if (!call->err || p->enough)
        near_note(p);
    if (call->err && !p->enough) {
        request_failed(p);
    } else if (p->next_step == STEP_TOKEN) {
        signin_answer(p);
    } else if (p->next_step == STEP_HOP) {
        follow(p);
    } else if (is_redirect(call->status) && !p->body) {
        request_end(p, UPSTREAM_FAILED, ERR_UPSTREAM,
                    "it sent a redirect, and this request does not follow redirects");
    } else {
        if (call->status < 500 && call->status != 429)
            judge(p, true, NULL);
        if (call->status == 401 || call->status == 403)
            signin_refused(p);
        if (is_damaged(p))
            request_end(p, UPSTREAM_FAILED, ERR_UPSTREAM,
                        "the compressed response is invalid, is truncated, or expands more than 100 times");
        else
            finish(p, false);
    }
}

void request_send(struct upstream_private *p, const char *method, const struct client_url *url,
                  const char *const *headers, const struct request_hooks *hooks)
{
    const struct upstream_request *r = p->request;
    struct why why = { "" };
    p->call = (struct client_request){
        .method = method,
        .url = url->text,
        .headers = headers,
        .guard = near_guard(p, url->origin),
        .connect_timeout_ms = p->limits.connect_ms,
        .stall_timeout_ms = p->limits.stall_ms,
        .head_timeout_ms = p->limits.head_ms,
        .on_head = hooks->on_head,
        .on_data = hooks->on_data,
        .on_done = hooks->on_done,
        .arg = p,
    };
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
        p->call.body = r->body;
        p->call.body_size = r->body_size;
    }
    buf_free(&p->answer);
    buf_init(&p->answer, TOKEN_TEXT_MOST);
    p->drained = 0;
    p->enough = false;
    p->call.err = client_submit(p->owner->client, &p->call, &why);
    if (p->call.err) {
        p->call.why = why;
        request_failed(p);
        return;
    }
    p->calling = p->asked = true;
    standing_sent(p->standing);
}

/* Ends the request if its owner refuses the next URL. */
static bool hop_refused(struct upstream_private *p)
{
    struct upstream_request *r = p->request;
    struct why why = { "" };
    enum err e = r->may_ask ? r->may_ask(r, p->url.text, &why) : OK;
    if (!e)
        return false;
    p->outcome = UPSTREAM_REFUSED;
    p->err = e;
    p->why = why;
    finish(p, false);
    return true;
}

void request_hop(struct upstream_private *p)
{
    if (hop_refused(p))
        return;
    const char **list = arena_alloc(&p->arena, (HEADERS_MOST + 3) * sizeof *list);
    unsigned n = 0;
    for (const char *const *h = p->headers; h && *h && n < HEADERS_MOST; h++)
        list[n++] = *h;
    list[n++] = "User-Agent: pantera/" PANTERA_VERSION;
    if (strcmp(p->url.origin, p->asked_origin) == 0) { /* no other server gets credentials */
        if (p->token && p->bare)
            list[n] = arena_printf(&p->arena, "Authorization: %s%s", p->token_prefix, p->token);
        else if (p->token || p->bearer)
            list[n] = arena_printf(&p->arena, "Authorization: Bearer %s", p->token ? p->token : p->bearer);
        else
            list[n] = p->basic;
    }
    p->for_token = false;
    request_send(p, p->method, &p->url, list, &(struct request_hooks){ on_head, on_data, on_hop_done });
}

/* --- the start --- */

static void go(struct upstream_private *p)
{
    p->started_us = clock_mono_us();
    p->limits = limits_now();
    if (signin_begin(p))
        request_hop(p);
}

static void queue_reject(struct upstream_private *p, enum place_answer answer)
{
    p->outcome = UPSTREAM_FAILED;
    if (answer == PLACE_OVER_SHARE)
        p->err = fail(&p->why, ERR_TOO_MANY,
                      "too many of your requests are waiting for upstream %s; send fewer at a time", p->host);
    else
        p->err = fail(&p->why, ERR_UNAVAILABLE, "too many requests are waiting for upstream %s", p->host);
    finish(p, true);
}

static void on_place(void *arg, enum place_answer answer)
{
    struct upstream_private *p = arg;
    p->waiting = false;
    if (p->posted) /* on_later ends it */
        return;
    if (answer == PLACE_NOW)
        go(p);
    else
        queue_reject(p, answer);
}

static void enter(struct upstream_private *p);

static void on_sweep(uv_timer_t *timer)
{
    struct upstream *u = timer->data;
    uint64_t now = clock_mono_ms(), most = limits_now().acquire_ms;
    bool any = false;
    for (struct upstream_private *p = u->all; p; p = p->next) {
        if (p->waits_for_probe && !p->posted) {
            p->in_submit = true; /* delays the end: this list must not change here */
            enter(p);
            p->in_submit = false;
        }
        if (p->waiting && !p->posted && now - p->waiting_since_ms >= most) {
            p->outcome = UPSTREAM_FAILED;
            p->err = fail(&p->why, ERR_UNAVAILABLE, "timed out waiting for a free connection to upstream %s",
                          p->host);
            finish(p, true);
        }
        any = any || p->waiting;
    }
    if (!any)
        uv_timer_stop(timer);
}

static void wait_for(struct upstream_private *p, bool probe)
{
    if (!p->waiting)
        p->waiting_since_ms = clock_mono_ms();
    p->waiting = true;
    p->waits_for_probe = probe;
    if (!uv_is_active((uv_handle_t *)&p->owner->sweep))
        uv_timer_start(&p->owner->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
}

/* Asks the breaker, then for a place. While another request probes the remote, this one waits, and
 * on_sweep calls enter again. */
static void enter(struct upstream_private *p)
{
    struct why why = { "" };
    p->passes_pause = p->request->is_download && standing_pauses_only_api(p->standing);
    bool told, may = p->passes_pause || standing_ask(p->standing, &p->probe, &p->retry_after_ms, &told, &why);
    if (!may && !p->retry_after_ms) {
        wait_for(p, true);
        return;
    }
    p->waiting = p->waits_for_probe = false;
    if (!may) {
        p->outcome = told ? UPSTREAM_TOO_MANY : UPSTREAM_FAILED;
        p->err = ERR_UNAVAILABLE;
        p->why = why;
        finish(p, true);
        return;
    }
    enum place_answer answer =
        place_take(p->url.origin, p->request->caller, p->owner->loop, on_place, p, &p->place);
    if (answer == PLACE_NOW)
        go(p);
    else if (answer == PLACE_LATER)
        wait_for(p, false);
    else
        queue_reject(p, answer);
}

/* People copy the URL that a repository publishes, which can name its first document: ".../v3/index.json". */
static bool names_document(struct arena *a, const char *remote_url, const char *path)
{
    return text_has_suffix(path, ".json") && text_has_suffix(remote_url, arena_printf(a, "/%s", path));
}

static enum err urls_read(struct upstream_private *p, struct why *why)
{
    const struct upstream_request *r = p->request;
    const char *path = r->path ? r->path : "";
    struct client_url remote;
    enum err e = client_url(&p->arena, NULL, r->remote->url, &remote, why);
    if (e)
        return e;
    p->origin = remote.origin;
    p->remote_host = remote.host;
    p->remote_url = remote.text;
    if (names_document(&p->arena, r->remote->url, path))
        path = r->remote->url;
    else if (!url_is_web(path))
        path = arena_printf(&p->arena, "%s%s%s", r->remote->url,
                            *path && *path != '/' && *path != '?' ? "/" : "", path);
    if ((e = client_url(&p->arena, NULL, path, &p->url, why)))
        return e;
    if (remote.secure && !p->url.secure)
        return fail(why, ERR_UPSTREAM,
                    "refusing to download from an http URL, because the remote uses https");
    p->host = p->url.host;
    p->asked_origin = p->url.origin;
    p->asked_url = p->url.text;
    return OK;
}

static void copy_inputs(struct upstream_private *p)
{
    const struct upstream_request *r = p->request;
    const char **headers = arena_alloc(&p->arena, (HEADERS_MOST + 1) * sizeof *headers);
    for (unsigned n = 0; r->headers && r->headers[n] && n < HEADERS_MOST; n++)
        headers[n] = arena_strdup(&p->arena, r->headers[n]);
    p->headers = headers;
    p->method = arena_strdup(&p->arena, r->method ? r->method : "GET");
    signin_prepare(p);
}

enum err upstream_submit(struct upstream *u, struct upstream_request *r, struct why *why)
{
    if (u->closed)
        return fail(why, ERR_CANCELED, "the server is shutting down");
    if (r->remote->is_offline)
        return fail(why, ERR_UNAVAILABLE, "the proxy is offline and serves only cached content");
    struct upstream_private *p = calloc(1, sizeof *p);
    if (!p)
        return fail(why, ERR_UNAVAILABLE, "out of memory while creating an upstream request");
    arena_init(&p->arena);
    buf_init(&p->answer, TOKEN_TEXT_MOST);
    p->request = r;
    p->owner = u;
    enum err e = urls_read(p, why);
    if (e) {
        request_free(p);
        return e;
    }
    copy_inputs(p);
    r->priv = p;
    r->lifetime_ms = LIFETIME_UNKNOWN;
    r->may_move = r->is_exposed = r->varies_by_accept = false;
    r->status = 0;
    r->length = -1;
    r->url = p->url.text;
    r->retry_after_ms = 0;
    r->why.text[0] = 0;
    p->standing = standing_get(strcmp(p->url.origin, p->origin) == 0 ? r->remote->url : p->url.origin);
    p->next = u->all;
    p->prev = &u->all;
    if (u->all)
        u->all->prev = &p->next;
    u->all = p;
    p->in_submit = true;
    enter(p);
    p->in_submit = false;
    return OK;
}

void upstream_resume(struct upstream_request *r)
{
    if (r->priv->calling)
        client_resume(&r->priv->call);
}

void upstream_share(struct upstream_request *r, uint64_t caller)
{
    if (r->priv->place)
        place_share(r->priv->place, caller);
}

void upstream_cancel(struct upstream_request *r)
{
    struct upstream_private *p = r->priv;
    p->canceled = true;
    if (p->calling)
        client_cancel(&p->call);
    else
        finish(p, true);
}

const char *upstream_header(const struct upstream_request *r, const char *name)
{
    return r->priv->asked ? client_header(&r->priv->call, name) : NULL;
}

const char *upstream_header_list(const struct upstream_request *r, const char *name)
{
    return r->priv->asked ? header_list(r->priv, name) : NULL;
}

/* --- one for each worker --- */

struct upstream *upstream_new(struct loop *loop, struct client *client)
{
    struct upstream *u = calloc(1, sizeof *u);
    if (!u || uv_timer_init(&loop->uv, &u->sweep))
        log_fatal("upstream", "out of memory");
    u->loop = loop;
    u->client = client;
    u->sweep.data = u;
    return u;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void upstream_free(struct upstream *u)
{
    if (!u)
        return;
    u->closed = true;
    while (u->all) {
        struct upstream_private *p = u->all;
        p->canceled = true;
        settle(p);
        p->owner = NULL;
        if (!p->posted)
            request_free(p);
    }
    aws_logins_free(u);
    uv_close((uv_handle_t *)&u->sweep, on_closed);
}
