/* SPDX-License-Identifier: Apache-2.0 */
/* Firewalls and gateways answer with status 200 and a page or an error message, and caches can keep half a
 * file. These checks tell such responses from the real ones. Some servers call every file text/html, so the
 * bytes decide.
 *
 * A check of a download first runs on the loop, where it sees only the beginning and `r->arena` is NULL. It
 * returns ERR_AGAIN there if it needs the whole file, and then runs again in the sandbox. */
#include "src/formats/common/validate.h"

#include <ctype.h>
#include <string.h>

#include "pantera/archive/stream.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/packages/package.h"
#include "pantera/parse/span_stream.h"
#include "pantera/parse/xml.h"

enum { MESSAGE_BYTES_MAX = 1000 };
enum { ZIP_END_BYTES = 22 + UINT16_MAX };  /* the last record of a zip, with its comment */
enum { PACKED_FILE_BYTES_MAX = 64 << 20 }; /* Clients wait while a file is unpacked. */

static bool has_at(const struct response *r, size_t at, const char *text)
{
    return r->text_size - at >= strlen(text) && strncasecmp(r->text + at, text, strlen(text)) == 0;
}

static bool contains(const struct response *r, const char *text)
{
    return memmem(r->text, r->text_size, text, strlen(text)) != NULL;
}

static size_t content_offset(const struct response *r)
{
    for (size_t at = typed_mark(r->text, r->text_size); at < r->text_size; at++) {
        if (has_at(r, at, "<!--") || has_at(r, at, "<?xml")) {
            const char *closing = has_at(r, at, "<!--") ? "-->" : "?>";
            const char *found = memmem(r->text + at, r->text_size - at, closing, strlen(closing));
            at = found ? (size_t)(found - r->text) + strlen(closing) - 1 : r->text_size;
        } else if (!isspace((unsigned char)r->text[at])) {
            return at;
        }
    }
    return r->text_size;
}

static bool begins_with(const struct response *r, const char *text)
{
    return has_at(r, content_offset(r), text);
}

char response_first(const struct response *r)
{
    size_t at = content_offset(r);

    if (at == r->text_size)
        return 0;
    return r->text[at];
}

bool response_is_text(const struct response *r)
{
    for (size_t i = 0; i < r->text_size && i < KIB(1); i++)
        if (iscntrl((unsigned char)r->text[i]) && !isspace((unsigned char)r->text[i]))
            return false;
    return true;
}

static bool is_web_page(const struct response *r)
{
    static const char *const tags[] = { "<!doctype html", "<html", "<head>", "<head ", "<body", "<meta ",
                                        "<title>",        "<h1",   "<h2",    "<h3",    "<div",  "<center",
                                        "<script",        "<p>",   "<p ",    "<pre>",  "<b>",   "<br>",
                                        "<iframe",        "<span", "<style" };

    for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
        if (begins_with(r, tags[i]))
            return true;
    return false;
}

bool response_has_markup(const struct response *r)
{
    if (!response_is_text(r))
        return begins_with(r, "\xff\xfe<"); /* UTF-16 */
    return !response_first(r) || is_web_page(r) || begins_with(r, "{\"") || contains(r, "</") ||
           contains(r, "<br");
}

enum err response_reject(const struct response *r, const char *reason, struct why *why)
{
    if (r->text_size == 0)
        reason = "it is empty";
    else if (is_web_page(r))
        reason = "it is a web page";
    return fail(why, ERR_UPSTREAM, "%s", reason);
}

/* --- text --- */

/* A short text that begins with a bare word, as "Too many requests" does. So do keys and lists of URLs. */
static bool is_sentence(const struct response *r)
{
    const char *word = r->text + content_offset(r), *after = word;

    if (contains(r, text_has_suffix(r->path, ".list") ? ":/" : "-----BEGIN ") || contains(r, " comment: "))
        return false;
    while (isalpha((unsigned char)*after))
        after++;
    return r->text_size <= MESSAGE_BYTES_MAX && after > word && isspace((unsigned char)*after);
}

enum err validate_text(const struct response *r, struct why *why)
{
    if (!response_first(r) || !response_is_text(r) || is_web_page(r) || is_sentence(r))
        return response_reject(r, "it is not the expected kind of text file", why);
    if (begins_with(r, "-----BEGIN ") && r->text_size == r->body.size && !contains(r, "-----END "))
        return response_reject(r, "it is truncated", why);
    return response_first(r) == '{' ? validate_json(r, why) : OK;
}

/* {"status": 503, "error": "maintenance"} has a field of an error, and no other field with content. */
static bool is_json_error(const struct response *r)
{
    static const char fields[] = " error errors message detail msg status statusCode code success ";
    const char *key;
    json_t *value, *object = json_in(r->arena, json_read(r->text, r->text_size, 0, NULL));
    bool found = false;

    json_object_foreach (object, key, value) {
        if (strcasestr(fields, arena_printf(r->arena, " %s ", key)))
            found = true;
        else if (json_object_size(value) || json_array_size(value))
            return false;
    }
    return found;
}

enum err validate_json(const struct response *r, struct why *why)
{
    struct input in;

    if (response_first(r) != '{' && response_first(r) != '[')
        return response_reject(r, "it is not JSON", why);
    if (!r->arena)
        return ERR_AGAIN;
    if (r->text_size <= MESSAGE_BYTES_MAX && is_json_error(r))
        return response_reject(r, "it is an error message", why);
    document_input(&r->body, &in);
    input_seek(&in, content_offset(r));
    struct span_stream s = span_stream_of(&in);
    s.mend = true;
    while (!span_stream_at_end(&s)) /* A paged index has one value for each page. */
        if (span_stream_enter(&s))
            for (struct span key; span_stream_key(&s, &key);)
                span_stream_skip(&s);
    bool is_valid = span_stream_end(&s);
    if (!is_valid && !utf8_valid(r->text, r->text_size)) /* Readers repair an entry in another encoding. */
        is_valid = json_in(r->arena, json_read_foreign(r->text, r->text_size, 0, NULL)) != NULL;
    return input_end(&in, is_valid ? OK : response_reject(r, "its JSON is invalid or truncated", why), why);
}

static void on_element_end(void *last_path, const char *path, const char *text)
{
    snprintf(last_path, KIB(1), "%s", path);
}

/* "</project.name>" does not close <project>. */
static bool has_closing_tag(const struct response *r, const char *name)
{
    const char *tag = arena_printf(r->arena, "</%s", name), *end = r->text + r->text_size;

    for (const char *at = r->text; (at = memmem(at, (size_t)(end - at), tag, strlen(tag)));) {
        at += strlen(tag);
        if (at[strspn(at, " \t\r\n")] == '>')
            return true;
    }
    return false;
}

enum err validate_xml(const struct response *r, const char *root, struct why *why)
{
    char last_path[KIB(1)] = "";
    const struct xml_reader reader = {
        .on_close = on_element_end, .arg = last_path, .text_limit = MIB(4), .dialect = XML_LENIENT
    };

    if (!r->arena)
        return is_web_page(r) ? response_reject(r, "", why) : ERR_AGAIN;
    /* Clients cope with many mistakes, so the closing tag is enough. */
    if (r->text_size < r->body.size || has_closing_tag(r, root))
        return OK;
    if (xml_read(r->text, r->text_size, &reader, why) == OK && strcmp(last_path, root) == 0)
        return OK;
    return response_reject(r, arena_printf(r->arena, "it has no complete <%s> element", root), why);
}

/* --- archives and other files --- */

static bool is_archive(const struct response *r)
{
    return archive_is_packed(r->text, r->text_size) || has_at(r, 0, "PK\3\4") || has_at(r, 0, "PK\5\6");
}

enum err validate_archive(const struct response *r, struct why *why)
{
    bool is_packed = archive_is_packed(r->text, r->text_size), is_cut;
    size_t size = r->body.size, tail = size < ZIP_END_BYTES ? size : ZIP_END_BYTES;
    struct input in;

    if (!is_archive(r))
        return response_reject(r, "it is not an archive", why);
    if (is_packed && !r->body.kind && size > PACKED_FILE_BYTES_MAX)
        return OK;
    if (!r->arena)
        return ERR_AGAIN;
    document_input(&r->body, &in);
    input_seek(&in, size - tail);
    if (is_packed)
        is_cut = archive_packed_is_cut(in.data, in.fd, size);
    else
        is_cut = input_need(&in, tail) && !memmem(in.at, tail, "PK\5\6", 4);
    return input_end(&in, is_cut ? response_reject(r, "it is truncated", why) : OK, why);
}

bool is_archive_name(const char *path)
{
    static const char *const endings[] = { ".jar", ".war", ".aar", ".zip",   ".gz",  ".tgz", ".xz",  ".bz2",
                                           ".zst", ".apk", ".whl", ".nupkg", ".ear", ".aab", ".hpi", ".txz" };

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++)
        if (text_has_suffix(path, endings[i]))
            return true;
    return false;
}

enum err validate_file(const struct response *r, struct why *why)
{
    const char *type = r->body.content_type, *name = path_file_name(r->path);

    if (!is_archive_name(name)) {
        bool is_suspect = strcasestr(type, "text/html") && !strcasestr(name, ".htm");
        return is_suspect && (r->text_size == 0 || is_web_page(r)) ? response_reject(r, "", why) : OK;
    }
    if (is_archive(r))
        return validate_archive(r, why);
    if (begins_with(r, "#!") || begins_with(r, "@")) /* A jar can have a launch script. */
        return OK;
    /* Some servers send "table.json.gz" and "table.csv.gz" unpacked. */
    if (text_has_suffix(name, ".json.gz"))
        return validate_json(r, why);
    if (text_has_suffix(name, ".gz") && r->text_size > MESSAGE_BYTES_MAX && !is_web_page(r))
        return OK;
    bool is_message = response_is_text(r) && (strcasestr(type, "text/") || strcasestr(type, "json"));
    return is_message || response_has_markup(r) ? response_reject(r, "it is not an archive", why) : OK;
}

/* Ignores parameters, such as the character set. */
static bool is_same_media_type(const char *a, const char *b)
{
    size_t length = strcspn(a, "; ");

    return length == strcspn(b, "; ") && strncasecmp(a, b, length) == 0;
}

enum err validate_replacement(const struct response *r, struct why *why)
{
    const char *type = r->body.content_type;
    bool has_other_type = *type ? !is_same_media_type(type, r->copy_type) : r->text_size == 0;

    if (has_other_type && r->copy_has_bytes && (r->text_size == 0 || is_web_page(r)))
        return response_reject(r, "", why);
    if (!has_other_type || response_first(r) != '{' || r->text_size > MESSAGE_BYTES_MAX)
        return validate_file(r, why);
    if (!r->arena)
        return ERR_AGAIN;
    return is_json_error(r) ? response_reject(r, "it is an error message", why) : validate_file(r, why);
}

/* --- whole formats --- */

static enum err validate_releases(const struct response *r, struct why *why)
{
    const struct document_request q = {
        .kind = r->body.kind, .path = r->path, .package = r->package, .arena = r->arena
    };
    struct releases releases;

    releases_init(&releases, r->arena);
    return q.kind->parse(&r->body, &q, &releases, why);
}

enum err validate_json_format(const struct response *r, struct why *why)
{
    const struct document_kind *kind = r->body.kind;

    if (!kind)
        return r->copy_type ? validate_replacement(r, why) : validate_file(r, why);
    return kind->parse && !kind->parts ? validate_releases(r, why) : validate_json(r, why);
}

enum err validate_mixed_format(const struct response *r, struct why *why)
{
    if (!r->body.kind || r->body.kind->parse)
        return validate_json_format(r, why);
    if (is_archive(r))
        return validate_archive(r, why);
    return response_is_text(r) ? validate_text(r, why) : OK;
}
