/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes a chunked request body by the grammar of RFC 9112 §7.1, and accepts nothing else: a proxy in front
 * of this server must never see the end of a body in another place. llhttp does not read these bodies,
 * because version 8.1 accepts a bare LF at the end and refuses legal chunk extensions.
 *
 *     size *( ";" name [ "=" ( token / quoted-string ) ] ) CRLF data CRLF … "0" … CRLF *( trailer CRLF ) CRLF
 */
#include "conn.h"

enum { SIZE_DIGITS_MAX = 32 }; /* with leading zeros, which some clients write */

enum state {
    SIZE_START, /* must be 0: parser_start clears the decoder */
    SIZE,
    BEFORE_EXTENSION,
    NAME_START,
    NAME,
    AFTER_NAME,
    VALUE_START,
    VALUE,
    QUOTED,
    ESCAPED,
    AFTER_QUOTED,
    SIZE_LF,
    DATA,
    DATA_CR,
    DATA_LF,
    TRAILER_START,
    TRAILER_NAME,
    TRAILER_VALUE,
    TRAILER_LF,
    END_LF,
    END,
    MALFORMED,
};

static int hex_value(unsigned char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool is_blank(unsigned char c)
{
    return c == ' ' || c == '\t';
}

static bool is_text(unsigned char c)
{
    return c == '\t' || (c >= ' ' && c != 0x7f);
}

/* The state after the size or after a complete extension. */
static enum state after_item(unsigned char c)
{
    if (c == '\r')
        return SIZE_LF;
    if (c == ';')
        return NAME_START;
    return is_blank(c) ? BEFORE_EXTENSION : MALFORMED;
}

static enum state size_step(struct chunked *body, unsigned char c)
{
    int digit = hex_value(c);
    if (body->state == SIZE_START)
        body->digit_count = 0;
    if (digit < 0)
        return body->digit_count ? after_item(c) : MALFORMED;
    if (++body->digit_count > SIZE_DIGITS_MAX || body->left_bytes > INT64_MAX / 16)
        return MALFORMED;
    body->left_bytes = body->left_bytes * 16 + (unsigned)digit;
    return SIZE;
}

static enum state extension_step(enum state state, unsigned char c)
{
    switch (state) {
    case BEFORE_EXTENSION: return c == '\r' ? MALFORMED : after_item(c);
    case NAME_START: return is_token_char(c) ? NAME : is_blank(c) ? NAME_START : MALFORMED;
    case NAME:
        if (is_token_char(c))
            return NAME;
        return c == '=' ? VALUE_START : is_blank(c) ? AFTER_NAME : after_item(c);
    case AFTER_NAME:
        if (is_blank(c))
            return AFTER_NAME;
        return c == '=' ? VALUE_START : c == ';' ? NAME_START : MALFORMED;
    case VALUE_START:
        if (is_blank(c))
            return VALUE_START;
        return c == '"' ? QUOTED : is_token_char(c) ? VALUE : MALFORMED;
    case VALUE: return is_token_char(c) ? VALUE : after_item(c);
    case QUOTED:
        if (!is_text(c))
            return MALFORMED;
        return c == '"' ? AFTER_QUOTED : c == '\\' ? ESCAPED : QUOTED;
    case ESCAPED: return is_text(c) ? QUOTED : MALFORMED;
    default: return after_item(c);
    }
}

static enum state trailer_step(enum state state, unsigned char c)
{
    switch (state) {
    case TRAILER_START: return c == '\r' ? END_LF : is_token_char(c) ? TRAILER_NAME : MALFORMED;
    case TRAILER_NAME: return c == ':' ? TRAILER_VALUE : is_token_char(c) ? TRAILER_NAME : MALFORMED;
    case TRAILER_VALUE: return c == '\r' ? TRAILER_LF : is_text(c) ? TRAILER_VALUE : MALFORMED;
    case TRAILER_LF: return c == '\n' ? TRAILER_START : MALFORMED;
    default: return c == '\n' ? END : MALFORMED;
    }
}

/* The state after a byte that is not data. Counts the bytes of extensions and trailers. */
static enum state step(struct chunked *body, unsigned char c)
{
    enum state state = (enum state)body->state;
    switch (state) {
    case SIZE_START:
    case SIZE: return size_step(body, c);
    case SIZE_LF: return c != '\n' ? MALFORMED : body->left_bytes ? DATA : TRAILER_START;
    case DATA_CR: return c == '\r' ? DATA_LF : MALFORMED;
    case DATA_LF: return c == '\n' ? SIZE_START : MALFORMED;
    default:
        body->ignored_bytes++;
        return state < SIZE_LF ? extension_step(state, c) : trailer_step(state, c);
    }
}

static enum parse_event give_data(struct parser *p, const char **at, const char *end)
{
    struct chunked *body = &p->chunked;
    size_t available = (size_t)(end - *at);
    p->body = *at;
    p->body_size = body->left_bytes < available ? (size_t)body->left_bytes : available;
    *at += p->body_size;
    body->left_bytes -= p->body_size;
    if (!body->left_bytes)
        body->state = DATA_CR;
    return PARSE_BODY;
}

enum parse_event chunked_feed(struct parser *p, const char **at, const char *end, enum err *ret_err,
                              const char **ret_text)
{
    struct chunked *body = &p->chunked;
    while (*at != end) {
        if (body->state == DATA)
            return give_data(p, at, end);
        body->state = (uint8_t)step(body, (unsigned char)*(*at)++);
        if (body->state == END)
            return PARSE_END;
        if (body->state == MALFORMED) {
            *ret_err = ERR_BAD_REQUEST;
            *ret_text = "malformed chunk";
            return PARSE_BAD;
        }
        if (body->ignored_bytes > LIMIT_HEADERS) {
            *ret_err = ERR_HEADERS_TOO_BIG;
            *ret_text = "trailers or chunk extensions are too large";
            return PARSE_BAD;
        }
    }
    return PARSE_MORE;
}
