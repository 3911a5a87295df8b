/* SPDX-License-Identifier: Apache-2.0 */
/* Puts a request's warnings into headers and plain text. reply.c collects them, and adds them to JSON. */
#include "pantera/reply/warnings.h"

#include <jansson.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"

/* Proxies in front of a node allow only 4 KiB of headers by default. */
enum { WARNING_HEADERS_ROOM = 2048 };

static const char *warning_at(const struct http_request *req, size_t index)
{
    return json_string_value(json_array_get(req->warnings, index));
}

static void headers_set(struct http_request *req, const char *header, bool is_encoded)
{
    for (size_t i = 0, used = 0; i < json_array_size(req->warnings) && used < WARNING_HEADERS_ROOM; i++) {
        const char *text = warning_at(req, i);
        const char *value = is_encoded ? percent_encode(&req->arena, text, true) : text;
        http_set_header(req, header, value);
        used += strlen(value);
    }
}

void reply_set_warnings(struct http_request *req)
{
    headers_set(req, "Pantera-Warning", true);
}

void reply_set_notices(struct http_request *req, const char *header)
{
    headers_set(req, header, false);
}

static const char *text_with_warnings(struct http_request *req, const char *text)
{
    struct strbuf body = strbuf_in(&req->arena);

    strbuf_puts(&body, text);
    if (*text && text[strlen(text) - 1] != '\n')
        strbuf_puts(&body, "\n");
    for (size_t i = 0; i < json_array_size(req->warnings); i++)
        strbuf_printf(&body, "warning: %s\n", warning_at(req, i));
    return body.text;
}

void reply_text(struct http_request *req, int status, const char *text)
{
    const char *body = req->warnings ? text_with_warnings(req, text) : text;

    reply_set_warnings(req);
    http_reply(req, status, *body ? "text/plain; charset=utf-8" : NULL, body, strlen(body));
}
