/* SPDX-License-Identifier: Apache-2.0 */
/* The head that a fetching node sends to the others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#undef fail

#include "src/registry/proxy/relay.h"

/* The test fills the whole struct, so it fails for a new kind of digest that the head lacks. */
static void every_digest_arrives(void **state)
{
    struct relay_head sent = { .remote_url = "https://upstream.example" }, got;
    struct arena a;
    struct buf b;

    memset(&sent.wanted, 0x5a, sizeof sent.wanted);
    arena_init(&a);
    buf_init(&b, 4096);
    relay_head_write(&b, &sent);
    struct cursor c = cursor_of(b.data, b.length);
    assert_true(relay_head_read(&c, &a, &got));
    assert_memory_equal(&got.wanted, &sent.wanted, sizeof sent.wanted);
    buf_free(&b);
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(every_digest_arrives) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
