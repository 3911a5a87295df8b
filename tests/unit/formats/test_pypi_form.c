/* SPDX-License-Identifier: Apache-2.0 */
/* Uploads: the fields of a form, core metadata (src/formats/pypi/). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "src/formats/pypi/form.h"
#include "pantera/base/json.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static enum err put(json_t *fields, const char *name, const char *value)
{
    struct why why = { "" };

    return fields_add(fields, name, value, strlen(value), &why);
}

static void fields_are_kept_or_refused(void **state)
{
    static char big[KIB(300)];
    struct arena a;

    arena_init(&a);
    json_t *f = json_in(&a, json_object());
    assert_int_equal(put(f, "requires_dist", "x"), OK);
    assert_int_equal(put(f, "requires_dist", "y"), OK);
    assert_int_equal(json_array_size(json_object_get(f, "requires_dist")), 2);
    assert_int_equal(put(f, "name", "a"), OK);
    assert_int_equal(put(f, "name", "a"), OK);
    assert_int_equal(put(f, "name", "b"), ERR_BAD_REQUEST);
    assert_int_equal(put(f, "summary", "a\xff"), OK);
    assert_string_equal(field_text(f, "summary"), "a\xef\xbf\xbd");
    memset(big, 'a', sizeof big - 1);
    assert_int_equal(put(f, "description", big), OK);
    assert_null(field_text(f, "description"));
    assert_int_equal(put(f, "summary", big), ERR_BAD_REQUEST);
    arena_release(&a);
}

/* Rule: fields are limited by their bytes. boto3-stubs has a thousand requirements. */
static void lists_may_be_long(void **state)
{
    enum { REQUIREMENTS = 5000, KEYWORDS = 40000 };
    char *keywords = malloc(KEYWORDS + 1);
    struct arena a;

    arena_init(&a);
    json_t *f = json_in(&a, json_object());
    memset(keywords, 'k', KEYWORDS);
    keywords[KEYWORDS] = 0;
    for (int i = 0; i < REQUIREMENTS; i++)
        assert_int_equal(put(f, "requires_dist", "lib>=1"), OK);
    assert_int_equal(json_array_size(json_object_get(f, "requires_dist")), REQUIREMENTS);
    assert_int_equal(put(f, "keywords", keywords), OK);
    arena_release(&a);
    free(keywords);
}

static void names_must_agree(void **state)
{
    static const struct {
        const char *name, *version, *type, *file;
        const char *path; /* NULL: refused */
    } rows[] = {
        { "Foo.Bar", "1.0", "bdist_wheel", "foo_bar-1.0-py3-none-any.whl",
          "foo-bar/1.0/foo_bar-1.0-py3-none-any.whl" },
        { "foo-bar", "1.00", "sdist", "foo-bar-1.0.0.tar.gz", "foo-bar/1.0/foo-bar-1.0.0.tar.gz" },
        { "foo", "1.0", "sdist", "foo-1.1.tar.gz", NULL },
        { "foo", "1.0", "sdist", "bar-1.0.tar.gz", NULL },
        { "foo", "1.0", "sdist", "foo-1.0-py3-none-any.whl", NULL },
        { "foo", "1.0", "bdist_wheel", "foo-1.0.tar.gz", NULL },
        { "foo", "1.0", "bdist_egg", "foo-1.0-py3.7.egg", NULL },
        { "foo", "1.0", "sdist", "../foo-1.0.tar.gz", NULL },
        { "foo", "1.0", "sdist", "foo-1.0.tar.gz\n", NULL },
        { "foo", "one", "sdist", "foo-one.tar.gz", NULL },
        { "-foo", "1.0", "sdist", "-foo-1.0.tar.gz", NULL },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct upload_facts u;
        struct why why = { "" };
        struct arena a;
        arena_init(&a);
        json_t *f = json_in(&a, json_object());
        assert_int_equal(put(f, "name", rows[i].name), OK);
        assert_int_equal(put(f, "version", rows[i].version), OK);
        assert_int_equal(put(f, "filetype", rows[i].type), OK);
        enum err e = form_facts(f, &a, rows[i].file, &u, &why);
        assert_int_equal(e, rows[i].path ? OK : ERR_BAD_REQUEST);
        assert_true(!e || why.text[0]);
        if (!e)
            assert_string_equal(u.path, rows[i].path);
        arena_release(&a);
    }
}

static void metadata_is_read(void **state)
{
    static const char text[] = "Metadata-Version: 2.1\r\nName: Foo\nVersion: 1.0\nSummary: one\n        two\n"
                               "Requires-Dist: a>=1\nrequires-dist: b\nUnknown: x\n  y\n\nName: bar\n";
    struct why why = { "" };
    struct arena a;

    arena_init(&a);
    json_t *f = json_in(&a, json_object());
    assert_int_equal(metadata_read(text, sizeof text - 1, &a, f, &why), OK);
    assert_string_equal(field_text(f, "name"), "Foo");
    assert_string_equal(field_text(f, "summary"), "one\ntwo");
    assert_int_equal(json_array_size(json_object_get(f, "requires_dist")), 2);
    assert_int_equal(metadata_read("Name\n", 5, &a, f, &why), ERR_BAD_REQUEST);
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_are_kept_or_refused),
        cmocka_unit_test(lists_may_be_long),
        cmocka_unit_test(names_must_agree),
        cmocka_unit_test(metadata_is_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
