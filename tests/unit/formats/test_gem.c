/* SPDX-License-Identifier: Apache-2.0 */
/* Gems: versions, file names, and the list of all gems. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/packages/gzip.h"
#include "pantera/packages/suite.h"
#include "src/formats/gem/gem.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

/* The examples of Gem::Version's documentation, and numbers that are not compared as text. */
static void versions_have_an_order(void **state)
{
    static const char *const rising[] = { "1.0.a",   "1.0.a.2", "1.0.b1", "1.0.rc1", "1.0",
                                          "1.0.1.a", "1.0.1",   "1.9.z",  "1.9",     "1.10",
                                          "10.2",    "10.20",   "11.a9",  "11.a0010" };

    (void)state;
    for (size_t i = 0; i < sizeof rising / sizeof *rising; i++)
        for (size_t j = 0; j < sizeof rising / sizeof *rising; j++) {
            int order = gem_version_compare(rising[i], rising[j]);
            assert_int_equal((order > 0) - (order < 0), (i > j) - (i < j));
        }
    assert_int_equal(gem_version_compare("1", "1.0.0"), 0);
    assert_true(gem_version_valid("1.0.rc1") && !gem_version_valid("1.") && !gem_version_valid("a.1"));
}

static void files_are_divided(void **state)
{
    static const char *const files[][3] = {
        { "demo-1.0.0", "demo", "1.0.0" },
        { "demo-2-1.0-java", "demo-2", "1.0" },
        { "demo-static-0.5.1-universal-darwin-14", "demo-static", "0.5.1" },
        { "demo-3", "demo", "3" },
    };
    struct gem_name names[8];
    struct arena a;

    (void)state;
    arena_init(&a);
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        assert_true(gem_names_of(&a, files[i][0], names, 8) > 0);
        assert_string_equal(names->name, files[i][1]);
        assert_string_equal(names->version, files[i][2]);
    }
    assert_int_equal(gem_names_of(&a, "demo", names, 8), 0);
    assert_int_equal(gem_names_of(&a, "-1.0", names, 8), 0);
    arena_release(&a);
}

static void a_shorter_list_says_the_same(void **state)
{
    static const char text[] = "created_at: x\n---\n"
                               "one 1.0,1.1-java aa\ntwo 1.0 bb\none 2.0,-1.0 cc\ntwo -1.0 dd\none 1.0 ee\n";
    struct buf shorter;

    (void)state;
    buf_init(&shorter, KIB(64));
    gem_suite.shorten(text, strlen(text), &shorter);
    assert_string_equal(shorter.data, "one 1.1-java,2.0,1.0 ee\n");
    buf_free(&shorter);
}

/* Only lines whose version can be a folder; the line itself stays as it is. */
static void info_is_read(void **state)
{
    static const char text[] =
        "---\n1.0-java a:>= 1&< 2|checksum:x,ruby:>= 3\n1.1 |new:1,created_at:2026-01-02T03:04:05Z\n"
        "../x |\n\n1.2-a/b |\n";
    struct document_source source = { .data = text, .size = strlen(text), .repo = "r" };
    struct document_request request = { .package = "demo" };
    struct releases all;
    struct arena a;
    struct why why;

    (void)state;
    arena_init(&a);
    releases_init(&all, &a);
    assert_int_equal(gem_info_parse(&source, &request, &all, &why), OK);
    assert_int_equal(all.count, 2);
    assert_string_equal(all.list[0].entry, "1.0-java a:>= 1&< 2|checksum:x,ruby:>= 3");
    assert_string_equal(all.list[0].files[0].path, "demo/1.0/demo-1.0-java.gem");
    assert_int_equal(all.list[0].released_ms, 1767323045000); /* as the next one */
    source.data = "<html>";
    source.size = 6;
    assert_int_equal(gem_info_parse(&source, &request, &all, &why), ERR_UPSTREAM);
    arena_release(&a);
}

/* What the writer has made is read again. No cut is accepted, and no changed byte harms the reader. */
static void stored_objects_are_read(void **state)
{
    json_t *needs = json_pack("[{s:s, s:{s:[[s, {s:s}]]}}]", "name", "base", "requirement", "requirements",
                              "~>", "version", "1.2");
    const struct gem_spec spec = { "demo", "1.0", GEM_PLATFORM, "text", .dependencies = needs };
    struct buf packed, data;

    (void)state;
    buf_init(&packed, MIB(1));
    buf_init(&data, MIB(1));
    assert_int_equal(gem_marshal_spec(&spec, &packed), OK);
    assert_true(zlib_unpack(packed.data, packed.length, &data));
    json_t *fields = gem_unmarshal(data.data, data.length);
    const json_t *read = json_array_get(json_array_get(fields, 9), 0);
    assert_true(json_equal(json_object_get(read, "requirement"),
                           json_object_get(json_array_get(needs, 0), "requirement")));
    for (size_t i = 0; i < data.length; i++) {
        char original = data.data[i];
        assert_null(gem_unmarshal(data.data, i));
        for (const char *other = "@;[{IUuo\4\374\177"; *other; other++) {
            data.data[i] = *other;
            json_decref(gem_unmarshal(data.data, data.length));
        }
        data.data[i] = original;
    }
    json_decref(fields);
    json_decref(needs);
    buf_free(&packed);
    buf_free(&data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_have_an_order),       cmocka_unit_test(files_are_divided),
        cmocka_unit_test(a_shorter_list_says_the_same), cmocka_unit_test(info_is_read),
        cmocka_unit_test(stored_objects_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
