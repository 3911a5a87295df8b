/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/page_html.c: reads a page of PEP 503 as a browser does: a link's URL names the file.
 * The text of a link is only for people: nginx and Apache shorten it. Of HTML (WHATWG, section
 * 13.2.5) this reads tags, attributes, character references, comments and elements of plain text. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/budget.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/registry/document.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/page.h"

struct scan {
    const char *at, *end;
};

struct text { /* a part of the page; from NULL: missing */
    const char *from;
    size_t length;
};

enum attribute { HREF, NAME, CONTENT, PYTHON, YANKED, CORE_METADATA, OLD_METADATA, UPLOAD_TIME, ATTRIBUTES };
static const char *const attribute_names[ATTRIBUTES] = {
    "href",
    "name",
    "content",
    "data-requires-python",
    "data-yanked",
    "data-core-metadata",
    "data-dist-info-metadata",
    "data-upload-time",
};
struct tag {
    struct text name, values[ATTRIBUTES];
};

static bool is(struct text t, const char *word)
{
    return t.from && strlen(word) == t.length && strncasecmp(t.from, word, t.length) == 0;
}

static bool blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f';
}

static struct text until(struct scan *s, const char *stops)
{
    struct text t = { s->at, 0 };

    while (s->at < s->end && !blank(*s->at) && (!*s->at || !strchr(stops, *s->at)))
        s->at++;
    t.length = (size_t)(s->at - t.from);
    return t;
}

static void skip_blanks(struct scan *s)
{
    while (s->at < s->end && blank(*s->at))
        s->at++;
}

static struct text attribute_value(struct scan *s)
{
    struct text t = { "", 0 };
    const char *close;

    skip_blanks(s);
    if (s->at >= s->end || *s->at != '=')
        return t;
    s->at++;
    skip_blanks(s);
    if (s->at >= s->end || (*s->at != '"' && *s->at != '\''))
        return until(s, ">");
    close = memchr(s->at + 1, *s->at, (size_t)(s->end - s->at - 1));
    if (!close)
        close = s->end;
    t = (struct text){ s->at + 1, (size_t)(close - s->at - 1) };
    s->at = close < s->end ? close + 1 : close;
    return t;
}

/* Reads from after a tag's name to after its '>'. If an attribute occurs twice, the first
 * counts. */
static void read_attributes(struct scan *s, struct tag *ret)
{
    for (skip_blanks(s); s->at < s->end && *s->at != '>'; skip_blanks(s)) {
        struct text name, value;
        if (*s->at == '/' || *s->at == '=') {
            s->at++;
            continue;
        }
        name = until(s, "=/>");
        value = attribute_value(s);
        for (unsigned i = 0; i < ATTRIBUTES; i++)
            if (is(name, attribute_names[i]) && !ret->values[i].from)
                ret->values[i] = value;
    }
    if (s->at < s->end)
        s->at++;
}

/* Moves after the next `mark`, or to the end of the page. */
static void skip_past(struct scan *s, const char *mark)
{
    const char *found = memmem(s->at, (size_t)(s->end - s->at), mark, strlen(mark));

    s->at = found ? found + strlen(mark) : s->end;
}

/* Tags inside these elements are plain text: moves to the end tag. */
static void skip_plain_text(struct scan *s, struct text name)
{
    static const char *const elements[] = { "script", "style",    "title", "textarea",
                                            "iframe", "noframes", "xmp",   "noembed" };
    size_t i = 0;

    while (i < sizeof elements / sizeof *elements && !is(name, elements[i]))
        i++;
    if (i == sizeof elements / sizeof *elements)
        return;
    do
        skip_past(s, "</");
    while (s->at < s->end &&
           ((size_t)(s->end - s->at) < name.length || strncasecmp(s->at, name.from, name.length) != 0));
}

/* Finds the next start tag. False: end of the page. */
static bool next_tag(struct scan *s, struct tag *ret)
{
    const char *open;

    while ((open = memchr(s->at, '<', (size_t)(s->end - s->at))) && open + 1 < s->end) {
        s->at = open + 1;
        if (isalpha((unsigned char)*s->at)) {
            *ret = (struct tag){ 0 };
            ret->name = until(s, "/>");
            read_attributes(s, ret);
            skip_plain_text(s, ret->name);
            return true;
        }
        if (s->end - s->at >= 3 && memcmp(s->at, "!--", 3) == 0)
            skip_past(s, "-->");
        else if (strchr("/!?", *s->at))
            skip_past(s, ">");
    }
    return false;
}

/* --- text --- */

static size_t put_code_point(char *to, unsigned long c)
{
    size_t length = c ? utf8_put(to, (uint32_t)c) : 0;

    return length ? length : utf8_put(to, 0xfffd);
}

/* The named references that a file name, a version or a URL can contain: all for ASCII characters.
 * Those with `bare` are also valid without their semicolon. */
static const struct {
    const char *name;
    char c;
    bool bare;
} references[] = {
    { "amp", '&', true },    { "lt", '<', true },      { "gt", '>', true },      { "quot", '"', true },
    { "AMP", '&', true },    { "LT", '<', true },      { "GT", '>', true },      { "QUOT", '"', true },
    { "apos", '\'', false }, { "plus", '+', false },   { "period", '.', false }, { "lowbar", '_', false },
    { "sol", '/', false },   { "colon", ':', false },  { "equals", '=', false }, { "comma", ',', false },
    { "num", '#', false },   { "percnt", '%', false }, { "quest", '?', false },  { "semi", ';', false },
    { "excl", '!', false },  { "commat", '@', false }, { "ast", '*', false },    { "lpar", '(', false },
    { "rpar", ')', false },  { "dollar", '$', false }, { "Tab", '\t', false },   { "NewLine", '\n', false },
};

static size_t named_reference(const char *text, size_t length, char *to, size_t *ret_written)
{
    for (size_t i = 0; i < sizeof references / sizeof *references; i++) {
        size_t n = strlen(references[i].name);
        char next = n + 1 < length ? text[n + 1] : 0;
        if (n >= length || strncmp(text + 1, references[i].name, n) != 0)
            continue;
        if (next != ';' && (!references[i].bare || next == '=' || isalnum((unsigned char)next)))
            continue; /* "?a=1&lt=2" is a query */
        *to = references[i].c;
        *ret_written = 1;
        return n + 1 + (next == ';');
    }
    return 0;
}

/* Decodes the character reference at the start of `text`. Returns its length; 0: not a reference.
 * The character is never longer than its reference. */
static size_t reference(const char *text, size_t length, char *to, size_t *ret_written)
{
    unsigned long c = 0;
    size_t n = 2, first;
    bool hex;

    if (length < 3 || text[1] != '#')
        return named_reference(text, length, to, ret_written);
    hex = text[2] == 'x' || text[2] == 'X';
    first = n += hex;
    for (; n < length && (hex ? isxdigit((unsigned char)text[n]) : isdigit((unsigned char)text[n])); n++) {
        unsigned digit = isdigit((unsigned char)text[n]) ? (unsigned)(text[n] - '0')
                                                         : (unsigned)((text[n] | 32) - 'a' + 10);
        if (c <= 0x10ffff)
            c = c * (hex ? 16 : 10) + digit;
    }
    if (n == first)
        return 0;
    *ret_written = put_code_point(to, c);
    return n + (n < length && text[n] == ';');
}

/* Decodes references and removes surrounding blanks. NULL: missing. */
static char *plain(struct arena *a, struct text t)
{
    char *ret, *to;
    size_t n, written;

    if (!t.from)
        return NULL;
    while (t.length && blank(*t.from))
        t.from++, t.length--;
    while (t.length && blank(t.from[t.length - 1]))
        t.length--;
    ret = to = arena_alloc(a, t.length + 1);
    for (size_t i = 0; i < t.length; i += n) {
        written = n = 1;
        if (t.from[i] != '&' || !(n = reference(t.from + i, t.length - i, to, &written)))
            *to = t.from[i] ? t.from[i] : '?', n = 1;
        to += written;
    }
    *to = 0;
    return ret;
}

/* --- links --- */

/* A link as browsers read it (WHATWG URL, section 4.4): without line breaks, with '/' for '\\', and
 * with bytes escaped that no URL holds. */
static const char *link_clean(struct arena *a, const char *href)
{
    static const char digits[] = "0123456789ABCDEF";
    char *ret = arena_alloc(a, 3 * strlen(href) + 1), *to = ret;
    bool path = true;

    for (; *href; href++) {
        unsigned char c = (unsigned char)*href;
        if (c == '\t' || c == '\n' || c == '\r')
            continue;
        path = path && c != '?' && c != '#';
        if (c == '\\' && path) {
            *to++ = '/';
        } else if (c <= ' ' || c >= 0x7f || strchr("\"<>`{}", c)) {
            *to++ = '%';
            *to++ = digits[c >> 4];
            *to++ = digits[c & 15];
        } else {
            *to++ = (char)c;
        }
    }
    return ret;
}

/* The last segment of a URL's path, decoded. NULL: the URL names no file of a project. */
static const char *file_name_of(struct arena *a, const char *url)
{
    size_t scheme = strcspn(url, ":/?#"), length;
    const char *path = url, *name;
    char *ret;

    if (url[scheme] == ':') {
        struct url_parts parts = url_parts(a, url);
        if (strcmp(parts.scheme, "http") != 0 && strcmp(parts.scheme, "https") != 0)
            return NULL;
        path = parts.path;
    }
    length = strcspn(path, "?#");
    for (name = path + length; name > path && name[-1] != '/';)
        name--;
    length -= (size_t)(name - path);
    ret = arena_alloc(a, length + 1);
    if (!percent_decode(name, length, ret, &length) || !utf8_valid(ret, length) || strlen(ret) != length)
        return NULL;
    return pypi_file_known(ret) ? ret : NULL;
}

/* Converts "sha256=ab&egg=x" to {"sha256": "ab"} and "true" to true. NULL: neither. */
static json_t *hashes_of(struct arena *a, const char *text)
{
    static const char *const known[] = { "sha256", "sha512", "sha384", "sha1", "md5" };

    if (strcmp(text, "true") == 0)
        return json_true();
    for (;; text++) {
        for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
            size_t n = strlen(known[i]);
            const char *hex = text + n + 1;
            if (strncmp(text, known[i], n) == 0 && text[n] == '=')
                return json_pack("{s:s}", known[i], arena_strndup(a, hex, strcspn(hex, "&")));
        }
        text += strcspn(text, "&");
        if (!*text)
            return NULL;
    }
}

static json_t *file_of(struct arena *a, const struct tag *tag, const char *base)
{
    const char *href = plain(a, tag->values[HREF]), *url, *name, *hash, *python, *yanked, *metadata;
    json_t *file, *hashes, *reason;

    if (!href)
        return NULL;
    href = link_clean(a, href);
    url = url_resolve(a, base, href);
    if (!(name = file_name_of(a, url)))
        return NULL;
    hash = strchr(href, '#');
    hashes = hash ? hashes_of(a, hash + 1) : NULL;
    python = plain(a, tag->values[PYTHON]);
    yanked = plain(a, tag->values[YANKED]);
    metadata = plain(a, tag->values[tag->values[CORE_METADATA].from ? CORE_METADATA : OLD_METADATA]);
    file =
        json_pack("{s:s, s:s, s:s*, s:o, s:o*}", "filename", name, "url", url, "requires-python",
                  python && utf8_valid(python, strlen(python)) ? python : NULL, "hashes",
                  hashes ? hashes : json_object(), "core-metadata", metadata ? hashes_of(a, metadata) : NULL);
    if (tag->values[UPLOAD_TIME].from)
        json_object_set_new(file, "upload-time", json_string(plain(a, tag->values[UPLOAD_TIME])));
    if (yanked) {
        reason = *yanked ? json_string(yanked) : NULL; /* also NULL if it is not UTF-8 */
        json_object_set_new(file, "yanked", reason ? reason : json_true());
    }
    return file;
}

static void put_meta(json_t *head, const struct tag *tag, struct arena *a)
{
    const char *name = plain(a, tag->values[NAME]), *content = plain(a, tag->values[CONTENT]);

    if (name && content && strcmp(name, "pypi:project-status") == 0 && utf8_valid(content, strlen(content)))
        json_object_set_new(head, "project-status", json_pack("{s:s}", "status", content));
}

/* HTML, section 4.2.3: the first <base> with an href counts, for links before it too. */
const char *page_html_head(const char *data, size_t size, const char *url, json_t *head, struct arena *a)
{
    struct scan s = { data, data + size };
    const char *base = NULL;
    struct tag tag;

    while (!budget_spent() && next_tag(&s, &tag)) {
        if (is(tag.name, "base") && tag.values[HREF].from && !base)
            base = url_resolve(a, url, link_clean(a, plain(a, tag.values[HREF])));
        else if (is(tag.name, "meta"))
            put_meta(head, &tag, a);
    }
    return base ? base : arena_strdup(a, url);
}

void page_html_each(const char *data, size_t size, const char *base, page_link_cb *each, void *arg)
{
    struct scan s = { data, data + size };
    struct arena scratch; /* reset for each tag, because pages contain many */
    struct tag tag;
    bool more = true;

    arena_init(&scratch);
    while (more && !budget_spent() && next_tag(&s, &tag)) {
        json_t *file = is(tag.name, "a") ? file_of(&scratch, &tag, base) : NULL;
        more = !file || each(file, arg);
        json_decref(file);
        arena_reset(&scratch);
    }
    arena_release(&scratch);
}
