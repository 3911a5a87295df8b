/* SPDX-License-Identifier: Apache-2.0 */
/* Tells listings from other pages, and finds their entries. HTML listings have no standard, so this follows
 * those of Pantera, nginx, Apache, Caddy, IIS, Nexus, Artifactory, Python and Go. */
#include "src/cli/import/listing.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"

#define BLANKS " \t\r\n"

/* --- HTML --- */

/* Decodes the entity at `text` if it stands for an ASCII character. Returns its length, or 0. */
static size_t entity_read(const char *text, char *ret)
{
    static const struct {
        const char *name;
        char character;
    } names[] = { { "&amp;", '&' }, { "&lt;", '<' }, { "&gt;", '>' }, { "&quot;", '"' }, { "&apos;", '\'' } };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strncasecmp(text, names[i].name, strlen(names[i].name)) == 0) {
            *ret = names[i].character;
            return strlen(names[i].name);
        }
    if (strncmp(text, "&#", 2) != 0)
        return 0;
    char *end;
    bool is_hex = tolower((unsigned char)text[2]) == 'x';
    long code = strtol(text + 2 + is_hex, &end, is_hex ? 16 : 10);
    if (*end != ';' || code < ' ' || code > '~')
        return 0;
    *ret = (char)code;
    return (size_t)(end + 1 - text);
}

static char *unescaped(struct arena *a, const char *begin, size_t length)
{
    char *text = arena_strndup(a, begin, length), *out = text;

    for (const char *at = text; *at; out++) {
        char character = *at;
        size_t used = character == '&' ? entity_read(at, &character) : 0;
        at += used ? used : 1;
        *out = character;
    }
    *out = '\0';
    return text;
}

/* The end of the tag at `tag`. A quoted value may contain '>'. */
static const char *tag_end(const char *tag)
{
    for (tag += strcspn(tag, "=>"); *tag == '='; tag += strcspn(tag, "=>")) {
        tag += 1 + strspn(tag + 1, BLANKS);
        const char *close = *tag == '"' || *tag == '\'' ? strchr(tag + 1, *tag) : NULL;
        tag = close ? close : tag;
    }
    return tag;
}

/* Finds the next "<NAME ...>". */
static const char *tag_find(const char *html, const char *name)
{
    for (; (html = strchr(html, '<')); html++)
        if (strncasecmp(html + 1, name, strlen(name)) == 0 && strchr(BLANKS ">", html[1 + strlen(name)]))
            return html;
    return NULL;
}

/* The text between the tag and the next one. */
static const char *tag_text(struct arena *a, const char *tag)
{
    const char *text = tag_end(tag);

    text += *text == '>';
    return typed_trim(a, unescaped(a, text, strcspn(text, "<")));
}

static char *attribute_get(struct arena *a, const char *tag, const char *name)
{
    const char *whole = arena_strndup(a, tag, (size_t)(tag_end(tag) - tag));

    for (const char *at = whole + 1; (at = strcasestr(at, name)); at++) {
        const char *value = at + strlen(name) + strspn(at + strlen(name), BLANKS);
        if (!isspace((unsigned char)at[-1]) || *value != '=')
            continue;
        value += 1 + strspn(value + 1, BLANKS);
        if (*value == '"' || *value == '\'')
            return unescaped(a, value + 1, strcspn(value + 1, *value == '"' ? "\"" : "'"));
        return unescaped(a, value, strcspn(value, BLANKS));
    }
    return NULL;
}

/* NULL: the encoding is invalid, or the result has a NUL. */
static const char *decoded(struct arena *a, const char *text, size_t length)
{
    char *plain = arena_alloc(a, length + 1);
    size_t size;

    return percent_decode(text, length, plain, &size) && strlen(plain) == size ? plain : NULL;
}

static const char *link_path(struct arena *a, const char *link)
{
    struct url_parts parts = url_parts(a, link);

    return parts.is_valid ? parts.rest : link;
}

/* --- listing or page --- */

static bool heading_declares(struct arena *a, const char *heading, const char *folder)
{
    static const char *const phrases[] = { "index of", "directory listing", "listing directory",
                                           "files within" };
    const char *encoded = link_path(a, folder);
    const char *path = decoded(a, encoded, strlen(encoded));

    for (size_t i = 0; i < sizeof phrases / sizeof *phrases; i++)
        if (strcasestr(heading, phrases[i]))
            return true;
    if (!path || !strchr(heading, '/'))
        return false;
    if (heading[strlen(heading) - 1] != '/')
        heading = arena_printf(a, "%s/", heading);
    return strcmp(path, heading) == 0 || text_has_suffix(path, heading) ||
           (strlen(path) > 1 && text_has_suffix(heading, path));
}

enum listing_kind listing_kind(struct arena *a, const char *html, const char *folder)
{
    const char *title = tag_find(html, "title"), *heading = tag_find(html, "h1"),
               *lines = tag_find(html, "pre");

    if ((title && heading_declares(a, tag_text(a, title), folder)) ||
        (heading && heading_declares(a, tag_text(a, heading), folder)))
        return LISTING_DECLARED;
    const char *first = lines ? tag_find(lines, "a") : NULL; /* the classic layout, under any title */
    if (first && strcmp(tag_text(a, first), "../") == 0)
        return LISTING_DECLARED;
    if (title)
        return LISTING_NONE;
    return lines || tag_find(html, "a") || !html[strspn(html, BLANKS)] ? LISTING_POSSIBLE : LISTING_NONE;
}

/* --- links --- */

/* The part of `link` after `folder`, still encoded; NULL: the link leads out of the folder. */
static const char *link_below(struct arena *a, const char *link, const char *folder)
{
    if (strncasecmp(link, "http://", strlen("http://")) == 0 ||
        strncasecmp(link, "https://", strlen("https://")) == 0)
        return strncmp(link, folder, strlen(folder)) == 0 ? link + strlen(folder) : NULL;
    if (*link == '/') {
        const char *path = link_path(a, folder);
        return link[1] != '/' && strncmp(link, path, strlen(path)) == 0 ? link + strlen(path) : NULL;
    }
    while (strncmp(link, "./", 2) == 0)
        link += 2;
    size_t length = strcspn(link, "/:");
    bool goes_up = length == 2 && strncmp(link, "..", 2) == 0;
    return goes_up || link[length] == ':' ? NULL : link; /* "mailto:" */
}

/* Listings show an entry's name as the text of its link. Breadcrumbs do too, but lead to parents. */
static bool looks_like_entry(struct arena *a, const char *link, const char *text, const char *folder)
{
    const char *path = link_path(a, link);

    if (!path[strspn(path, "./")] || strncmp(link_path(a, folder), path, strlen(path)) == 0)
        return false;
    const char *bare = text_has_suffix(path, "/") ? text_without_suffix(a, path, "/") : path;
    const char *name = decoded(a, path_file_name(bare), strlen(path_file_name(bare)));
    return name && (strcmp(text, name) == 0 || strcmp(text, arena_printf(a, "%s/", name)) == 0);
}

static bool is_next_page(struct arena *a, const char *tag)
{
    const char *relation = attribute_get(a, tag, "rel"), *text = tag_text(a, tag);

    return (relation && strcasecmp(relation, "next") == 0) ||
           strncasecmp(text, "next", strlen("next")) == 0 || strcasecmp(text, "more") == 0;
}

static void link_read(struct arena *a, const char *tag, const char *folder, void *arg,
                      void (*each)(void *arg, enum listing_link kind, const char *text))
{
    const char *written = attribute_get(a, tag, "href");

    if (!written)
        return;
    const char *link = arena_strndup(a, written, strcspn(written, "?#")),
               *child = link_below(a, link, folder);
    if (!child) {
        if (looks_like_entry(a, link, tag_text(a, tag), folder))
            each(arg, LINK_ELSEWHERE, link);
        return;
    }
    if (!*child || strcmp(child, ".") == 0) { /* this listing again */
        if (strchr(written, '?') && is_next_page(a, tag))
            each(arg, LINK_NEXT_PAGE, written);
        return;
    }
    size_t length = strcspn(child, "/"); /* a deeper link shows that its folder exists */
    const char *name = decoded(a, child, length);
    if (!name || !*name || strchr(name, '/') || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        each(arg, LINK_UNUSABLE, link);
    else
        each(arg, child[length] == '/' ? LINK_FOLDER : LINK_FILE, name);
}

void listing_links(struct arena *a, const char *html, const char *folder, void *arg,
                   void (*each)(void *arg, enum listing_link kind, const char *text))
{
    for (; (html = tag_find(html, "a")); html = tag_end(html))
        link_read(a, html, folder, arg, each);
}
