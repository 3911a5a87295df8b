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

bool web_page_is_suspected(const struct flight *f)
{
    const struct flight_order *o = &f->order;
    const char *type = upstream_header(&f->request, "content-type");
    bool may_be_html = o->document
                           ? o->may_be_html
                           : !o->package || !o->version || strcasestr(path_file_name(o->path), ".htm");

    return !may_be_html && !o->expected.kinds && !f->facts.digests.kinds && type &&
           begins_with(type, type + strlen(type), "text/html");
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
    return false;
}
