/* SPDX-License-Identifier: Apache-2.0 */
/* Sends errors in the form that the client understands, and JSON after a lease check. */
#include "pantera/reply.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/http/record.h"
#include "pantera/http/restart.h"
#include "pantera/reply/explain.h"
#include "pantera/reply/warnings.h"
#include "pantera/worker.h"

enum { WARNINGS_MOST = 50 };

/* RFC 9112 §4: a reason phrase is one line. All bytes except printable ASCII become '?'. */
static const char *reason_phrase(struct arena *a, const char *text)
{
    char *reason = arena_strdup(a, text);
    for (char *c = reason; *c; c++)
        if (*c < 0x20 || *c > 0x7e)
            *c = '?';
    return reason;
}

static void send_error(struct http_request *req, const struct reply_error *r)
{
    const char *body = r->type ? r->body : "";
    size_t size = r->size ? r->size : strlen(body);
    if (!r->reason) {
        http_reply(req, r->status, r->type, body, size);
        return;
    }
    const char *head = arena_printf(&req->arena, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n", r->status,
                                    reason_phrase(&req->arena, r->text), r->type);
    http_reply_prepared_bytes(req, r->status, head, strlen(head), body, size);
}

/* The reader of a body gets only an error code, so the reason is added here. */
static const char *error_text(struct http_request *req, enum err e, const struct why *why)
{
    const char *text = why_text(why, e);

    if (e == ERR_UNAVAILABLE && req->body_refusal)
        return req->body_refusal;
    if (e != ERR_TOO_BIG || strcmp(text, err_text(e)) != 0)
        return text;
    int64_t limit = http_body_limit_exceeded(req);
    if (limit < 0)
        return text;
    return arena_printf(&req->arena, "%s: the limit is %lld bytes", text, (long long)limit);
}

/* A storage provider's explanation can name the operator's account, roles and keys. */
static bool quotes_the_provider(const struct reply_error *r)
{
    return r->cause == CAUSE_NONE && (r->err == ERR_STORE_DOWN || r->err == ERR_NO_SPACE || r->err == ERR_IO);
}

/* Such a request goes back to api/gate.c. Until its caller is known, a request has changed nothing. */
static bool may_wait_for_lease(const struct http_request *req)
{
    bool only_reads = req->method & (HTTP_M_GET | HTTP_M_HEAD);
    return req->gate_pass && req->gate_pass->wait_left_ms > 0 && (only_reads || !req->principal);
}

static void failure_send(struct http_request *req, struct reply_error r)
{
    enum err e = r.err;
    check(e != OK);
    if (e == ERR_NOT_CURRENT && may_wait_for_lease(req) && http_restart(req))
        return;
    if (e == ERR_UNAUTHORIZED && req->record.token_problem)
        r.text = req->record.token_problem;
    record_failure(req, e, r.text);
    /* src/upstream logs failures of other registries (502); a 503 ends by itself. */
    if (r.status >= 500 && r.status != 502 && r.status != 503)
        log_error("reply", "request %s: %s: %s", req->id, err_name(e), req->record.reason);
    if (http_reply_started(req)) {
        http_reply_abort(req);
        return;
    }
    if (req->explanation)
        req->explanation->error = arena_strdup(&req->arena, r.text);
    if (req->is_public && quotes_the_provider(&r))
        r.text = err_text(e);
    (req->error_form ? req->error_form : req->listener->error_form)(req, &r);
    /* Each challenge has its own header field: RFC 9110 §11.6.1. */
    if (r.status == 401 && !r.challenged) {
        http_set_header(req, "WWW-Authenticate", "Basic realm=\"pantera\"");
        http_set_header(req, "WWW-Authenticate", "Bearer realm=\"pantera\"");
    }
    if (!req->has_retry_after && req->upstream_pause_s)
        http_set_header(req, "Retry-After", arena_printf(&req->arena, "%u", req->upstream_pause_s));
    else if (!req->has_retry_after && r.status == 503)
        http_set_header(req, "Retry-After", "1");
    send_error(req, &r);
}

void reply_fail(struct http_request *req, enum err e, const struct why *why)
{
    struct reply_error r = { .err = e,
                             .status = err_status(e),
                             .text = error_text(req, e, why),
                             .cause = why_cause(why),
                             .culprit = why && *why->text ? why->culprit : NULL };
    failure_send(req, r);
}

void reply_fail_at_length(struct http_request *req, enum err e, enum cause cause, const char *text)
{
    failure_send(req,
                 (struct reply_error){ .err = e, .status = err_status(e), .text = text, .cause = cause });
}

void reply_fail_text(struct http_request *req, enum err e, const char *fmt, ...)
{
    struct why why = { "" };
    va_list args;
    va_start(args, fmt);
    vsnprintf(why.text, sizeof why.text, fmt, args);
    va_end(args);
    reply_fail(req, e, &why);
}

void reply_fail_input(struct http_request *req, const char *culprit, const char *fmt, ...)
{
    struct why why;
    va_list args;
    va_start(args, fmt);
    why_fill(&why, CAUSE_NONE, culprit, fmt, args);
    va_end(args);
    reply_fail(req, ERR_BAD_REQUEST, &why);
}

void reply_fail_missing(struct http_request *req, const char *key, const char *fmt, ...)
{
    struct why why;
    va_list args;
    va_start(args, fmt);
    why_fill(&why, CAUSE_KEY_MISSING, key, fmt, args);
    va_end(args);
    reply_fail(req, ERR_BAD_REQUEST, &why);
}

void reply_refuse(struct http_request *req, enum err e, const struct why *why)
{
    if (request_current(req))
        reply_fail(req, e, why);
    else
        reply_fail(req, ERR_NOT_CURRENT, NULL);
}

void reply_warn(struct http_request *req, const char *fmt, ...)
{
    char text[1024];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    if (!req->warnings)
        req->warnings = json_in(&req->arena, json_array());
    if (json_array_size(req->warnings) < WARNINGS_MOST)
        json_array_append_new(req->warnings, json_text_foreign(text, strlen(text)));
    else if (json_array_size(req->warnings) == WARNINGS_MOST)
        json_array_append_new(req->warnings, json_string("further warnings were omitted"));
}

void reply_warn_each(struct http_request *req, const json_t *texts)
{
    for (size_t i = 0; i < json_array_size(texts); i++)
        reply_warn(req, "%s", json_string_value(json_array_get(texts, i)));
}

/* Returns the body to send. The answer to a GET stays as it is, because clients send it back with PUT. */
static json_t *warnings_attach(struct http_request *req, int status, json_t *body)
{
    if (status == 204 || req->method == HTTP_M_GET || (body && !json_is_object(body))) {
        reply_set_warnings(req);
        return body;
    }
    json_t *answer = body ? json_copy(json_in(&req->arena, body)) : json_object();
    json_array_extend(req->warnings, json_object_get(answer, "warnings"));
    json_object_set(answer, "warnings", req->warnings);
    return answer;
}

void reply_done(struct http_request *req, int status, json_t *body)
{
    if (req->warnings && status < 300)
        body = warnings_attach(req, status, body);
    if (!body) {
        http_reply(req, status, NULL, "", 0);
        return;
    }
    char *text = json_dumps(body, JSON_COMPACT | JSON_ENCODE_ANY);
    json_decref(body);
    if (!text) {
        reply_fail_text(req, ERR_INTERNAL, "cannot write the response");
        return;
    }
    http_reply(req, status, "application/json", text, strlen(text));
    free(text);
}

void reply_json(struct http_request *req, int status, json_t *body)
{
    check(body != NULL);
    if (request_current(req)) {
        reply_done(req, status, body);
        return;
    }
    json_decref(body);
    reply_fail(req, ERR_NOT_CURRENT, NULL);
}

void reply_changed(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 204, NULL);
}

void reply_empty(struct http_request *req, int status)
{
    if (request_current(req))
        reply_done(req, status, NULL);
    else
        reply_fail(req, ERR_NOT_CURRENT, NULL);
}
