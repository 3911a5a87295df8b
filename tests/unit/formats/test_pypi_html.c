/* SPDX-License-Identifier: Apache-2.0 */
/* Rule: an index in HTML names its files by their URLs, read as a browser reads them (page_html.c). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "src/formats/pypi/page.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

#define AT "http://up.example/simple/lib/"
#define LONG "opentelemetry_instrumentation_aws_lambda-0."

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

/* Lists of the same folder by three servers: a folder, a text file, two long names, a short one. */
static const char nginx[] =
    "<html>\r\n<head><title>Index of /simple/lib/</title></head>\r\n<body>\r\n"
    "<h1>Index of /simple/lib/</h1><hr><pre><a href=\"../\">../</a>\r\n"
    "<a href=\"old/\">old/</a>                                               17-Dec-2025           -\r\n"
    "<a href=\"a%26b%3Cc%3E%27d%22.txt\">a&amp;b&lt;c&gt;'d&quot;.txt</a>    17-Dec-2025           0\r\n"
    "<a href=\"" LONG "47b0-py3-none-any.whl\">" LONG "47b0..&gt;</a> 17-Dec-2025 0\r\n"
    "<a href=\"" LONG "48b0%2Bcorp.1.tar.gz\">" LONG "48b0..&gt;</a> 17-Dec-2025            0\r\n"
    "<a href=\"short-1.0.tar.gz\">short-1.0.tar.gz</a>                       17-Dec-2025           0\r\n"
    "</pre><hr></body>\r\n</html>\r\n";
static const char apache[] =
    "<!DOCTYPE HTML PUBLIC \"-//W3C//DTD HTML 4.01//EN\" \"http://www.w3.org/TR/html4/strict.dtd\">\n<html>\n"
    " <head>\n  <title>Index of /simple/lib</title>\n </head>\n <body>\n<h1>Index of /simple/lib</h1>\n"
    "  <table>\n   <tr><th valign=\"top\">&nbsp;</th><th><a href=\"?C=N;O=D\">Name</a></th><th>"
    "<a href=\"?C=M;O=A\">Last modified</a></th></tr>\n   <tr><th colspan=\"5\"><hr></th></tr>\n"
    "<tr><td valign=\"top\">&nbsp;</td><td><a href=\"/simple/\">Parent Directory</a>       </td></tr>\n"
    "<tr><td><a href=\"a&amp;b%3cc%3e'd%22.txt\">a&amp;b&lt;c&gt;'d&quot;.txt</a>          </td></tr>\n"
    "<tr><td><a href=\"old/\">old/</a>                   </td><td align=\"right\">  - </td></tr>\n"
    "<tr><td><a href=\"" LONG "47b0-py3-none-any.whl\">opentelemetry_instru..&gt;</a></td></tr>\n"
    "<tr><td><img src=\"/icons/compressed.gif\" alt=\"[   ]\"></td><td><a href=\"" LONG
    "48b0+corp.1.tar.gz\">opentelemetry_instru..&gt;</a></td></tr>\n"
    "<tr><td><a href=\"short-1.0.tar.gz\">short-1.0.tar.gz</a>       </td></tr>\n</table>\n</body></html>\n";
static const char python[] =
    "<!DOCTYPE HTML>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
    "<title>Directory listing for /simple/lib/</title>\n</head>\n<body>\n"
    "<h1>Directory listing for /simple/lib/</h1>\n<hr>\n<ul>\n"
    "<li><a href=\"a%26b%3Cc%3E%27d%22.txt\">a&amp;b&lt;c&gt;'d\".txt</a></li>\n"
    "<li><a href=\"old/\">old/</a></li>\n"
    "<li><a href=\"" LONG "47b0-py3-none-any.whl\">" LONG "47b0-py3-none-any.whl</a></li>\n"
    "<li><a href=\"" LONG "48b0%2Bcorp.1.tar.gz\">" LONG "48b0+corp.1.tar.gz</a></li>\n"
    "<li><a href=\"short-1.0.tar.gz\">short-1.0.tar.gz</a></li>\n</ul>\n<hr>\n</body>\n</html>\n";

static void servers_lists_give_whole_names(void **state)
{
    static const char *const pages[] = { nginx, apache, python };
    static const char *const names[] = { LONG "47b0-py3-none-any.whl", LONG "48b0+corp.1.tar.gz",
                                         "short-1.0.tar.gz" };

    for (size_t i = 0; i < 3; i++) {
        json_t *page = files_of(pages[i], strlen(pages[i]), "text/html", AT);
        assert_int_equal(json_object_size(page), 3);
        for (size_t k = 0; k < 3; k++)
            assert_non_null(json_object_get(page, names[k]));
        assert_string_equal(json_string_value(json_object_get(json_object_get(page, names[0]), "url")),
                            AT LONG "47b0-py3-none-any.whl");
        json_decref(page);
    }
}

/* Each page has one file, or none: its name and URL. */
static void links_are_read_like_a_browser_reads_them(void **state)
{
    static const char *const rows[][3] = {
        { "<a href=lib-1.zip><b>lib</b> <i>1</i></a>", "lib-1.zip", AT "lib-1.zip" },
        { "<a href='lib-1.zip'></a>", "lib-1.zip", AT "lib-1.zip" },
        { "<a href='/x/./y/../lib-1.zip?k=/a.whl&amp;b#sha256=ab'>x</a>", "lib-1.zip",
          "http://up.example/x/lib-1.zip?k=/a.whl&b" },
        { "<a href='//cdn.example/lib-1.zip'>x</a>", "lib-1.zip", "http://cdn.example/lib-1.zip" },
        { "<base target=x><base href='/files/'><base href=/no/><a href=lib-1.zip>x</a>", "lib-1.zip",
          "http://up.example/files/lib-1.zip" },
        { "<a href=lib-1.zip>x</a><base href='https://b.example/f/g'>", "lib-1.zip",
          "https://b.example/f/lib-1.zip" },
        { "<a href=' li\nb-1&#x2e;z&#105p '>x</a>", "lib-1.zip", AT "lib-1.zip" },
        { "<a href='f\\lib-1&plus;a&period;zip'>x</a>", "lib-1+a.zip", AT "f/lib-1+a.zip" },
        { "<a href='lib-1.zip?a=1&lt=2&copy=3'>x</a>", "lib-1.zip", AT "lib-1.zip?a=1&lt=2&copy=3" },
        { "<a x1 x2 x3 x4 x5 x6 x7 x8 x9 x10 x11 x12 x13 href=lib-1.zip href=lib-2.zip>", "lib-1.zip",
          AT "lib-1.zip" },
        { "a < b <!-- <a href=lib-2.zip> > --><a href=lib-1.zip>", "lib-1.zip", AT "lib-1.zip" },
        { "<script>'<a href=lib-2.zip>'</Script ><a href=lib-1.zip>", "lib-1.zip", AT "lib-1.zip" },
        { "<title></t><a href=lib-2.zip></title></a href=lib-3.zip><area href=lib-4.zip>", NULL, NULL },
        { "<a href='lib-1.zip/'>lib-1.zip</a><a name=lib-1.zip>lib-1.zip</a>", NULL, NULL },
        { "<a href='mailto:lib-1.zip'>x</a><a href='ftp://h/lib-1.zip'>x</a>", NULL, NULL },
        { "<a href='http://lib-1.zip'>x</a><a href='?lib-1.zip'></a><a href='#l-1.zip'>", NULL, NULL },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        json_t *page = files_of(rows[i][0], strlen(rows[i][0]), "text/html", AT);
        const json_t *file = json_object_get(page, rows[i][1] ? rows[i][1] : "");
        assert_int_equal(json_object_size(page), rows[i][1] != NULL);
        assert_int_equal(file != NULL, rows[i][1] != NULL);
        if (file) {
            assert_string_equal(json_string_value(json_object_get(file, "url")), rows[i][2]);
        }
        json_decref(page);
    }
}

static void a_fragment_may_say_more_than_a_hash(void **state)
{
    static const char html[] = "<a href='lib-1.zip#egg=lib&sha256=ab&x' data-yanked='\xff'>";
    json_t *page = files_of(html, sizeof html - 1, "text/html", AT);
    const json_t *file = json_object_get(page, "lib-1.zip");
    const char *reason;

    assert_string_equal(json_string_value(json_object_get(json_object_get(file, "hashes"), "sha256")), "ab");
    assert_true(page_yanked(file, &reason) && !reason); /* the reason is not text: yanked all the same */
    json_decref(page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(servers_lists_give_whole_names),
        cmocka_unit_test(links_are_read_like_a_browser_reads_them),
        cmocka_unit_test(a_fragment_may_say_more_than_a_hash),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
