/* SPDX-License-Identifier: Apache-2.0 */
/* Searches for the delimiter: CRLF, two dashes and the boundary. A CR
 * occurs only at its start, so after a mismatch the matched bytes cannot contain the start of
 * another match. */
#include "pantera/packages/multipart.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"

enum { BASE64_PIECE = 4096 }; /* characters that are decoded at a time; a multiple of four */

/* RFC 2046 §5.1.1: bcharsnospace. The RFC also allows blanks, but no client uses them. */
static bool boundary_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c && strchr("'()+_,-./:=?", c));
}

/* Finds a parameter's value (RFC 9110 §5.6.6), quoted or not. `text` begins at a ';' or is empty.
 * False: there is no such parameter, or its value is too long (*ret_bad). Only \" and \\ are
 * escapes: browsers and curl write a quote as %22, which stays as it is. */
static bool parameter(const char *text, const char *name, char *ret, size_t room, bool *ret_bad)
{
    size_t length = strlen(name), n;

    *ret_bad = false;
    while (*text == ';') {
        bool wanted, quoted;
        text++;
        text += strspn(text, " \t");
        wanted = strncasecmp(text, name, length) == 0 && text[length] == '=';
        text += strcspn(text, "=;");
        if (*text != '=')
            continue;
        text++;
        quoted = *text == '"';
        text += quoted;
        for (n = 0; *text && (quoted ? *text != '"' : *text != ';' && *text != ' ' && *text != '\t');
             text++) {
            if (quoted && *text == '\\' && (text[1] == '"' || text[1] == '\\'))
                text++;
            if (!wanted)
                continue;
            if (n + 1 >= room) {
                *ret_bad = true;
                return false;
            }
            ret[n++] = *text;
        }
        if (wanted) {
            ret[n] = 0;
            return true;
        }
        text += strcspn(text, ";");
    }
    return false;
}

enum err multipart_init(struct multipart *m, const char *content_type, const struct multipart_calls *calls,
                        void *arg, struct why *why)
{
    static const char type[] = "multipart/form-data";
    char boundary[MULTIPART_BOUNDARY + 1] = "";
    bool bad = false;

    memset(m, 0, sizeof *m);
    m->calls = calls;
    m->arg = arg;
    buf_init(&m->head, MULTIPART_HEAD);
    if (!content_type || strncasecmp(content_type, type, sizeof type - 1) != 0)
        return fail(why, ERR_MEDIA_TYPE, "the upload must be sent as multipart/form-data");
    content_type += strcspn(content_type, ";");
    if (!parameter(content_type, "boundary", boundary, sizeof boundary, &bad) || !*boundary)
        return fail(why, ERR_BAD_REQUEST, "the multipart/form-data boundary is missing or invalid");
    for (const char *c = boundary; *c; c++)
        if (!boundary_byte(*c))
            return fail(why, ERR_BAD_REQUEST, "the multipart/form-data boundary is missing or invalid");
    memcpy(m->delimiter, "\r\n--", 4);
    memcpy(m->delimiter + 4, boundary, strlen(boundary));
    m->length = 4 + strlen(boundary);
    m->matched = 2; /* the first delimiter may begin the body, without its CRLF */
    return OK;
}

void multipart_free(struct multipart *m)
{
    buf_free(&m->head);
}

/* --- a part's head --- */

static enum err disposition(struct multipart *m, const char *value, struct why *why)
{
    bool bad = false, bad_file = false;

    if (strncasecmp(value, "form-data", 9) != 0)
        return fail(why, ERR_BAD_REQUEST, "a form part's Content-Disposition is not valid form-data");
    value += strcspn(value, ";");
    if (!parameter(value, "name", m->part.name, sizeof m->part.name, &bad))
        return fail(why, ERR_BAD_REQUEST, "a form part's name is missing or too long");
    m->part.has_file_name =
        parameter(value, "filename", m->part.file_name, sizeof m->part.file_name, &bad_file);
    if (bad_file)
        return fail(why, ERR_BAD_REQUEST, "a file name is longer than %d bytes", MULTIPART_NAME);
    return OK;
}

/* RFC 7578 §4.7 deprecates this header, but clients that build their forms with a mail library send it. */
static bool announces_base64(const char *line)
{
    static const char name[] = "content-transfer-encoding:";

    return strncasecmp(line, name, sizeof name - 1) == 0 && strcasestr(line, "base64");
}

/* `head` is complete: lines that end in CRLF, the last one empty. */
static enum err head_read(struct multipart *m, struct why *why)
{
    static const char name[] = "content-disposition:";
    char *line = m->head.data, *end;
    bool found = false;
    enum err e;

    memset(&m->part, 0, sizeof m->part);
    m->is_base64 = false;
    if (memchr(line, 0, m->head.length))
        return fail(why, ERR_BAD_REQUEST, "a form part's headers contain a NUL byte");
    for (; (end = strstr(line, "\r\n")) && end != line; line = end + 2) {
        *end = 0;
        m->is_base64 = m->is_base64 || announces_base64(line);
        if (strncasecmp(line, name, sizeof name - 1) != 0)
            continue;
        if (found)
            return fail(why, ERR_BAD_REQUEST, "a form part has more than one Content-Disposition header");
        found = true;
        line += sizeof name - 1;
        if ((e = disposition(m, line + strspn(line, " \t"), why)))
            return e;
    }
    if (!found)
        return fail(why, ERR_BAD_REQUEST, "a form part has no name");
    if (++m->parts > MULTIPART_PARTS)
        return fail(why, ERR_TOO_BIG, "the form has more than %d parts", MULTIPART_PARTS);
    buf_clear(&m->head);
    return m->calls->begin(&m->part, m->arg, why);
}

static enum err head_byte(struct multipart *m, char c, struct why *why)
{
    struct buf *h = &m->head;

    if (buf_add(h, &c, 1))
        return fail(why, ERR_TOO_BIG, "a form part's headers are longer than %d bytes", MULTIPART_HEAD);
    if (c != '\n')
        return OK;
    if (h->length < 2 || h->data[h->length - 2] != '\r')
        return fail(why, ERR_BAD_REQUEST, "a header line in a form part does not end with CRLF");
    if (h->length > 2 && h->data[h->length - 3] != '\n')
        return OK;
    m->state = MULTIPART_BODY;
    m->matched = 0;
    return head_read(m, why);
}

/* Reads the rest of a delimiter's line: "--" ends the form; blanks are allowed. */
static enum err tail_byte(struct multipart *m, char c, struct why *why)
{
    struct buf *t = &m->head;

    if (t->length == 0 && (c == ' ' || c == '\t'))
        return OK;
    if (buf_add(t, &c, 1))
        return ERR_TOO_BIG;
    if (t->length < 2)
        return OK;
    if (memcmp(t->data, "--", 2) == 0) {
        m->state = MULTIPART_OVER;
    } else if (memcmp(t->data, "\r\n", 2) == 0) {
        m->state = MULTIPART_HEADERS;
        buf_clear(t);
    } else {
        return fail(why, ERR_BAD_REQUEST, "unexpected data after a form boundary");
    }
    return OK;
}

/* --- a part's body --- */

/* Only the last piece of a part can have padding. */
static enum err base64_flush(struct multipart *m, bool is_last, struct why *why)
{
    struct arena a;
    size_t size = 0;
    enum err e;

    if (m->head.length == 0)
        return OK;
    arena_init(&a);
    const void *bytes = base64_decode(&a, m->head.data, m->head.length, &size);
    if (bytes && (is_last || m->head.data[m->head.length - 1] != '='))
        e = m->calls->data(bytes, size, m->arg, why);
    else
        e = fail(why, ERR_BAD_REQUEST, "a form part is not valid base64");
    arena_release(&a);
    buf_clear(&m->head);
    return e;
}

static enum err base64_feed(struct multipart *m, const char *text, size_t size, struct why *why)
{
    for (size_t at = 0; at < size;) {
        size_t run = 0;
        if (isspace((unsigned char)text[at])) {
            at++;
            continue;
        }
        enum err e = m->head.length == BASE64_PIECE ? base64_flush(m, false, why) : OK;
        if (e != OK)
            return e;
        while (at + run < size && m->head.length + run < BASE64_PIECE &&
               !isspace((unsigned char)text[at + run]))
            run++;
        e = buf_add(&m->head, text + at, run);
        if (e != OK)
            return e;
        at += run;
    }
    return OK;
}

static enum err emit(struct multipart *m, const void *data, size_t size, struct why *why)
{
    if (m->state == MULTIPART_PREAMBLE || size == 0)
        return OK;
    if (m->is_base64)
        return base64_feed(m, data, size, why);
    return m->calls->data(data, size, m->arg, why);
}

static enum err delimiter_met(struct multipart *m, struct why *why)
{
    bool body = m->state == MULTIPART_BODY;
    enum err e = body && m->is_base64 ? base64_flush(m, true, why) : OK;

    if (e != OK)
        return e;
    m->matched = 0;
    m->state = MULTIPART_TAIL;
    buf_clear(&m->head);
    return body ? m->calls->end(m->arg, why) : OK;
}

/* Reads up to the end of `data` or of the next delimiter. *ret_used: how many bytes that was. */
static enum err body_feed(struct multipart *m, const char *data, size_t size, size_t *ret_used,
                          struct why *why)
{
    size_t i = 0;
    enum err e;

    while (i < size) {
        if (m->matched == 0) {
            const char *cr = memchr(data + i, '\r', size - i);
            size_t n = cr ? (size_t)(cr - data) - i : size - i;
            if ((e = emit(m, data + i, n, why)))
                return e;
            i += n;
            if (!cr)
                break;
        }
        if (data[i] != m->delimiter[m->matched]) {
            size_t n = m->matched;
            m->matched = 0;
            if ((e = emit(m, m->delimiter, n, why)))
                return e;
            continue; /* this byte again: it may be a CR */
        }
        i++;
        if (++m->matched == m->length) {
            *ret_used = i;
            return delimiter_met(m, why);
        }
    }
    *ret_used = i;
    return OK;
}

enum err multipart_feed(struct multipart *m, const void *data, size_t size, struct why *why)
{
    const char *at = data;
    enum err e = OK;

    while (size && !e) {
        size_t used = 1;
        switch (m->state) {
        case MULTIPART_PREAMBLE:
        case MULTIPART_BODY: e = body_feed(m, at, size, &used, why); break;
        case MULTIPART_TAIL: e = tail_byte(m, *at, why); break;
        case MULTIPART_HEADERS: e = head_byte(m, *at, why); break;
        case MULTIPART_OVER: /* an epilogue is ignored */ return OK;
        }
        at += used;
        size -= used;
    }
    return e;
}

enum err multipart_finish(const struct multipart *m, struct why *why)
{
    return m->state == MULTIPART_OVER ? OK : fail(why, ERR_BAD_REQUEST, "the form data is truncated");
}
