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
static void metadata_attributes(struct buf *b, struct span metadata, struct arena *a)
{
    const char *sha256 = span_text(a, span_get(metadata, "sha256"));
    const char *value = sha256 ? arena_printf(a, "sha256=%s", sha256) : "true";

    attribute(b, "data-core-metadata", value);
    attribute(b, "data-dist-info-metadata", value);
}

/* One hash for each file: uv copies all hashes into its lock file, and pip refuses lock files with weak ones
 * like md5. PEP 691 wants names of hashlib, which blake2b_256 is not. Old indexes may only know weak hashes:
 * Pantera compares the file with them, and clients get none. Returns the name of the hash, or NULL. */
static const char *hash_choose(struct span hashes, struct span *ret)
{
    static const char *const good[] = { "sha256", "sha512", "sha384" };

    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        *ret = span_get(hashes, good[i]);
        if (span_is_string(*ret))
            return good[i];
    }
    return NULL;
}

static void write_anchor(const struct listed_file *listed, struct arena *a, struct buf *b)
{
    const struct page_file *file = listed->file;
    const char *python = span_text(a, file->requires_python), *reason = span_text(a, file->yanked);
    struct span hash;
    const char *kind = hash_choose(file->hashes, &hash), *hex = span_text(a, hash);

    (void)buf_puts(b, "<a href=\"");
    page_escape(b, listed->url);
    if (hex)
        page_escape(b, arena_printf(a, "#%s=%s", kind, hex));
    (void)buf_puts(b, "\"");
    if (python)
        attribute(b, "data-requires-python", python);
    if (file->metadata.at)
        metadata_attributes(b, file->metadata, a);
    if (file->yanked.at && !span_is(file->yanked, "false"))
        attribute(b, "data-yanked", reason ? reason : "");
    if (listed->provenance)
        attribute(b, "data-provenance", listed->provenance);
    (void)buf_puts(b, ">");
    page_escape(b, file->name);
    (void)buf_puts(b, "</a><br/>\n");
}

/* `key` is written as it is, with its comma, quotes and colon. A missing value is left out. */
static void field_copy(struct buf *b, const char *key, struct span value)
{
    if (!value.at)
        return;
    (void)buf_puts(b, key);
    (void)buf_add(b, value.at, value.size);
}

static void field_write(struct buf *b, const char *key, const char *text, struct arena *a)
{
    if (!text)
        return;
    (void)buf_puts(b, key);
    (void)buf_puts(b, json_text(a, json_string(text)));
}

/* Copies a member from its key's opening quote to the end of its value. */
static void member_copy(struct buf *b, struct span key, struct span value)
{
    (void)buf_add(b, key.at - 1, (size_t)(value.at + value.size - key.at) + 1);
}

static void hashes_copy(struct buf *b, struct span hashes)
{
    struct span key, value;
    bool first = true;

    (void)buf_puts(b, "{");
    for (struct span_walk walk = span_walk(hashes); span_next(&walk, &key, &value);) {
        if (!span_is_string(value))
            continue;
        if (!first)
            (void)buf_puts(b, ",");
        member_copy(b, key, value);
        first = false;
    }
    (void)buf_puts(b, "}");
}

static void chosen_hash_copy(struct buf *b, struct span hashes)
{
    struct span hash;
    const char *kind = hash_choose(hashes, &hash);

    (void)buf_puts(b, "{");
    if (kind) {
        (void)buf_puts(b, "\"");
        (void)buf_puts(b, kind);
        field_copy(b, "\":", hash);
    }
    (void)buf_puts(b, "}");
}

static void unknown_fields_copy(struct buf *b, const struct page_file *file)
{
    struct span key, value;

    for (struct span_walk walk = span_walk(file->whole); span_next(&walk, &key, &value);) {
        if (page_file_knows(key) || !page_field_is_harmless(key, value))
            continue;
        (void)buf_puts(b, ",");
        member_copy(b, key, value);
    }
}

static void write_object(const struct listed_file *listed, struct arena *a, struct buf *b)
{
    const struct page_file *file = listed->file;
    bool is_legacy = listed->version != NULL;

    field_copy(b, "{\"filename\":", file->filename);
    (void)buf_puts(b, ",\"url\":\"");
    (void)buf_puts(b, listed->url); /* An encoded URL needs no escapes. */
    (void)buf_puts(b, "\",\"hashes\":");
    if (is_legacy)
        hashes_copy(b, file->hashes);
    else
        chosen_hash_copy(b, file->hashes);
    field_write(b, ",\"version\":", listed->version, a);
    field_copy(b, ",\"requires-python\":", file->requires_python);
    field_copy(b, ",\"size\":", file->size);
    field_copy(b, ",\"upload-time\":", file->upload_time);
    field_write(b, ",\"upload-time\":", listed->upload_time, a);
    field_copy(b, ",\"yanked\":", file->yanked);
    /* PEP 714: only HTML may repeat this under the old name. In JSON, that name crashes Debian 12's pip. */
    if (span_object(file->metadata)) {
        (void)buf_puts(b, ",\"core-metadata\":");
        hashes_copy(b, file->metadata);
    } else {
        field_copy(b, ",\"core-metadata\":", file->metadata);
    }
    field_write(b, ",\"provenance\":", listed->provenance, a);
    if (file->has_unknown_keys && !is_legacy)
        unknown_fields_copy(b, file);
    (void)buf_puts(b, "}");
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

void page_write_file(const struct listed_file *listed, const char *variant, bool first, struct arena *scratch,
                     struct buf *ret)
{
    if (strcmp(variant, "json") != 0) {
        write_anchor(listed, scratch, ret);
        return;
    }
    if (!first)
        (void)buf_puts(ret, ",");
    write_object(listed, scratch, ret); /* errors are kept in `ret` */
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
        (void)buf_printf(ret, ",\"%s\":", key); /* page_open keeps no key that needs an escape */
        (void)json_write(ret, value, 0);
    }
    (void)buf_puts(ret, "}");
}
