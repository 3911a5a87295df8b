/* SPDX-License-Identifier: Apache-2.0 */
/* The entries of the allow-list for upstreams. Nothing here opens a connection. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "pantera/base/destination.h"

static bool allows(const char *entry, const char *host, unsigned port, const char *resolved)
{
    struct destination destination;
    struct address address;

    assert_true(destination_parse(entry, &destination));
    assert_true(address_parse(resolved, &address));
    return destination_allows(&destination, host, port, &address);
}

static void mistyped_entries_are_rejected(void **state)
{
    static const char *const entries[] = { "",      "*",      "*.",           "a..b",    ".corp",    "10.0.0",
                                           "127.1", "0x7f01", "10.0.0.1/8",   "a:0",     "a:65536",  "a:",
                                           "a:+1",  "a b",    "https://a.b",  "a.b/npm", "[a.b]:80", "a.*.b",
                                           "u@a.b", ":80",    "10.0.0.0/8:80" };
    struct destination destination;

    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++)
        if (destination_parse(entries[i], &destination))
            fail_msg("accepted '%s'", entries[i]);
}

static void a_name_allows_only_its_own_urls(void **state)
{
    assert_true(allows("Mirror.Corp.", "mirror.corp", 443, "10.0.0.1"));
    assert_true(allows("mirror.corp", "mirror.corp.", 80, "fd00::1"));
    assert_false(allows("mirror.corp", "a.mirror.corp", 443, "10.0.0.1"));
    assert_false(allows("mirror.corp", "10.0.0.1", 443, "10.0.0.1"));
    assert_true(allows("*.corp", "a.b.corp", 443, "10.0.0.1"));
    assert_false(allows("*.corp", "corp", 443, "10.0.0.1"));
    assert_false(allows("*.corp", "evilcorp", 443, "10.0.0.1"));
}

static void a_name_never_allows_link_local_or_metadata_addresses(void **state)
{
    static const char *const addresses[] = { "169.254.169.254",
                                             "::ffff:169.254.169.254",
                                             "64:ff9b::a9fe:a9fe",
                                             "100.100.100.200",
                                             "fd00:ec2::254",
                                             "fe80::1",
                                             "0.0.0.0",
                                             "224.0.0.1" };

    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
        assert_false(allows("mirror.corp", "mirror.corp", 80, addresses[i]));
}

static void a_port_narrows_names_and_addresses(void **state)
{
    assert_true(allows("localhost:4873", "localhost", 4873, "127.0.0.1"));
    assert_false(allows("localhost:4873", "localhost", 4874, "127.0.0.1"));
    assert_true(allows("10.0.0.1:443", "any.corp", 443, "10.0.0.1"));
    assert_false(allows("10.0.0.1:443", "any.corp", 80, "10.0.0.1"));
    assert_true(allows("[fd00::1]:443", "any.corp", 443, "fd00::1"));
    assert_false(allows("[fd00::1]:443", "any.corp", 443, "fd00::2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mistyped_entries_are_rejected),
        cmocka_unit_test(a_name_allows_only_its_own_urls),
        cmocka_unit_test(a_name_never_allows_link_local_or_metadata_addresses),
        cmocka_unit_test(a_port_narrows_names_and_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
