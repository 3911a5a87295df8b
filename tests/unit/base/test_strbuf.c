/* SPDX-License-Identifier: Apache-2.0 */
/* Texts that are built from many pieces are right, and need memory in proportion to their length. */
#include "pantera/base/strbuf.h"

#include <string.h>

#include "pantera/base/text.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static void pieces_are_joined(void **state)
{
    struct arena a;

    arena_init(&a);
    struct strbuf s = strbuf_in(&a);
    assert_string_equal(s.text, "");
    strbuf_add(&s, NULL, 0);
    strbuf_add(&s, "abc", 2);
    strbuf_puts(&s, "-");
    strbuf_printf(&s, "%d%s", 42, "!");
    assert_string_equal(s.text, "ab-42!");
    strbuf_printf(&s, "%1000s", "end");
    assert_int_equal(strlen(s.text), 1006);
    assert_int_equal(s.length, 1006);
    arena_release(&a);
}

static void outgrown_copies_are_smaller_than_the_last(void **state)
{
    size_t outgrown = 0;
    struct arena a;

    arena_init(&a);
    struct strbuf s = strbuf_in(&a);
    for (size_t i = 1; i <= 10000; i++) {
        struct strbuf before = s;
        strbuf_puts(&s, "x");
        outgrown += s.text == before.text ? 0 : before.capacity;
        assert_int_equal(s.text[i], 0);
    }
    assert_true(outgrown < s.capacity && s.capacity <= 2 * s.length);
    arena_release(&a);
}

static void replacing_works_at_both_ends_and_with_nothing(void **state)
{
    struct arena a;

    arena_init(&a);
    assert_string_equal(text_replace(&a, "_a__b_", "_", "--"), "--a----b--");
    assert_string_equal(text_replace(&a, "__a", "_", ""), "a");
    assert_string_equal(text_replace(&a, "a", "_", "-"), "a");
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pieces_are_joined),
        cmocka_unit_test(outgrown_copies_are_smaller_than_the_last),
        cmocka_unit_test(replacing_works_at_both_ends_and_with_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
