/* SPDX-License-Identifier: Apache-2.0 */
/* Firewalls and sign-in pages answer with HTML and status 200. Without a digest, only these checks keep such
 * a page from being stored as an index or as a package's file. Some servers call every file text/html, so the
 * first bytes decide. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/archive/stream.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/registry/proxy/flying.h"

enum { NOTICE_BYTES_MAX = 1000 };
enum { MAGIC_BYTES_MAX = 10 }; /* bzip2 begins with so many printable bytes */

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

static bool is_text(const char *data, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (iscntrl((unsigned char)data[i]) && !isspace((unsigned char)data[i]))
            return false;
    return true;
}

/* An archive begins with binary bytes. "Access denied<br>" and {"error": "blocked"} have none. */
static bool is_notice(const char *data, size_t size)
{
    if (!is_text(data, size))
        return begins_with(data, data + size, "\xff\xfe<");
    return memmem(data, size, "<br", 3) || memmem(data, size, "</", 2) ||
           begins_with(data, data + size, "{\"");
}

static bool may_name_page(const char *name)
{
    return !strchr(name, '.') || text_has_suffix(name, "html");
}

static bool has_earlier_answer(const struct flight *f)
{
    return f->record.has_copy || f->record.absence != ABSENCE_NONE;
}

static bool copy_is_html(const struct flight *f)
{
    struct warm_entry *copy;

    if (entry_get(f->worker->registry, f->repo.id, f->order.path, &copy) != OK)
        return true;
    bool is_html = strstr(entry_content_type(copy), "html") != NULL;
    warm_release(copy);
    return is_html;
}

static bool copy_is_empty(const struct flight *f)
{
    struct warm_entry *copy;

    if (entry_get(f->worker->registry, f->repo.id, f->order.path, &copy) != OK)
        return false;
    bool is_empty = copy->row.size == 0;
    warm_release(copy);
    return is_empty;
}

static bool may_be_html(const struct flight *f)
{
    const struct flight_order *o = &f->order;

    if (o->document)
        return o->html_marks && !*o->html_marks && !has_earlier_answer(f);
    if (strcasestr(path_file_name(o->path), ".htm"))
        return true;
    if ((o->package && o->version) || o->hidden)
        return false;
    if (f->record.has_copy)
        return copy_is_html(f);
    return f->record.absence == ABSENCE_NONE || may_name_page(path_file_name(o->path));
}

static bool is_pom(const struct flight_order *o)
{
    return text_has_suffix(o->path, ".pom");
}

static bool is_go_mod(const struct flight_order *o)
{
    return strstr(o->path, "/@v/") && text_has_suffix(o->path, ".mod");
}

static bool is_json_descriptor(const struct flight_order *o)
{
    return o->version && text_has_suffix(o->path, strstr(o->path, "/@v/") ? ".info" : ".module");
}

static bool web_page_is_suspected(const struct flight *f)
{
    const struct flight_order *o = &f->order;
    const char *type = upstream_header(&f->request, "content-type");

    if (o->expected.kinds || f->facts.digests.kinds)
        return false;
    if (!o->document && (is_archive(o->path) || is_pom(o) || is_json_descriptor(o)))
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

static bool web_page_begins(const char *path, const char *data, size_t size)
{
    static const char *const tags[] = { "<!doctype html", "<html",   "<head>", "<body", "<meta ",
                                        "<title>",        "<script", "<h1",    "<h2",   "<div",
                                        "<center",        "<head ",  "<h3",    "<p>",   "<p ",
                                        "<pre>",          "<b>",     "<br>",   "<span", "<style",
                                        "<iframe" };
    const char *end = data + size, *at = prolog_skip(data + typed_mark(data, size), end);

    if (at == end) /* the first element has not arrived yet */
        return memchr(data, '<', size) && !text_has_suffix(path, ".xml") && !text_has_suffix(path, ".pom") &&
               !text_has_suffix(path, ".nuspec");
    for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
        if (begins_with(at, end, tags[i]))
            return true;
    return is_archive(path) && is_notice(data, size);
}

/* --- answers that would replace a good index --- */

static bool expects_json(const struct flight *f)
{
    const struct flight_order *o = &f->order;

    if (o->html_marks || o->body_header)
        return false;
    return text_has_suffix(f->request.url, ".json") || (o->accept && strstr(o->accept, "json"));
}

static bool begins_json_error(const char *at, const char *end)
{
    static const char *const keys[] = { "\"error\"",      "\"errors\"", "\"message\"",
                                        "\"detail\"",     "\"msg\"",    "\"status\"",
                                        "\"statusCode\"", "\"code\"",   "\"success\"" };

    if (*at != '{' || end - at > NOTICE_BYTES_MAX)
        return false;
    at = prolog_skip(at + 1, end);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (begins_with(at, end, keys[i]))
            return true;
    return false;
}

/* A list of addresses for a client, or a key after its description. */
static bool is_vendor_text(const char *path, const char *data, size_t size)
{
    const char *mark = text_has_suffix(path, ".list") ? "://" : "-----BEGIN ";

    return memmem(data, size, mark, strlen(mark)) != NULL;
}

/* No index begins with a bare word, as "Too many requests" does. */
static bool begins_sentence(const char *at, const char *end)
{
    const char *after = at;

    while (after < end && isalpha((unsigned char)*after))
        after++;
    return after > at && after < end && isspace((unsigned char)*after) && end - at <= NOTICE_BYTES_MAX &&
           is_text(at, (size_t)(end - at));
}

/* Only Go's list of versions and Debian's lists can become empty. */
static bool index_needs_bytes(const struct flight *f)
{
    const char *path = f->request.path, *name = path_file_name(path);

    if (f->order.html_marks)
        return *f->order.html_marks != NULL;
    return !f->order.expected.kinds && !text_has_suffix(path, "/@v/list") && strcmp(name, "Packages") != 0 &&
           strcmp(name, "Sources") != 0;
}

static bool index_begins_wrong(const struct flight *f, const char *data, size_t size)
{
    const char *end = data + size, *at = prolog_skip(data + typed_mark(data, size), end);

    if (at == end)
        return false;
    if (expects_json(f) && *at != '{' && *at != '[')
        return true;
    if (text_has_suffix(f->request.url, ".xml") && isascii(*at) && *at && *at != '<')
        return true;
    if (f->order.html_marks && *f->order.html_marks && *at != '{')
        return true;
    if (begins_sentence(at, end) && !is_vendor_text(f->order.path, data, size))
        return true;
    return begins_json_error(at, end) || web_page_begins(f->order.path, data, size);
}

/* --- answers that would stay for good as a package's file --- */

static bool is_declared_text(const struct flight *f)
{
    const char *type = upstream_header(&f->request, "content-type");

    return type && (strcasestr(type, "text/") || strcasestr(type, "json"));
}

static bool file_begins_wrong(const struct flight *f, const char *data, size_t size)
{
    const struct flight_order *o = &f->order;
    const char *end = data + size, *at = prolog_skip(data + typed_mark(data, size), end);
    bool is_enough = size > MAGIC_BYTES_MAX || (int64_t)size == f->request.length;

    if (o->expected.kinds || f->facts.digests.kinds || f->announced.kinds)
        return false;
    if (at == end || !is_enough || !is_text(data, size))
        return false;
    if (is_go_mod(o)) /* It begins with a directive or a comment. */
        return !islower((unsigned char)*at) && *at != '/';
    if (!is_declared_text(f))
        return false;
    if (is_pom(o))
        return *at != '<';
    if (is_json_descriptor(o))
        return (*at != '{' && !begins_with(at, end, "<module")) || begins_json_error(at, end);
    if (!o->version && (size > NOTICE_BYTES_MAX || f->request.length > NOTICE_BYTES_MAX))
        return false;                                          /* Some servers unpack "table.csv.gz". */
    return is_archive(o->path) && !begins_with(at, end, "#!"); /* A jar can have a launch script. */
}

bool answer_begins_as_notice(const struct flight *f, const char *data, size_t size)
{
    if (f->before && f->request.status == 206) /* This is no beginning, and the whole has a digest. */
        return false;
    if (f->order.document && has_earlier_answer(f) && index_begins_wrong(f, data, size))
        return true;
    if (!f->order.document && file_begins_wrong(f, data, size))
        return true;
    return web_page_is_suspected(f) && web_page_begins(f->order.path, data, size);
}

bool empty_answer_is_notice(const struct flight *f)
{
    if (!f->order.document)
        return web_page_is_suspected(f);
    return f->record.has_copy && (web_page_is_suspected(f) || index_needs_bytes(f)) && !copy_is_empty(f);
}

bool answer_is_doubtful(struct flight *f, const char *data, size_t size)
{
    const struct flight_order *o = &f->order;

    if (!o->in_folder || o->document || has_earlier_answer(f))
        return false;
    const struct repo *repo = flight_repo(f);
    if (!repo || f->remote + 1 < repo_entry_of(repo)->rules.remote_count)
        return false;
    if (size == 0)
        return is_pom(o);
    return file_begins_wrong(f, data, size) && !web_page_begins(o->path, data, size);
}

/* --- answers that end too early --- */

/* A file outside of a package can have any content, such as the first part of a split archive. */
static bool needs_ending(const struct flight *f)
{
    const struct flight_order *o = &f->order;

    if (o->document)
        return f->record.has_copy;
    return o->package && o->version && (is_archive(o->path) || is_pom(o) || is_json_descriptor(o));
}

void answer_watch_ending(struct flight *f, const char *data, size_t size)
{
    bool is_plain_archive = f->order.in_folder && is_archive(f->order.path);

    if ((!needs_ending(f) && !is_plain_archive) || flight_wanted_digests(f).kinds)
        return;
    f->needs_unpacking = archive_is_packed(data, size);
    if (!needs_ending(f))
        return;
    const char *end = data + size, *at = prolog_skip(data + typed_mark(data, size), end);
    end_check_init(&f->end_check, at, (size_t)(end - at));
}

bool answer_is_cut(const struct flight *f)
{
    if (f->received == 0 && f->request.status == 200) /* With chunks, the headers did not show this. */
        return !f->is_doubtful && empty_answer_is_notice(f);
    return end_check_fails(&f->end_check);
}
