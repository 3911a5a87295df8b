/* SPDX-License-Identifier: Apache-2.0 */
/* Releases of a package (src/packages/release.c), and indexes that merge those of several members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "pantera/packages/package.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static struct arena arena;

static int set_up(void **state)
{
    arena_init(&arena);
    return 0;
}

static int tear_down(void **state)
{
    arena_release(&arena);
    return 0;
}

static struct release release_of(const char *version, const char *variant, const char *entry)
{
    struct release r = {
        .version = version, .variant = variant, .entry = entry, .released_ms = 1700000000000
    };
    struct release_file file = { .path = arena_printf(&arena, "lib/%s/%s", version, entry),
                                 .size = 7,
                                 .digests = { .kinds = DIGEST_SHA256 | DIGEST_MD5 } };

    memset(file.digests.sha256, *entry, 32);
    memset(file.digests.md5, 7, 16);
    release_add_file(&r, &arena, &file);
    return r;
}

/* The stored document gives back everything that was written, also text that JSON has to escape. */
static void releases_survive_storage(void **state)
{
    struct releases all, again;
    struct why why;
    struct buf text;

    releases_init(&all, &arena);
    for (int i = 0; i < 100; i++) {
        struct release r =
            release_of(arena_printf(&arena, "1.%d", i), i % 2 ? "arm64" : NULL, "a\n\"\xc3\xa4\t");
        r.state = i % RELEASE_STATES;
        r.reason = i % 3 ? "broken\n" : NULL;
        releases_add(&all, &r);
    }
    buf_init(&text, RELEASES_LIMIT);
    assert_int_equal(releases_write(&all, &text), OK);
    releases_init(&again, &arena);
    assert_int_equal(releases_read(&again, text.data, text.length, &why), OK);
    assert_int_equal(again.count, 100);
    for (unsigned i = 0; i < again.count; i++) {
        const struct release *a = &all.list[i], *b = &again.list[i];
        assert_string_equal(a->version, b->version);
        assert_string_equal(a->entry, b->entry);
        assert_int_equal(a->state, b->state);
        assert_true(a->reason ? b->reason && strcmp(a->reason, b->reason) == 0 : !b->reason);
        assert_int_equal(a->released_ms, b->released_ms);
        assert_int_equal(b->file_count, 1);
        assert_string_equal(a->files->path, b->files->path);
        assert_memory_equal(&a->files->digests, &b->files->digests, sizeof a->files->digests);
        assert_true(b->hosted);
        assert_ptr_equal(releases_find(&again, a->version, a->variant), b);
    }
    assert_null(releases_find(&again, "1.1", NULL)); /* there is only the variant arm64 */
    buf_free(&text);
}

static void a_damaged_document_is_refused(void **state)
{
    static const char *const bad[] = { "x", "{}\n", "{\"version\":\"1\"}\n",
                                       "{\"version\":\"1\",\"entry\":\"e\"}\n\n" };
    struct releases all;
    struct why why;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        releases_init(&all, &arena);
        assert_int_equal(releases_read(&all, bad[i], strlen(bad[i]), &why), ERR_INTERNAL);
    }
}

/* --- merging: the upstream's index has one "VERSION" per line --- */

static enum err lines_parse(const struct document_source *s, const struct document_request *q,
                            struct releases *ret, struct why *why)
{
    char *text = arena_strndup(ret->arena, s->data, s->size);

    if (*text == '?')
        return fail(why, ERR_UPSTREAM, "not an index");
    for (char *line; (line = strsep(&text, "\n")) && *line;)
        releases_add(ret, &(struct release){ .version = line, .entry = s->repo });
    return OK;
}

static enum err lines_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                             struct document_answer *answer, struct why *why)
{
    for (unsigned i = 0; i < all->count; i++)
        (void)buf_printf(ret, "%s=%s ", all->list[i].version, all->list[i].entry);
    return buf_err(ret);
}

static const struct document_kind lines = { PACKAGE_INDEX("lines", 1000), .parse = lines_parse,
                                            .render = lines_render };

static enum err compose(const struct document_source *sources, unsigned count, const char *expected)
{
    struct document_request q = { .kind = &lines, .package = "lib", .arena = &arena };
    struct document_answer answer = { 0 };
    struct why why;
    struct buf out;

    buf_init(&out, 1000);
    enum err e = package_compose(&q, sources, count, &out, &answer, &why);
    if (!e)
        assert_string_equal(out.data, expected);
    buf_free(&out);
    return e;
}

#define PROXY(name, text)                                                                                    \
    {                                                                                                        \
        .repo = (name), .proxied = true, .data = (text), .size = sizeof(text) - 1                            \
    }

/* Of equal versions the first member wins, as it does for downloads. */
static void the_first_member_wins(void **state)
{
    struct releases hosted;
    struct release r = release_of("1.1", NULL, "ours");
    struct buf text;

    releases_init(&hosted, &arena);
    releases_add(&hosted, &r);
    buf_init(&text, 1000);
    assert_int_equal(releases_write(&hosted, &text), OK);
    const struct document_source sources[] = { PROXY("one", "1.0\n1.1\n"),
                                               { .repo = "own", .data = text.data, .size = text.length },
                                               PROXY("two", "1.1\n1.0\n1.2\n") };
    assert_int_equal(compose(sources, 3, "1.0=one 1.1=one 1.2=two "), OK);
    assert_int_equal(compose(sources + 1, 2, "1.1=ours 1.0=two 1.2=two "), OK);
    buf_free(&text);
}

/* Only the registry leaves an unreadable member out, because it also warns. */
static void an_unreadable_member_is_an_error(void **state)
{
    const struct document_source sources[] = { PROXY("one", "?"), PROXY("two", "1.0\n") };

    assert_int_equal(compose(sources, 2, ""), ERR_UPSTREAM);
    assert_int_equal(compose(sources, 1, ""), ERR_UPSTREAM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(releases_survive_storage, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_damaged_document_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_first_member_wins, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unreadable_member_is_an_error, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
