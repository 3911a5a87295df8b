/* SPDX-License-Identifier: Apache-2.0 */
/* One request: its curl easy handle, the callbacks of curl, and the conversion of curl's result.
 * client.c has the multi handle and the sockets. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "private.h"

/* --- response head --- */

static void head_reset(struct client_private *p)
{
    buf_clear(&p->head);
    p->request->status = 0;
    p->request->length = -1;
}

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c + 32) : c;
}

void request_header_add(struct client_private *p, const char *name, size_t name_size, const char *value,
                        size_t value_size)
{
    for (size_t i = 0; i < name_size; i++) {
        char l = lower(name[i]);
        buf_add(&p->head, &l, 1);
    }
    buf_add(&p->head, "", 1);
    buf_add(&p->head, value, value_size);
    buf_add(&p->head, "", 1);
}

static bool head_add(struct client_private *p, const char *line, size_t size)
{
    const char *colon = memchr(line, ':', size);
    if (!colon)
        return true; /* ignore lines that are not headers, like obsolete folding */
    const char *value = colon + 1, *end = line + size;
    while (value < end && (*value == ' ' || *value == '\t'))
        value++;
    while (end > value && (end[-1] == '\r' || end[-1] == '\n' || end[-1] == ' ' || end[-1] == '\t'))
        end--;
    request_header_add(p, line, (size_t)(colon - line), value, (size_t)(end - value));
    return buf_err(&p->head) == OK;
}

/* Called at the empty line after the headers. Ignores the headers of 1xx responses and followed
 * redirects. */
static bool head_end(struct client_private *p)
{
    struct client_request *r = p->request;
    long status = 0;
    curl_easy_getinfo(p->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status < 200)
        return true;
    r->status = (int)status;
    if (r->follow_redirects && status / 100 == 3 && client_header(r, "location"))
        return true;
    const char *length = client_header(r, "content-length");
    if (length && !client_header(r, "transfer-encoding")) {
        char *end;
        long long value = strtoll(length, &end, 10);
        r->length = *length && !*end && value >= 0 ? value : -1;
    }
    p->head_done = true;
    if (r->on_head)
        r->on_head(r);
    return !p->canceled;
}

static size_t on_header(char *data, size_t one, size_t size, void *arg)
{
    struct client_private *p = arg;
    bool good;
    if (p->canceled)
        return 0;
    if (p->head_done)
        return size; /* trailers */
    if (size >= 5 && memcmp(data, "HTTP/", 5) == 0) {
        head_reset(p);
        return size;
    }
    good = size <= 2 && (data[0] == '\r' || data[0] == '\n') ? head_end(p) : head_add(p, data, size);
    if (!good && buf_err(&p->head) != OK)
        p->head_too_big = true;
    return good ? size : 0;
}

const char *client_header_next(const struct client_request *r, const char *name, size_t *at)
{
    if (!r->priv || !r->priv->head.data)
        return NULL;
    const char *head = r->priv->head.data;
    while (*at < r->priv->head.length) {
        const char *key = head + *at, *value = key + strlen(key) + 1;
        *at = (size_t)(value + strlen(value) + 1 - head);
        if (strcmp(key, name) == 0)
            return value;
    }
    return NULL;
}

const char *client_header(const struct client_request *r, const char *name)
{
    size_t at = 0;
    return client_header_next(r, name, &at);
}

int64_t client_pause_parse(const char *value, int64_t wall_ms, int64_t most_ms)
{
    int64_t at, ms;
    if (!value || !*value)
        return 0;
    if (value[strspn(value, "0123456789")] == 0)
        ms = strlen(value) > 9 ? most_ms : (int64_t)strtoll(value, NULL, 10) * 1000;
    else if (clock_parse_http_date(value, &at))
        ms = at - wall_ms;
    else
        return 0;
    if (ms < 1000)
        return 1000;
    return ms > most_ms ? most_ms : ms;
}

int64_t client_pause_ms(const struct client_request *r, int64_t most_ms)
{
    return client_pause_parse(client_header(r, "retry-after"), clock_wall_ms(), most_ms);
}

/* --- bodies --- */

static size_t on_write(char *data, size_t one, size_t size, void *arg)
{
    struct client_private *p = arg;
    struct client_request *r = p->request;
    if (p->canceled)
        return 0;
    if (!p->head_done || !r->on_data)
        return size; /* ignore the body of a followed redirect */
    bool taken = r->on_data(r, data, size);
    if (p->canceled)
        return 0;
    if (taken)
        return size;
    p->paused_write = true;
    return CURL_WRITEFUNC_PAUSE;
}

static size_t on_read(char *ret, size_t one, size_t size, void *arg)
{
    struct client_private *p = arg;
    bool later = false;
    if (p->canceled)
        return CURL_READFUNC_ABORT;
    p->body_begun = true;
    size_t n = p->request->read_body(p->request, ret, size, &later);
    if (p->canceled)
        return CURL_READFUNC_ABORT;
    if (n == 0 && later) {
        p->paused_read = true;
        return CURL_READFUNC_PAUSE;
    }
    return n;
}

/* curl calls this whenever bytes have moved. We measure stalls ourselves, because curl's
 * low-speed check counts whole seconds, and also counts the time in which we pause an upload. */
static int on_progress(void *arg, curl_off_t dltotal, curl_off_t dlnow, curl_off_t ultotal, curl_off_t ulnow)
{
    struct client_private *p = arg;
    if (dlnow + ulnow != p->moved_bytes) {
        p->moved_bytes = dlnow + ulnow;
        p->moved_ms = clock_mono_ms();
    }
    return p->canceled ? 1 : 0;
}

/* --- setting up --- */

static bool add_header(struct client_private *p, const char *line)
{
    struct curl_slist *more = curl_slist_append(p->headers, line);
    if (more)
        p->headers = more;
    return more != NULL;
}

/* A line "Name:" without a value removes a header that curl would add. */
static bool set_headers(struct client_private *p)
{
    const struct client_request *r = p->request;
    bool good = true, has_type = false, has_expect = false;
    for (const char *const *h = r->headers; good && h && *h; h++) {
        has_type = has_type || strncasecmp(*h, "content-type:", 13) == 0;
        has_expect = has_expect || strncasecmp(*h, "expect:", 7) == 0;
        good = add_header(p, *h);
    }
    if (!has_type)
        good = good && add_header(p, "Content-Type:");
    if (!has_expect)
        good = good && add_header(p, "Expect:");
    curl_easy_setopt(p->easy, CURLOPT_HTTPHEADER, p->headers);
    return good;
}

static void set_body(struct client_private *p)
{
    const struct client_request *r = p->request;
    CURL *e = p->easy;
    if (r->read_body) {
        curl_easy_setopt(e, CURLOPT_UPLOAD, 1L);
        curl_easy_setopt(e, CURLOPT_READFUNCTION, on_read);
        curl_easy_setopt(e, CURLOPT_READDATA, p);
        curl_easy_setopt(e, CURLOPT_INFILESIZE_LARGE,
                         (curl_off_t)(r->body_length >= 0 ? r->body_length : -1));
    } else if (r->body || strcmp(r->method, "POST") == 0 || strcmp(r->method, "PUT") == 0 ||
               strcmp(r->method, "PATCH") == 0) {
        curl_easy_setopt(e, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)(r->body ? r->body_size : 0));
        curl_easy_setopt(e, CURLOPT_POSTFIELDS, r->body ? r->body : "");
    }
    if (strcmp(r->method, "HEAD") == 0)
        curl_easy_setopt(e, CURLOPT_NOBODY, 1L);
    else
        curl_easy_setopt(e, CURLOPT_CUSTOMREQUEST, r->method);
}

bool request_set_timeouts(struct client_private *p, uint64_t spent_ms)
{
    const struct client_request *r = p->request;
    uint64_t connect_ms = r->connect_timeout_ms ? r->connect_timeout_ms : CLIENT_CONNECT_MS;
    if (spent_ms >= connect_ms || (r->total_timeout_ms && spent_ms >= r->total_timeout_ms))
        return false;
    curl_easy_setopt(p->easy, CURLOPT_CONNECTTIMEOUT_MS, (long)(connect_ms - spent_ms));
    if (r->total_timeout_ms)
        curl_easy_setopt(p->easy, CURLOPT_TIMEOUT_MS, (long)(r->total_timeout_ms - spent_ms));
    return true;
}

static void set_transport(struct client_private *p)
{
    const struct client_request *r = p->request;
    CURL *e = p->easy;
    curl_easy_setopt(e, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(e, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(e, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(e, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(e, CURLOPT_PATH_AS_IS, 1L); /* S3 signatures need the unchanged path */
    curl_easy_setopt(e, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(e, CURLOPT_BUFFERSIZE, (long)CLIENT_BUFFER_BYTES);
    curl_easy_setopt(e, CURLOPT_UPLOAD_BUFFERSIZE, (long)CLIENT_BUFFER_BYTES);
    curl_easy_setopt(e, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L); /* they are the proxy's, not the server's */
    if (r->direct)
        curl_easy_setopt(e, CURLOPT_PROXY, "");
    request_set_timeouts(p, 0);
    resolve_prepare(p);
    if (r->follow_redirects) {
        curl_easy_setopt(e, CURLOPT_FOLLOWLOCATION, 1L);
        curl_easy_setopt(e, CURLOPT_MAXREDIRS, 5L);
    }
    curl_easy_setopt(e, CURLOPT_CONNECT_ONLY, r->connect_only ? 1L : 0L);
    if (r->unix_socket)
        curl_easy_setopt(e, CURLOPT_UNIX_SOCKET_PATH, r->unix_socket);
}

enum err request_prepare(struct client_private *p, struct why *why)
{
    struct client_request *r = p->request;
    buf_init(&p->head, CLIENT_HEADER_BYTES);
    p->easy = curl_easy_init();
    if (!p->easy)
        return fail(why, ERR_UNAVAILABLE, "not enough memory to send the request");
    head_reset(p);
    r->err = OK;
    r->near = NEAR_NONE;
    r->refused[0] = 0;
    r->untrusted = false;
    r->why.text[0] = 0;
    p->started_ms = p->moved_ms = clock_mono_ms();
    set_transport(p);
    authorities_set(p->easy, r->ca_file);
    curl_easy_setopt(p->easy, CURLOPT_SSL_VERIFYPEER, r->skips_verification ? 0L : 1L);
    curl_easy_setopt(p->easy, CURLOPT_SSL_VERIFYHOST, r->skips_verification ? 0L : 2L);
    set_body(p);
    curl_easy_setopt(p->easy, CURLOPT_PRIVATE, p);
    curl_easy_setopt(p->easy, CURLOPT_ERRORBUFFER, p->error_text);
    curl_easy_setopt(p->easy, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(p->easy, CURLOPT_HEADERDATA, p);
    curl_easy_setopt(p->easy, CURLOPT_WRITEFUNCTION, on_write);
    curl_easy_setopt(p->easy, CURLOPT_WRITEDATA, p);
    curl_easy_setopt(p->easy, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(p->easy, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(p->easy, CURLOPT_XFERINFODATA, p);
    if (!set_headers(p) || curl_easy_setopt(p->easy, CURLOPT_URL, r->url) != CURLE_OK)
        return fail(why, ERR_UNAVAILABLE, "not enough memory to send the request");
    return r->guard ? guard_prepare(p, why) : OK;
}

void request_free(struct client_private *p)
{
    if (!p)
        return;
    if (p->easy)
        curl_easy_cleanup(p->easy);
    curl_slist_free_all(p->headers);
    curl_slist_free_all(p->name.addresses);
    buf_free(&p->head);
    free(p);
}

/* Only this function converts curl's codes. */
static enum err err_from_curl(CURLcode code)
{
    switch (code) {
    case CURLE_OK: return OK;
    case CURLE_OPERATION_TIMEDOUT: return ERR_UPSTREAM_TIMEOUT;
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_URL_MALFORMAT: return ERR_BAD_REQUEST;
    default: return ERR_UPSTREAM;
    }
}

enum err request_result(struct client_private *p, CURLcode code)
{
    struct why *why = &p->request->why;
    if (p->canceled)
        return fail(why, ERR_CANCELED, "the request was canceled");
    if (p->head_late)
        return fail(why, ERR_UPSTREAM_TIMEOUT, "timed out waiting for a response");
    if (p->stalled)
        return fail(why, ERR_UPSTREAM_TIMEOUT, "the transfer stalled and timed out");
    if (p->head_too_big)
        return fail(why, ERR_UPSTREAM, "the response headers are too large");
    if (code == CURLE_OK)
        return OK;
    p->request->untrusted = code == CURLE_PEER_FAILED_VERIFICATION;
    if (p->refused && !p->reached)
        return fail(why, ERR_FORBIDDEN, "the server's address is in a network that is not allowed");
    return fail(why, err_from_curl(code), "%.200s",
                p->error_text[0] ? p->error_text : curl_easy_strerror(code));
}
