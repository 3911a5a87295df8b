/* SPDX-License-Identifier: Apache-2.0 */
/* A project's page: read as HTML and JSON, joined, without what is blocked, written (page.h); the document
 * of ours (project.h); which form a client wants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/packages/model.h"
#include "src/formats/common/clients.h"
#include "src/formats/pypi/page.h"
#include "src/formats/pypi/project.h"
#include "src/formats/pypi/pypi.h"
#include "src/packages/publish/publication.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static struct arena a;
static struct buf out;

static int setup(void **state)
{
    arena_init(&a);
    buf_init(&out, PAGE_BYTES);
    return 0;
}

static int teardown(void **state)
{
    arena_release(&a);
    buf_free(&out);
    return 0;
}

/* The files of a page, by their names. */
static bool keep(const struct page_file *file, void *arg)
{
    json_object_set_new(arg, file->name, span_json(file->whole));
    return true;
}

static json_t *files_of(const char *data, size_t size, const char *type, const char *url)
{
    json_t *files = json_object();
    struct why why = { "" };
    struct page_text page;

    assert_int_equal(page_open(&page, data, size, type, url, &why), OK);
    page_each(&page, keep, files);
    page_close(&page);
    return files;
}

static const json_t *file_in(const json_t *page, const char *name)
{
    json_t *file;
    size_t i;

    json_array_foreach (json_object_get(page, "files"), i, file)
        if (strcmp(json_string_value(json_object_get(file, "filename")), name) == 0)
            return file;
    return NULL;
}

static json_t *compose(const char *variant, const struct page_source *sources, unsigned count)
{
    struct page_request q = { .base = "http://h/r", .project = "lib", .variant = variant, .arena = &a };
    struct why why = { "" };

    buf_clear(&out);
    assert_int_equal(page_compose(&q, sources, count, &out, &why), OK);
    json_t *page = strcmp(variant, "json") != 0 ? NULL : json_loadb(out.data, out.length, 0, NULL);
    assert_true(page || strcmp(variant, "json") != 0);
    return page;
}

static const char html[] =
    "<!DOCTYPE html><html><head><meta name='pypi:repository-version' content='1.1'></head><body>\n"
    "<h1>Links</h1><a class=x>no link</a>\n"
    "<A\n HREF=\"../../files/lib-1.0-py3-none-any.whl#sha256=ab12\" data-requires-python=\"&gt;=3.8,&#60;4\" "
    "data-dist-info-metadata=\"sha256=cd\" > lib-1.0-py3-none-any.whl </a><br>\n"
    "<a href='lib-1.1.tar.gz' data-yanked=\"it&apos;s &quot;bad&quot; &amp; &#x1F600; &bogus;\">"
    "lib-1.1.tar.gz</a>"
    "<a href=lib-1.2.tar.gz#md5=ef data-yanked>lib-1.2.tar.gz</a>"
    "<a href=../evil>e</a><a href='..%2fevil.whl'>e</a><a href=.hidden.whl>h</a><a href='unclosed";

static void html_is_read(void **state)
{
    json_t *page = files_of(html, sizeof html - 1, "text/html; charset=utf-8", NULL);
    const char *reason;

    assert_int_equal(json_object_size(page), 3);
    const json_t *f = json_object_get(page, "lib-1.0-py3-none-any.whl");
    assert_string_equal(json_string_value(json_object_get(f, "url")), "../../files/lib-1.0-py3-none-any.whl");
    assert_string_equal(json_string_value(json_object_get(json_object_get(f, "hashes"), "sha256")), "ab12");
    assert_string_equal(json_string_value(json_object_get(f, "requires-python")), ">=3.8,<4");
    assert_string_equal(json_string_value(json_object_get(json_object_get(f, "core-metadata"), "sha256")),
                        "cd");
    f = json_object_get(page, "lib-1.1.tar.gz");
    assert_true(page_yanked(f, &reason));
    assert_string_equal(reason, "it's \"bad\" & \xf0\x9f\x98\x80 &bogus;");
    assert_int_equal(json_object_size(json_object_get(f, "hashes")), 0);
    f = json_object_get(page, "lib-1.2.tar.gz");
    assert_true(page_yanked(f, &reason) && !reason);
    assert_null(json_object_get(page, "../evil.whl"));
    json_decref(page);
    for (size_t n = 0; n < sizeof html; n++) { /* however it is cut off */
        char *copy = malloc(n ? n : 1);
        memcpy(copy, html, n);
        json_decref(files_of(copy, n, "text/html", NULL));
        free(copy);
    }
}

static void html_comes_out_as_it_went_in(void **state)
{
    struct page_source s = { .data = html, .size = sizeof html - 1, .content_type = "text/html" };
    json_t *first = compose("json", &s, 1), *second;

    assert_string_equal(json_string_value(json_object_get(json_object_get(first, "meta"), "api-version")),
                        "1.0");
    (void)compose("html", &s, 1);
    assert_non_null(strstr(out.data, "data-yanked=\"it&#x27;s &quot;bad&quot; &amp;"));
    assert_non_null(strstr(out.data, "href=\"../../lib/1.0/lib-1.0-py3-none-any.whl#sha256=ab12\""));
    assert_null(strstr(out.data, "md5")); /* pip refuses lock files with it */
    char *copy = strdup(out.data);
    s = (struct page_source){ .data = copy, .size = strlen(copy), .content_type = "text/html" };
    second = compose("json", &s, 1);
    assert_true(json_equal(first, second));
    free(copy);
    json_decref(first);
    json_decref(second);
}

#define FILE_OF(name, time)                                                                                  \
    "{\"filename\":\"" name "\",\"url\":\"u\",\"hashes\":{},\"size\":1,\"upload-time\":\"" time "\"}"
static const char young[] = "{\"files\":[" FILE_OF("lib-1.0.tar.gz", "2020-01-01T00:00:00Z") "," FILE_OF(
    "lib-2.0.tar.gz", "2024-01-01T00:00:00.5Z") "," FILE_OF("lib-3.0.tar.gz",
                                                            "soon") "," FILE_OF("odd.bin",
                                                                                "2020-01-01T00:00:00Z") "]}";
static const char ours[] = "{\"files\":[" FILE_OF("lib-1.0.tar.gz", "2025-01-01T00:00:00Z") "]}";

/* Blocks what was released after 2021, and what has no date. */
static bool judge(const void *policy, const struct page_entry *entry)
{
    assert_string_equal(policy, "p");
    return entry->released_ms && entry->released_ms < 1609459200000;
}

static void blocked_versions_are_left_out(void **state)
{
    struct page_source s = { .data = young, .size = strlen(young), .allowed = judge, .policy = "p" };
    json_t *page = compose("json", &s, 1), *versions = json_object_get(page, "versions");

    assert_int_equal(json_array_size(json_object_get(page, "files")), 2);
    assert_int_equal(json_array_size(versions), 1);
    assert_string_equal(json_string_value(json_array_get(versions, 0)), "1.0");
    assert_string_equal(json_string_value(json_object_get(file_in(page, "odd.bin"), "url")),
                        "../../lib/unknown/odd.bin");
    json_decref(page);
}

/* Rule: clients see one hash, of a kind that pip accepts in lock files. */
static void only_strong_hashes_are_offered(void **state)
{
    static const char *const rows[][2] = {
        { "\"md5\":\"a\",\"sha256\":\"b\",\"blake2b_256\":\"c\"", "{\"sha256\":\"b\"}" },
        { "\"sha1\":\"a\",\"sha512\":\"b\",\"sha384\":\"c\"", "{\"sha512\":\"b\"}" },
        { "\"md5\":\"a\",\"blake2b_256\":\"c\"", "{}" },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *data = arena_printf(&a,
                                        "{\"files\":[{\"filename\":\"lib-1.0.zip\",\"url\":\"u\","
                                        "\"hashes\":{%s}}]}",
                                        rows[i][0]);
        struct page_source s = { .data = data, .size = strlen(data) };
        json_t *page = compose("json", &s, 1);
        char *hashes = json_dumps(json_object_get(file_in(page, "lib-1.0.zip"), "hashes"), JSON_COMPACT);
        assert_string_equal(hashes, rows[i][1]);
        free(hashes);
        json_decref(page);
    }
}

static void the_first_source_of_a_file_counts(void **state)
{
    struct page_source s[] = { { .data = "{}", .size = 2 },
                               { .data = ours, .size = strlen(ours) },
                               { .data = young, .size = strlen(young), .allowed = judge, .policy = "p" } };
    json_t *page = compose("json", s + 1, 2);

    assert_int_equal(json_array_size(json_object_get(page, "files")), 2);
    assert_string_equal(json_string_value(json_object_get(file_in(page, "lib-1.0.tar.gz"), "upload-time")),
                        "2025-01-01T00:00:00Z");
    json_decref(page);
    struct page_request q = { .base = "", .project = "lib", .variant = "json", .arena = &a };
    struct why why;
    buf_clear(&out);
    assert_int_equal(page_compose(&q, s, 3, &out, &why), ERR_UPSTREAM);
    assert_int_equal(page_compose(&q, s, 0, &out, &why), ERR_NOT_FOUND);
}

/* --- the document of ours --- */

/* Changes the document in `out` as src/packages does. */
static enum err change(const struct package_document *d, void *what)
{
    struct digest_values digests = { .kinds = DIGEST_SHA256 | DIGEST_MD5, .sha256 = { 1 } };
    struct publication p = { .upload = {
                                 .package = "lib", .document = "lib", .digests = &digests, .format = what } };
    struct buf next;
    struct why why;

    arena_init(&p.upload.arena);
    buf_init(&next, PROJECT_BYTES);
    enum err e = d->change(&p.upload, out.length ? out.data : NULL, out.length, &next, &why);
    if (!e) {
        buf_clear(&out);
        assert_int_equal(buf_add(&out, next.data ? next.data : "", next.length), OK);
    }
    buf_free(&next);
    arena_release(&p.upload.arena);
    return e;
}

static enum err yank_all(const struct releases_edit *edit, struct releases *all, struct upload *u,
                         struct why *why)
{
    all->list->state = RELEASE_YANKED;
    all->list->reason = "why";
    return OK;
}

static enum err removed(const char *path, bool tree)
{
    struct package_removal r = { { &pypi_model, "lib", releases_remove }, path, tree };

    return change(model_document(&a, &pypi_model), &r);
}

static void projects_change(void **state)
{
    struct project_file f = { .facts = { .name = "Lib", .project = "lib", .file_name = "lib-1.0.tar.gz" } };
    struct releases_edit yank = { &pypi_model, "lib", yank_all };
    struct project_status status = { "archived", "r" };

    assert_true(pypi_version_parse(&a, "1.0", &f.facts.version));
    assert_int_equal(change(&project_set_status, &status), ERR_NOT_FOUND);
    assert_int_equal(change(&project_upload, &f), OK);
    assert_int_equal(change(&project_upload, &f), ERR_AGAIN);
    assert_int_equal(change(model_document(&a, &pypi_model), &yank), OK);
    f.facts.file_name = "lib-1.0.zip";
    assert_int_equal(change(&project_upload, &f), OK);
    json_t *p = json_loads(out.data, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(file_in(p, "lib-1.0.zip"), "yanked")), "why");
    json_decref(p);
    assert_int_equal(change(&project_set_status, &(struct project_status){ "gone", NULL }), ERR_BAD_REQUEST);
    assert_int_equal(change(&project_set_status, &status), OK);
    f.facts.file_name = "lib-1.0.tar.bz2";
    assert_int_equal(change(&project_upload, &f), ERR_FORBIDDEN);
    assert_int_equal(removed("lib/1.1", true), ERR_NOT_FOUND);
    assert_int_equal(removed("lib/1.0/lib-1.0.zip", false), OK);
    assert_non_null(strstr(out.data, "lib-1.0.tar.gz"));
    assert_int_equal(removed("lib", true), OK);
    assert_null(strstr(out.data, "1.0"));
    assert_true(out.length > 0); /* its status is worth keeping */
    assert_int_equal(change(&project_set_status, &(struct project_status){ "active", NULL }), OK);
    assert_int_equal(out.length, 0);
}

/* Rule: a page is limited by its bytes, not by how many files it names. */
static void pages_of_very_many_files_are_read(void **state)
{
    enum { FILES = 60000 };
    struct buf b;
    struct why why = { "" };
    struct page_text page;

    buf_init(&b, PAGE_BYTES);
    for (unsigned i = 0; i < FILES; i++)
        (void)buf_printf(&b, "%s{\"filename\":\"lib-%u.zip\",\"url\":\"u%u\"}", i ? "," : "{\"files\":[", i,
                         i);
    (void)buf_puts(&b, "]}");
    assert_int_equal(page_open(&page, b.data, b.length, NULL, NULL, &why), OK);
    assert_string_equal(span_text(&a, page_find(&page, "lib-59999.zip", &a)->url), "u59999");
    assert_null(page_find(&page, "lib-60000.zip", &a));
    page_close(&page);
    buf_free(&b);
}

static void clients_get_the_form_they_like(void **state)
{
    static const char *const rows[][3] = {
        { NULL, NULL, "html" },
        { "", NULL, NULL },
        { "*/*", NULL, "html" },
        { "image/png", NULL, NULL },
        { "application/vnd.pypi.simple.v1+json, application/vnd.pypi.simple.v1+html; q=0.1, "
          "text/html; q=0.01",
          NULL, "json" },
        { "application/vnd.pypi.simple.v1+html,text/html;q=0.9", NULL, "html-v1" },
        { "text/html;q=0.4 , APPLICATION/JSON ; q=0.5", NULL, "json" },
        { "*/*;q=0.1,text/html;q=0", NULL, "json" },
        { "text/*", NULL, "html" },
        { "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", NULL, "html" },
        { "text/html", "application/vnd.pypi.simple.latest+json", "json" },
        { NULL, "x", NULL },
        { NULL, "application/vnd.pypi.simple.v1 json", "json" },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *got = pypi_variant(rows[i][0], rows[i][1]);
        assert_string_equal(got ? got : "none", rows[i][2] ? rows[i][2] : "none");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(html_is_read, setup, teardown),
        cmocka_unit_test_setup_teardown(html_comes_out_as_it_went_in, setup, teardown),
        cmocka_unit_test_setup_teardown(blocked_versions_are_left_out, setup, teardown),
        cmocka_unit_test_setup_teardown(only_strong_hashes_are_offered, setup, teardown),
        cmocka_unit_test_setup_teardown(the_first_source_of_a_file_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(projects_change, setup, teardown),
        cmocka_unit_test_setup_teardown(pages_of_very_many_files_are_read, setup, teardown),
        cmocka_unit_test(clients_get_the_form_they_like),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
