/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of URLs. */
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"

#include "tests/support/fx_arena.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static void a_host_is_the_one_that_a_connection_reaches(void **state)
{
    static const struct {
        const char *url, *authority, *host;
    } cases[] = {
        { "HTTPS://Example.org:8443/a", "Example.org:8443", "example.org" },
        { "http://localhost:80@example.org/", "example.org", "example.org" },
        { "http://example.org?x=/@other.example", "example.org", "example.org" },
        { "http://example.org#@other.example", "example.org", "example.org" },
        { "http://[0:0::1]:5", "[::1]:5", "::1" },
        { "oci://0x7f.1/chart", "127.0.0.1", "127.0.0.1" },
    };

    for (size_t i = 0; i < COUNT(cases); i++) {
        struct url_parts parts = url_parts(&arena, cases[i].url);
        assert_string_equal(parts.authority, cases[i].authority);
        assert_string_equal(parts.host, cases[i].host);
        assert_int_equal(parts.has_credentials, i == 1);
    }
}

static void a_path_keeps_its_spelling(void **state)
{
    static const char *const paths[] = { "", "/", "//a/./../b%2fc/", "/a b/\u00fc;x", "/%zz" };

    for (size_t i = 0; i < COUNT(paths); i++) {
        struct url_parts parts = url_parts(&arena, arena_printf(&arena, "https://h%s?q=/#f", paths[i]));
        assert_true(parts.is_valid);
        assert_string_equal(parts.path, paths[i]);
        assert_string_equal(parts.rest, arena_printf(&arena, "%s?q=/#f", paths[i]));
    }
}

static void an_invalid_url_has_no_parts(void **state)
{
    static const char *const bad[] = {
        NULL,       "",          "h:80/x",          "/x?u=http://h/", "http://",
        "http:/h/", "http:///h", "http://h:99999/", "http://h/\r\nx"
    };

    for (size_t i = 0; i < COUNT(bad); i++) {
        struct url_parts parts = url_parts(&arena, bad[i]);
        assert_false(parts.is_valid);
        assert_string_equal(parts.host, "");
        assert_string_equal(parts.rest, "");
    }
}

static void a_password_can_have_an_at_sign(void **state)
{
    const char *credentials;

    assert_string_equal(url_without_credentials(&arena, "https://u:p@ss@h/@a", &credentials), "https://h/@a");
    assert_string_equal(credentials, "u:p@ss");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_host_is_the_one_that_a_connection_reaches),
        TEST(a_path_keeps_its_spelling),
        TEST(an_invalid_url_has_no_parts),
        TEST(a_password_can_have_an_at_sign),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
