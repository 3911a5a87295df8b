/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/page_write.c: writes a project's page as JSON (PEP 691, 700, 714, 740, 792) or
 * HTML (PEP 503, 592, 629, 658, 714, 792). */
#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/pypi/page.h"

void page_escape(struct buf *b, const char *text)
{
    for (; *text; text++) {
        size_t n = strcspn(text, "&<>\"'");
        (void)buf_add(b, text, n);
        text += n;
        switch (*text) {
        case '&': (void)buf_puts(b, "&amp;"); break;
        case '<': (void)buf_puts(b, "&lt;"); break;
        case '>': (void)buf_puts(b, "&gt;"); break;
        case '"': (void)buf_puts(b, "&quot;"); break;
        case '\'': (void)buf_puts(b, "&#x27;"); break;
        default: return;
        }
    }
}

const char *page_content_type(const char *variant)
{
    return strncmp(variant, "legacy", 6) == 0 ? "application/json"
           : strcmp(variant, "json") == 0     ? "application/vnd.pypi.simple.v1+json"
           : strcmp(variant, "html-v1") == 0  ? "application/vnd.pypi.simple.v1+html"
                                              : "text/html; charset=utf-8";
}

static void attribute(struct buf *b, const char *name, const char *value)
{
    (void)buf_printf(b, " %s=\"", name);
    page_escape(b, value);
    (void)buf_puts(b, "\"");
}

/* Writes "sha256=..." if `metadata` has that hash, otherwise "true". */
static void metadata_attributes(struct buf *b, const json_t *metadata)
{
    static const char *const names[] = { "data-core-metadata", "data-dist-info-metadata" };
    const char *sha256 = json_string_value(json_object_get(metadata, "sha256"));

    for (unsigned i = 0; metadata && i < 2; i++) {
        (void)buf_printf(b, " %s=\"%s", names[i], sha256 ? "sha256=" : "true");
        page_escape(b, sha256 ? sha256 : "");
        (void)buf_puts(b, "\"");
    }
}

static void write_anchor(const json_t *file, struct buf *b)
{
    const char *name = json_string_value(json_object_get(file, "filename")), *reason, *kind;
    const char *python = json_string_value(json_object_get(file, "requires-python"));
    const char *provenance = json_string_value(json_object_get(file, "provenance"));
    json_t *hashes = json_object_get(file, "hashes"), *hash = json_object_get(hashes, "sha256");

    (void)buf_puts(b, "<a href=\"");
    page_escape(b, json_string_value(json_object_get(file, "url")));
    kind = "sha256";
    if (!hash) { /* PEP 503 allows any hash that hashlib guarantees */
        void *first = json_object_iter(hashes);
        kind = first ? json_object_iter_key(first) : NULL;
        hash = first ? json_object_iter_value(first) : NULL;
    }
    if (kind && json_is_string(hash)) {
        (void)buf_puts(b, "#");
        page_escape(b, kind);
        (void)buf_puts(b, "=");
        page_escape(b, json_string_value(hash));
    }
    (void)buf_puts(b, "\"");
    if (python)
        attribute(b, "data-requires-python", python);
    metadata_attributes(b, json_object_get(file, "core-metadata"));
    if (page_yanked(file, &reason))
        attribute(b, "data-yanked", reason ? reason : "");
    if (provenance)
        attribute(b, "data-provenance", provenance);
    (void)buf_puts(b, ">");
    page_escape(b, name);
    (void)buf_puts(b, "</a><br/>\n");
}

static void meta(struct buf *b, const char *name, const char *content)
{
    if (!content)
        return;
    (void)buf_printf(b, "<meta name=\"%s\" content=\"", name);
    page_escape(b, content);
    (void)buf_puts(b, "\">\n");
}

static void html_begin(const json_t *head, struct buf *b)
{
    const json_t *status = json_object_get(head, "project-status");
    const char *name = json_string_value(json_object_get(head, "name"));

    (void)buf_puts(b, "<!DOCTYPE html>\n<html>\n<head>\n");
    meta(b, "pypi:repository-version", "1.4");
    meta(b, "pypi:project-status", json_string_value(json_object_get(status, "status")));
    meta(b, "pypi:project-status-reason", json_string_value(json_object_get(status, "reason")));
    (void)buf_puts(b, "<title>Links for ");
    page_escape(b, name);
    (void)buf_puts(b, "</title>\n</head>\n<body>\n<h1>Links for ");
    page_escape(b, name);
    (void)buf_puts(b, "</h1>\n");
}

void page_write_begin(const json_t *head, const char *variant, struct buf *ret)
{
    if (strcmp(variant, "json") != 0)
        html_begin(head, ret);
    else
        (void)buf_puts(ret, "{\"files\":[");
}

void page_write_file(const json_t *file, const char *variant, bool first, struct buf *ret)
{
    if (strcmp(variant, "json") != 0) {
        write_anchor(file, ret);
        return;
    }
    if (!first)
        (void)buf_puts(ret, ",");
    (void)json_write(ret, file, 0); /* errors are kept in `ret` */
}

void page_write_end(const json_t *head, const char *variant, struct buf *ret)
{
    const char *key;
    json_t *value;

    if (strcmp(variant, "json") != 0) {
        (void)buf_puts(ret, "</body>\n</html>\n");
        return;
    }
    (void)buf_puts(ret, "]");
    json_object_foreach ((json_t *)head, key, value) {
        (void)buf_printf(ret, ",\"%s\":", key); /* our own keys need no escapes */
        (void)json_write(ret, value, 0);
    }
    (void)buf_puts(ret, "}");
}
