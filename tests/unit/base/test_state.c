/* SPDX-License-Identifier: Apache-2.0 */
/* A move that the table lacks ends the process. */
#include "pantera/base/state.h" /* ahead of cmocka.h, whose fail() is a macro */

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OPEN, SHUT, LOCKED, DOOR_STATES };
static const struct state doors[] = {
    [OPEN] = { "open", STATE_TO(SHUT) },
    [SHUT] = { "shut", STATE_TO(OPEN) | STATE_TO(LOCKED) },
    [LOCKED] = { "locked", STATE_TO(SHUT) },
};

static bool is_allowed(unsigned from, unsigned to)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        signal(SIGABRT, SIG_DFL);
        _exit(state_move(doors, from, to) != to);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return status == 0;
}

static void only_the_moves_of_the_table_are_made(void **state)
{
    for (unsigned from = 0; from < DOOR_STATES; from++)
        for (unsigned to = 0; to < DOOR_STATES; to++)
            assert_int_equal(is_allowed(from, to), from + 1 == to || to + 1 == from);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_the_moves_of_the_table_are_made) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
