/* SPDX-License-Identifier: Apache-2.0 */
/* Fills in a request's record, from which the access log shows why the request ended and where it waited.
 * Removes secrets from the texts, because messages can quote URLs and credentials. */
#include "pantera/http/record.h"

#include <jansson.h>
#include <string.h>

#include "conn.h"
#include "pantera/base/clock.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"

enum { SECRET_MIN = 16, ERROR_BODY_MAX = 8192 };

void record_wait(const struct http_request *req, enum wait_place place)
{
    struct http_waits *waits = req ? req->record.waits : NULL;

    if (!waits || waits->place == place)
        return;
    uint64_t now = clock_mono_us();
    if (waits->place != WAIT_NONE)
        waits->us[waits->place] += now - waits->since_us;
    waits->place = place;
    waits->since_us = now;
}

static void text_remove(char *from, const char *to)
{
    memmove(from, to, strlen(to) + 1);
}

/* Masks the credentials and removes the query of each URL in `text`. */
static char *urls_strip(char *text)
{
    url_credentials_mask(text);
    for (char *at = text; (at = strchr(at, '?')); at++)
        text_remove(at + 1, at + strcspn(at, " "));
    return text;
}

/* Looks only for the beginning of `secret`, because messages shorten what they quote. */
static void secret_mask(char *text, const char *secret, size_t length)
{
    if (length < SECRET_MIN)
        return;
    for (char *at = text; (at = memmem(at, strlen(at), secret, SECRET_MIN));)
        for (size_t i = 0; i < length && *at == secret[i]; i++)
            *at++ = '*';
}

void record_failure(struct http_request *req, enum err e, const char *reason)
{
    if (req->record.reason)
        return;
    char *text = urls_strip(arena_strdup(&req->arena, reason));
    if (req->path_key)
        secret_mask(text, req->path_key, strlen(req->path_key));
    for (const char *at = req->query; at && *at; at += strspn(at, "&=")) {
        size_t length = strcspn(at, "&=");
        secret_mask(text, at, length);
        at += length;
    }
    req->record.error = e;
    req->record.reason = text;
}

void record_member(struct http_request *req, const char *member, const char *cache)
{
    req->record.member = member ? arena_strdup(&req->arena, member) : NULL;
    req->record.cache = cache;
}

/* Keeps only the origin, because some registries have a token in their path. */
void record_upstream(struct http_request *req, const char *url)
{
    struct arena scratch; /* a slow download reports its upstream many times */

    arena_init(&scratch);
    struct url_parts parts = url_parts(&scratch, url);
    const char *origin = arena_printf(&scratch, "%s://%s", parts.scheme, parts.authority);
    if (parts.is_valid && (!req->record.upstream || strcmp(req->record.upstream, origin) != 0))
        req->record.upstream = arena_strdup(&req->arena, origin);
    arena_release(&scratch);
}

/* W3C Trace Context: version, trace id, parent id and flags, in hexadecimal digits. */
const char *record_trace_id(const struct http_request *req)
{
    static const char hex[] = "0123456789abcdef";
    static const size_t lengths[] = { 2, 32, 16 };
    const char *header = http_header(req, "traceparent"), *at = header;

    if (!header || strncmp(header, "ff", 2) == 0)
        return NULL;
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        if (strspn(at, hex) != lengths[i] || at[lengths[i]] != '-')
            return NULL;
        at += lengths[i] + 1;
    }
    const char *id = header + lengths[0] + 1;
    const char *parent = id + lengths[1] + 1;
    if (strspn(at, hex) != 2 || strspn(id, "0") == lengths[1] || strspn(parent, "0") == lengths[2])
        return NULL;
    bool is_later_version = strncmp(header, "00", 2) != 0; /* which may have more fields */
    return at[2] == 0 || (is_later_version && at[2] == '-') ? id : NULL;
}

/* Takes only the message, because the rest of a body may hold a secret. */
void record_error_reply(struct http_request *req, const void *body, int64_t size)
{
    static const char *const keys[] = { "message", "error_description", "detail", "error", "reason" };
    const char *message = NULL;

    if (req->record.reason)
        return;
    json_t *answer = body && size <= ERROR_BODY_MAX ? json_loadb(body, (size_t)size, 0, NULL) : NULL;
    const json_t *first = json_array_get(json_object_get(answer, "errors"), 0);
    for (size_t i = 0; !message && i < sizeof keys / sizeof *keys; i++)
        message = json_string_value(json_object_get(first ? first : answer, keys[i]));
    record_failure(req, OK, message ? message : status_reason(req->status));
    json_decref(answer);
}

/* A client may close once it has the last byte, before the handler has ended the reply. */
static bool reply_is_complete(struct exchange *ex)
{
    if (ex->replied)
        return true;
    return ex->begun && !ex->gave_up && ex->framing == FRAMING_LENGTH && ex->given == ex->length &&
           !output_pending(ex);
}

void record_finish(struct exchange *ex)
{
    struct http_request *req = &ex->req;

    record_wait(req, WAIT_NONE);
    req->record.is_cut_short = !reply_is_complete(ex);
    if (ex->gave_up)
        record_failure(req, OK, "the server aborted the response");
    else if (req->record.is_cut_short && req->server->draining)
        record_failure(req, OK, "the node is stopping");
    else if (req->record.is_cut_short)
        req->record.client_gave_up = true;
    if (req->record.client_gave_up)
        record_failure(req, OK, "the client disconnected or stalled before the response was complete");
}
