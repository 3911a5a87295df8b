/* SPDX-License-Identifier: Apache-2.0 */
/* A text about a whole repository only grows, and consists of few pieces. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "src/packages/suite/suite_build.h"

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

/* --- the files of a repository, in memory --- */

enum { FILES = 8192 };
static struct {
    char *path;
    struct buf data;
} files[FILES];
static unsigned count;

static struct buf *file_at(const char *path)
{
    for (unsigned i = 0; i < count; i++)
        if (strcmp(files[i].path, path) == 0)
            return &files[i].data;
    return NULL;
}

static void file_put(const char *path, const struct buf *data)
{
    struct buf *file = file_at(path);

    if (!file) {
        assert_true(count < FILES);
        files[count].path = strdup(path);
        file = &files[count++].data;
    }
    buf_free(file);
    buf_init(file, MIB(64));
    (void)buf_add(file, data->data, data->length);
}

/* --- one change: "NAME TEXT" --- */

static enum err tell(const struct releases *all, bool is_addition, const char *package, const char *told,
                     const char **ret_told, struct buf *ret, struct why *why)
{
    (void)all, (void)why;
    *ret_told = strcmp(told, "first") == 0 ? "second" : "first";
    return buf_printf(ret, "%s is told for the %s time%200s\n", package, *ret_told, ".");
}

static void stay(const char *data, size_t size, struct buf *ret)
{
    (void)buf_add(ret, data, size);
}

static void change(const char *package)
{
    static const struct suite_kind kind = { .tell = tell, .shorten = stay };
    struct suite_make m = { .kind = &kind, .repo = "r", .row_count = 1 };
    struct why why;
    enum err e;

    arena_init(&m.arena);
    m.rows = arena_alloc(&m.arena, sizeof *m.rows);
    m.rows->package = package;
    while ((e = suite_make(&m, &why)) == ERR_AGAIN)
        for (unsigned i = 0; i < m.file_count; i++) {
            struct suite_file *f = m.files[i];
            const struct buf *data = file_at(f->path);
            if (f->state != FILE_WANTED)
                continue;
            f->state = data ? FILE_HERE : FILE_MISSING;
            buf_init(&f->data, MIB(64));
            if (data)
                (void)buf_add(&f->data, data->data, data->length);
        }
    assert_int_equal(e, OK);
    for (unsigned i = 0; i < m.output_count; i++)
        file_put(m.outputs[i].path, &m.outputs[i].data);
    suite_make_free(&m);
}

/* The text as clients get it. */
static unsigned read_all(struct buf *ret)
{
    const struct buf *state = file_at(SUITE_STATE);
    struct document_source source = { .data = state->data, .size = state->length };
    struct document parts[DOCUMENT_PARTS];
    struct arena a;

    arena_init(&a);
    unsigned n = suite_log_parts(&source, NULL, &a, parts, DOCUMENT_PARTS);
    for (unsigned i = 0; i < n; i++)
        (void)buf_add(ret, file_at(parts[i].path)->data, file_at(parts[i].path)->length);
    arena_release(&a);
    return n;
}

static void changes_are_appended(void **state)
{
    enum { CHANGES = 800 };
    struct buf before, after;
    char name[32];

    (void)state;
    buf_init(&before, MIB(64));
    buf_init(&after, MIB(64));
    for (unsigned i = 0; i < CHANGES; i++) {
        snprintf(name, sizeof name, "package%u", i % (CHANGES / 2));
        change(name);
        if (i % 100)
            continue;
        buf_clear(&after);
        (void)read_all(&after);
        assert_true(after.length > before.length);
        assert_true(!before.length || memcmp(before.data, after.data, before.length) == 0);
        buf_clear(&before);
        (void)buf_add(&before, after.data, after.length);
    }
    assert_non_null(strstr(after.data, "package7 is told for the second time "));
    assert_in_range(read_all(&before), 2, 8);
    buf_free(&before);
    buf_free(&after);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(changes_are_appended) };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    while (count--) {
        free(files[count].path);
        buf_free(&files[count].data);
    }
    return failed;
}
