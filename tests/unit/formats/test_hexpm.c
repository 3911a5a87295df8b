/* SPDX-License-Identifier: Apache-2.0 */
/* Erlang's terms as Hex packages and its API have them; lists of releases that have security advisories. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/packages/gzip.h"
#include "src/formats/hexpm/hexpm.h"

#include "tests/support/fx_arena.h"

static void reads(const char *text, const char *json)
{
    const json_t *terms = json_in(&arena, terms_read(text));

    assert_non_null(terms);
    assert_string_equal(json_text(&arena, json_incref((json_t *)terms)), json);
}

static void metadata_is_read(void **state)
{
    static const char *const bad[] = { "{a}",    "{a.",   "[a b].", "<<\"a>>.",
                                       "<<a>>.", "{a}}.", "\x01.",  "\"a\"." };
    char deep[200];

    reads("% made by hand\n{<<\"name\">>,<<\"demo\">>}.\n[true,false , undefined,1.5,<<>>].",
          "[[\"name\",\"demo\"],[true,false,null,\"1.5\",\"\"]]");
    reads("{<<\"Gr\xc3\xbcn\\n\\\"\"/utf8>>,\n <<71,114,195,188,110>>}.",
          "[[\"Gr\xc3\xbcn\\n\\\"\",\"Gr\xc3\xbcn\"]]");
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_null(terms_read(bad[i]));
    memset(deep, '[', sizeof deep);
    deep[sizeof deep - 1] = 0;
    assert_null(terms_read(deep));
}

static void requests_are_read(void **state)
{
    json_t *value = json_pack("{s:s, s:s}", "reason", "security", "message", "use 2.0"), *read;
    struct buf b;

    buf_init(&b, 1000);
    assert_int_equal(terms_encode(&b, value), OK);
    read = terms_decode(b.data, b.length);
    assert_true(json_equal(read, value));
    for (size_t size = 0; size < b.length; size++) /* every cut is noticed */
        assert_null(terms_decode(arena_memdup(&arena, b.data, size), size));
    json_decref(read);
    json_decref(value);
    buf_free(&b);
}

/* Advisories are numbered within one document, so a release takes theirs with it. */
static void advisories_stay_with_their_release(void **state)
{
    struct buf release, package, message, packed;
    struct releases all;
    struct why why;

    buf_init(&release, 1000);
    buf_init(&package, 1000);
    buf_init(&message, 1000);
    buf_init(&packed, 1000);
    protobuf_add_text(&release, 1, "1.0.0");
    protobuf_add(&release, 6, "\1\7", 2); /* packed; there is no 7 */
    protobuf_add_number(&release, 6, 0);
    protobuf_add(&package, 1, release.data, release.length);
    protobuf_add_text(&package, 4, "first");
    protobuf_add_text(&package, 4, "second");
    protobuf_add(&message, 1, package.data, package.length);
    assert_int_equal(gzip_pack(message.data, message.length, &packed), OK);
    struct document_source source = { .repo = "upstream", .data = packed.data, .size = packed.length };
    releases_init(&all, &arena);
    assert_int_equal(
        hexpm_registry.parse(&source, &(struct document_request){ .package = "demo" }, &all, &why), OK);
    assert_int_equal(all.count, 1);
    assert_string_equal(all.list[0].entry, "CgUxLjAuMA==");
    assert_string_equal(json_text(&arena, json_incref(all.list[0].shared)),
                        "[{\"text\":\"c2Vjb25k\"},{\"text\":\"Zmlyc3Q=\"}]");
    assert_string_equal(all.list[0].files[0].path, "demo/1.0.0/demo-1.0.0.tar");
    buf_free(&release);
    buf_free(&package);
    buf_free(&message);
    buf_free(&packed);
}

int main(void)
{
    const struct CMUnitTest tests[] = { TEST(metadata_is_read), TEST(requests_are_read),
                                        TEST(advisories_stay_with_their_release) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
