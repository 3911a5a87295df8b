/* SPDX-License-Identifier: Apache-2.0 */
/* Parses requests one event at a time, by llhttp in strict mode. llhttp pauses at every event, so
 * that handlers never run inside it. It accepts some illegal heads, which head.c refuses.
 * chunked.c reads chunked bodies. */
#include <string.h>

#include "conn.h"

static struct parser *parser_of(llhttp_t *http)
{
    return container_of(http, struct parser, http);
}

/* The text never overflows: parser_feed gives llhttp no more than LIMIT_HEADERS bytes of a head, and
 * each of them becomes at most one byte of text. */
static void add_text(struct exchange *ex, const char *at, size_t size)
{
    memcpy(ex->text + ex->text_size, at, size);
    ex->text_size += size;
}

static int on_url(llhttp_t *http, const char *at, size_t size)
{
    struct exchange *ex = http->data;
    if (ex->text_size + size > LIMIT_TARGET)
        return HPE_CB_URL_COMPLETE;
    add_text(ex, at, size);
    ex->target_size = ex->text_size;
    return 0;
}

static void end_value(struct exchange *ex)
{
    struct http_header *header = &ex->headers[ex->field_count - 1];
    size_t start = (size_t)(header->value - ex->text);
    while (ex->text_size > start &&
           (ex->text[ex->text_size - 1] == ' ' || ex->text[ex->text_size - 1] == '\t'))
        ex->text_size--;
    ex->text[ex->text_size++] = '\0';
    ex->in_value = false;
}

static int on_field(llhttp_t *http, const char *at, size_t size)
{
    struct exchange *ex = http->data;
    if (ex->in_value)
        end_value(ex);
    if (ex->field_count == 0 || ex->headers[ex->field_count - 1].value) {
        if (ex->field_count == LIMIT_HEADER_COUNT)
            return HPE_CB_HEADER_FIELD_COMPLETE;
        if (ex->field_count == 0)
            ex->text[ex->text_size++] = '\0'; /* ends the target */
        ex->headers[ex->field_count++] = (struct http_header){ ex->text + ex->text_size, NULL };
    }
    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)at[i];
        if (!is_token_char(c))
            return HPE_INVALID_HEADER_TOKEN;
        ex->text[ex->text_size++] = (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    return 0;
}

static int on_value(llhttp_t *http, const char *at, size_t size)
{
    struct exchange *ex = http->data;
    struct http_header *header = &ex->headers[ex->field_count - 1];
    if (!ex->in_value) {
        if (ex->text + ex->text_size == header->name)
            return HPE_INVALID_HEADER_TOKEN; /* a nameless header */
        ex->text[ex->text_size++] = '\0';
        header->value = ex->text + ex->text_size;
        ex->in_value = true;
    }
    add_text(ex, at, size);
    return 0;
}

static int on_headers_complete(llhttp_t *http)
{
    struct parser *p = parser_of(http);
    struct exchange *ex = http->data;
    if (ex->in_value)
        end_value(ex);
    else if (ex->field_count == 0)
        ex->text[ex->text_size++] = '\0';
    if (ex->field_count && !ex->headers[ex->field_count - 1].value)
        return HPE_INVALID_HEADER_TOKEN;
    http->upgrade = 0; /* HTTP/1.1 goes on (RFC 9110 §7.8), unless the handler calls http_upgrade */
    p->in_body = true;
    p->event = PARSE_HEAD;
    return HPE_PAUSED;
}

static int on_body(llhttp_t *http, const char *at, size_t size)
{
    if (size == 0)
        return 0;
    struct parser *p = parser_of(http);
    p->body = at;
    p->body_size = size;
    p->event = PARSE_BODY;
    return HPE_PAUSED;
}

static int on_message_complete(llhttp_t *http)
{
    parser_of(http)->event = PARSE_END;
    return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
    .on_url = on_url,
    .on_header_field = on_field,
    .on_header_value = on_value,
    .on_headers_complete = on_headers_complete,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

void parser_start(struct parser *p)
{
    *p = (struct parser){ .event = PARSE_MORE };
    llhttp_init(&p->http, HTTP_REQUEST, &settings);
}

/* Translates llhttp's codes (err.h: one border function per library). */
static enum err judge(const struct parser *p, const char *at, const char *end, const char **ret_text)
{
    const char *where = llhttp_get_error_pos(&p->http);
    switch (llhttp_get_errno(&p->http)) {
    case HPE_CB_URL_COMPLETE: *ret_text = "request target is too long"; return ERR_URI_TOO_LONG;
    case HPE_CB_HEADER_FIELD_COMPLETE: *ret_text = "too many header fields"; return ERR_HEADERS_TOO_BIG;
    case HPE_INVALID_METHOD:
        /* An unknown token is an unknown method (501); anything else is not HTTP (400). */
        if (where >= at && where < end && is_token_char((unsigned char)*where)) {
            *ret_text = "unknown method";
            return ERR_NOT_IMPLEMENTED;
        }
        *ret_text = "malformed request line";
        return ERR_BAD_REQUEST;
    case HPE_INVALID_VERSION:
    case HPE_PAUSED_H2_UPGRADE: *ret_text = "only HTTP/1.0 and HTTP/1.1 are supported"; return ERR_VERSION;
    case HPE_INVALID_URL: *ret_text = "malformed request target"; return ERR_BAD_REQUEST;
    case HPE_UNEXPECTED_CONTENT_LENGTH:
    case HPE_INVALID_CONTENT_LENGTH:
        *ret_text = "malformed or conflicting Content-Length";
        return ERR_BAD_REQUEST;
    case HPE_INVALID_TRANSFER_ENCODING: *ret_text = "malformed Transfer-Encoding"; return ERR_BAD_REQUEST;
    default: *ret_text = "malformed request"; return ERR_BAD_REQUEST;
    }
}

/* Checks the line ends in the next piece of a head: CRLF only (RFC 9112 §2.2), and no line that continues
 * the one before (obs-fold, §5.2). llhttp 8.1 accepts both in some places, without telling its callbacks. */
static bool lines_legal(struct parser *p, const char *from, const char *end)
{
    if (from == end)
        return true;
    if (p->head_last == '\n' && (*from == ' ' || *from == '\t'))
        return false;
    for (const char *lf = from; (lf = memchr(lf, '\n', (size_t)(end - lf))); lf++) {
        if ((lf == from ? p->head_last : lf[-1]) != '\r')
            return false;
        if (lf + 1 < end && (lf[1] == ' ' || lf[1] == '\t'))
            return false;
    }
    p->head_last = end[-1];
    return true;
}

enum parse_event parser_feed(struct parser *p, struct exchange *ex, const char **at, const char *end,
                             enum err *ret_err, const char **ret_text)
{
    if (p->in_body && (p->http.flags & F_CHUNKED))
        return p->event = chunked_feed(p, at, end, ret_err, ret_text);
    const char *from = *at, *stop = end;
    bool head = !p->in_body;
    if (head && (size_t)(end - from) > LIMIT_HEADERS - p->head_bytes)
        stop = from + (LIMIT_HEADERS - p->head_bytes);
    p->http.data = ex;
    p->event = PARSE_MORE;
    llhttp_errno_t result = llhttp_execute(&p->http, from, (size_t)(stop - from));
    if (result == HPE_PAUSED) {
        stop = llhttp_get_error_pos(&p->http);
        llhttp_resume(&p->http);
    } else if (result != HPE_OK) {
        *ret_err = judge(p, from, stop, ret_text);
        return PARSE_BAD;
    }
    *at = stop;
    if (!head)
        return p->event;
    if (!lines_legal(p, from, stop)) {
        *ret_err = ERR_BAD_REQUEST;
        *ret_text = "each header must be on one line that ends with CRLF";
        return PARSE_BAD;
    }
    p->head_bytes += (uint32_t)(stop - from);
    if (result == HPE_PAUSED || p->head_bytes < LIMIT_HEADERS)
        return p->event;
    *ret_err = ERR_HEADERS_TOO_BIG;
    *ret_text = "request header is too large";
    return PARSE_BAD;
}
