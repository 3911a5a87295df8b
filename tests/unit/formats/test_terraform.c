/* SPDX-License-Identifier: Apache-2.0 */
/* Paths of providers and modules, and lists of versions from upstream. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "src/formats/terraform/terraform.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static void paths_are_divided(void **state)
{
    static const char *const good[][4] = {
        { "providers/acme/demo/1.0.0/linux_amd64", "providers/acme/demo", "1.0.0", "linux_amd64" },
        { "providers/a1/google-beta/versions", "providers/a1/google-beta", "versions", "" },
        { "modules/A/b_C/aws/1.0.0/a/b", "modules/A/b_C/aws", "1.0.0", "a/b" },
    };
    static const char *const bad[] = { "",
                                       "providers",
                                       "providers/acme/demo",
                                       "providers/acme/demo/",
                                       "providers/Acme/demo/1.0.0",
                                       "providers/a_b/demo/1.0.0",
                                       "providers/-a/demo/1.0.0",
                                       "others/acme/demo/1.0.0",
                                       "modules/acme/net/aws",
                                       "modules/acme/.x/aws/1.0.0",
                                       "modules/acme/net-/aws/1.0.0" };
    struct terraform_path p;
    struct arena a;

    (void)state;
    arena_init(&a);
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(terraform_path_parse(&a, good[i][0], &p));
        assert_string_equal(p.package, good[i][1]);
        assert_string_equal(p.version, good[i][2]);
        assert_string_equal(p.rest, good[i][3]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(terraform_path_parse(&a, bad[i], &p));
    arena_release(&a);
}

/* One document says where sources of a module are; `file` and `url` are what becomes of it. */
static void modules_come_from_archives(void **state)
{
    static const char list[] = "{\"modules\":[{\"versions\":[{\"version\":\"1.0.0\"}]}]}";
    static const struct {
        const char *location, *url, *folder;
    } cases[] = {
        { "git::https://github.com/o/r?ref=v1", "https://github.com/o/r/archive/v1.tar.gz", "//*" },
        { "git::https://github.com/o/r.git//a/b?ref=v1", "https://github.com/o/r/archive/v1.tar.gz",
          "//*/a/b" },
        { "https://h.example/m.zip//x?key=1", "https://h.example/m.zip?key=1", "//x" },
        { "../m.tar.gz", "https://h.example/m.tar.gz", "" },
        { "git::https://example.com/r?ref=v1", NULL, NULL },
        { "git::https://github.com/o/r", NULL, NULL },
        { "", NULL, NULL },
    };
    struct arena a;
    struct why why;

    (void)state;
    arena_init(&a);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *text = arena_printf(&a, "{\"location\":\"%s\"}", cases[i].location);
        struct document_source part = { .data = text, .size = strlen(text), .url = "https://h.example/d" };
        struct document_source source = {
            .data = list, .size = strlen(list), .repo = "r", .proxied = true, .parts = &part, .part_count = 1
        };
        struct document index = terraform_document(&a, &terraform_archives, "modules/a/b/c", "1.0.0");
        struct document_request q = { .package = index.package, .variant = "1.0.0", .arena = &a };
        struct releases all;
        releases_init(&all, &a);
        assert_int_equal(terraform_archives.parse(&source, &q, &all, &why), OK);
        assert_int_equal(all.count, 1);
        assert_int_equal(all.list->file_count, cases[i].url ? 1 : 0);
        if (!cases[i].url)
            continue;
        assert_non_null(strstr(all.list->entry, arena_printf(&a, "\"%s\"", cases[i].folder)));
        struct file_want want = {
            .path = all.list->files->path, .package = index.package, .version = "1.0.0", .index = &index
        };
        struct file_facts facts = { 0 };
        assert_int_equal(terraform_locate(&source, &want, &a, &facts, &why), OK);
        assert_string_equal(facts.next->url_path, part.url);
        want.index = facts.next;
        assert_int_equal(terraform_locate(&part, &want, &a, &facts, &why), OK);
        assert_string_equal(facts.url, cases[i].url);
    }
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_are_divided),
        cmocka_unit_test(modules_come_from_archives),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
