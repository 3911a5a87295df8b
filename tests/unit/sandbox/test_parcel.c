/* SPDX-License-Identifier: Apache-2.0 */
/* What the server accepts from a helper, and what it refuses. Both ends are in this process. */
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "src/sandbox/internal.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static struct parcel helper, server;
static struct arena arena;

/* Leaves the helper about to send its results. */
static int setup(void **state)
{
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    arena_init(&arena);
    helper = (struct parcel){ .socket = ends[0] };
    server = (struct parcel){ .socket = ends[1], .in_server = true };
    parcel_begin(&helper, &arena, SIZE_MAX, 0);
    parcel_begin(&server, &arena, MIB(1), 0);
    return parcel_turn(&helper) && parcel_turn(&server) ? 0 : -1;
}

static int teardown(void **state)
{
    close(helper.socket);
    close(server.socket);
    arena_release(&arena);
    return 0;
}

static void deliver(void)
{
    assert_true(parcel_turn(&helper));
    shutdown(helper.socket, SHUT_WR);
}

static void restart(void)
{
    teardown(NULL);
    assert_int_equal(setup(NULL), 0);
}

static bool is_accepted(void (*read_text)(struct parcel *p, const char **text), const char *text)
{
    const char *got = NULL;

    restart();
    parcel_text_or_null(&helper, &text);
    deliver();
    read_text(&server, &got);
    return parcel_turn(&server);
}

static void paths_stay_in_the_repository(void **state)
{
    static const char *const bad[] = { NULL, "", "/etc", "..", "../other/a", "a/../../b", "a/./b", "a/.." };
    static const char *const good[] = { "a", ".packages/a.json", "a/..b/c..", "a/.../b" };

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(is_accepted(parcel_path, bad[i]));
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        assert_true(is_accepted(parcel_path, good[i]));
}

static void lines_cannot_add_headers(void **state)
{
    assert_true(is_accepted(parcel_line, "text/plain"));
    assert_false(is_accepted(parcel_line, "text/plain\r\nSet-Cookie: a=b"));
}

static void sizes_beyond_the_room_allocate_nothing(void **state)
{
    const size_t sizes[] = { MIB(1), SIZE_MAX, SIZE_MAX - 8 };

    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const char *data = NULL;
        size_t size = sizes[i];
        restart();
        parcel_bool(&helper, &(bool){ true });
        PARCEL_NUMBER(&helper, size);
        deliver();
        parcel_bytes(&server, &data, &size);
        assert_true(server.state == PARCEL_INVALID && !data && !size && !arena.head);
    }
}

static void a_huge_list_is_empty(void **state)
{
    unsigned count = UINT32_MAX;
    int *list = NULL;

    PARCEL_NUMBER(&helper, count);
    deliver();
    parcel_list(&server, &list, &count, sizeof *list);
    assert_true(server.state == PARCEL_INVALID && !list && !count);
}

static void json_arrives_unchanged(void **state)
{
    json_t *sent = json_in(&arena, json_loads("{\"a\":[1,-2.5,\"ü\",true,false,null,{}],\"\":[]}", 0, NULL));
    json_t *got = NULL;

    parcel_json(&helper, &sent);
    deliver();
    parcel_json(&server, &got);
    assert_true(parcel_turn(&server) && sent && json_equal(sent, got));
}

static void json_that_no_parser_would_make_is_refused(void **state)
{
    json_t *deep = json_array();

    for (int i = 0; i < 2200; i++)
        deep = json_pack("[o]", deep);
    json_t *values[] = { deep, json_string_nocheck("\xff") };
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        json_t *got = NULL;
        restart();
        parcel_json(&helper, &values[i]);
        deliver();
        parcel_json(&server, &got);
        assert_int_equal(server.state, PARCEL_INVALID);
        json_decref(values[i]);
    }
}

struct fruit {
    int weight;
};
static const struct fruit listed = { 1 }, unlisted = { 2 };
PARCEL_CONSTANT(fruit, &listed);

static const struct fruit *constant_sent(const struct fruit *sent, const char *type)
{
    const struct fruit *got = NULL;

    restart();
    parcel_constant(&helper, type, &sent);
    deliver();
    parcel_constant(&server, type, &got);
    assert_int_equal(parcel_turn(&server), got != NULL);
    return got;
}

static void only_listed_constants_come_back(void **state)
{
    assert_ptr_equal(constant_sent(&listed, "fruit"), &listed);
    assert_null(constant_sent(&unlisted, "fruit"));
    assert_null(constant_sent(&listed, "document_kind"));
}

static void a_helper_cannot_write_its_input(void **state)
{
    int file = memfd_create("input", 0), got = -1;
    char text[4] = "";

    assert_int_equal(write(file, "abc", 3), 3);
    assert_true(parcel_turn(&helper) && parcel_turn(&server));
    parcel_file(&server, &file);
    parcel_file(&helper, &got);
    assert_int_equal(pread(got, text, 3, 0), 3);
    assert_string_equal(text, "abc");
    assert_int_equal(pwrite(got, "x", 1, 0), -1);
    close(file);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(paths_stay_in_the_repository),
        CASE(lines_cannot_add_headers),
        CASE(sizes_beyond_the_room_allocate_nothing),
        CASE(a_huge_list_is_empty),
        CASE(json_arrives_unchanged),
        CASE(json_that_no_parser_would_make_is_refused),
        CASE(only_listed_constants_come_back),
        CASE(a_helper_cannot_write_its_input),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
