/* SPDX-License-Identifier: Apache-2.0 */
/* Firewalls and sign-in pages answer with HTML and status 200. Without a digest, only these checks keep such
 * a page from being stored as an index or as a package's file. Some servers call every file text/html, so the
 * first bytes decide. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/registry/proxy/flying.h"

static bool begins_with(const char *at, const char *end, const char *start)
{
    return (size_t)(end - at) >= strlen(start) && strncasecmp(at, start, strlen(start)) == 0;
}

static bool is_archive(const char *path)
{
    static const char *const endings[] = { ".jar", ".war", ".aar", ".zip", ".gz",  ".tgz",
                                           ".xz",  ".bz2", ".zst", ".apk", ".whl", ".nupkg" };

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (text_has_suffix(path, endings[i]))
            return true;
    return false;
}

/* An archive begins with binary bytes. "Access denied<br>" and {"error": "blocked"} have none. */
static bool is_notice(const char *data, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (iscntrl((unsigned char)data[i]) && !isspace((unsigned char)data[i]))
            return begins_with(data, data + size, "\xff\xfe<");
    return memmem(data, size, "<br", 3) || memmem(data, size, "</", 2) ||
           begins_with(data, data + size, "{\"");
}

static bool may_name_page(const char *name)
{
    return !strchr(name, '.') || text_has_suffix(name, "html");
}

static bool may_be_html(const struct flight *f)
{
    const struct flight_order *o = &f->order;

    if (o->document)
        return o->html_marks && !f->known && f->absence == ABSENCE_NONE;
    if (strcasestr(path_file_name(o->path), ".htm"))
        return true;
    if ((o->package && o->version) || o->hidden)
        return false;
    return f->absence == ABSENCE_NONE || may_name_page(path_file_name(o->path));
}

bool web_page_is_suspected(const struct flight *f)
{
    const struct flight_order *o = &f->order;
    const char *type = upstream_header(&f->request, "content-type");

    if (o->expected.kinds || f->facts.digests.kinds)
        return false;
    if (!o->document && is_archive(o->path))
        return true;
    return !may_be_html(f) && type && begins_with(type, type + strlen(type), "text/html");
}

bool web_page_has_mark(const char *const *marks, const char *data, size_t size)
{
    for (; *marks; marks++)
        if (memmem(data, size, *marks, strlen(*marks)))
            return true;
    return false;
}

/* Skips blanks, comments and XML's declaration. */
static const char *prolog_skip(const char *at, const char *end)
{
    for (;;) {
        while (at < end && isspace((unsigned char)*at))
            at++;
        bool is_comment = begins_with(at, end, "<!--");
        if (!is_comment && !begins_with(at, end, "<?xml"))
            return at;
        const char *closing = is_comment ? "-->" : "?>";
        at = memmem(at, (size_t)(end - at), closing, strlen(closing));
        if (!at)
            return end;
        at += strlen(closing);
    }
}

bool web_page_begins(const char *path, const char *data, size_t size)
{
    static const char *const tags[] = { "<!doctype html", "<html",   "<head>", "<body",
                                        "<meta ",         "<title>", "<script" };
    const char *end = data + size, *at = prolog_skip(data + typed_mark(data, size), end);

    if (at == end) /* the first element has not arrived yet */
        return memchr(data, '<', size) && !text_has_suffix(path, ".xml") && !text_has_suffix(path, ".pom") &&
               !text_has_suffix(path, ".nuspec");
    for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
        if (begins_with(at, end, tags[i]))
            return true;
    return is_archive(path) && is_notice(data, size);
}
