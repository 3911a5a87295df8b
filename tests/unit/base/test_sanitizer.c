/* SPDX-License-Identifier: Apache-2.0 */
/* A build with AddressSanitizer finds pointers to the stack of a call that has returned, without any variable
 * in the environment. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#undef fail
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

#include "pantera/base/err.h"

static const void *kept;

static void keep(const void *pointer)
{
    kept = pointer;
}

static void (*volatile keep_unseen)(const void *) = keep; /* or the compiler would refuse the mistake */

static __attribute__((noinline)) enum err pass_a_local(void)
{
    struct why why = { "" };

    keep_unseen(&why);
    return fail(&why, ERR_IO, "a reason");
}

static void a_returned_frame_is_poisoned(void **state)
{
    assert_int_equal(pass_a_local(), ERR_IO);
    assert_non_null(kept);
#ifdef __SANITIZE_ADDRESS__
    assert_true(__asan_address_is_poisoned(kept));
#endif
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(a_returned_frame_is_poisoned) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
