/* SPDX-License-Identifier: Apache-2.0 */
/* An index in shards is at any time the joined entries of all packages, with the right sizes and
 * digests, and a change writes only the shards that it concerns. */
#include "src/packages/suite/shards.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/loop.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"

#include "tests/support/fx_arena.h"

/* --- files in memory; a read succeeds at the second attempt --- */

enum { FILES = 4096 };
struct store {
    struct shard_files files;
    struct {
        char name[32];
        struct buf data;
        bool there, retired;
    } list[FILES];
    unsigned count, reads, writes, retired, gone;
};

static unsigned place(struct store *s, const char *name)
{
    unsigned i = 0;

    while (i < s->count && strcmp(s->list[i].name, name) != 0)
        i++;
    assert_in_range(i, 0, s->count - 1);
    return i;
}

static const struct buf *store_read(struct shard_files *f, const char *name)
{
    struct store *s = container_of(f, struct store, files);
    unsigned i = place(s, name);

    assert_false(s->list[i].retired);
    if (s->list[i].there)
        return &s->list[i].data;
    s->list[i].there = true;
    s->reads++;
    return NULL;
}

static void store_done(struct shard_files *f, const char *name)
{
    struct store *s = container_of(f, struct store, files);

    s->list[place(s, name)].there = false;
}

static void store_write(struct shard_files *f, const char *name, const void *data, size_t size)
{
    struct store *s = container_of(f, struct store, files);

    assert_true(s->count < FILES);
    snprintf(s->list[s->count].name, sizeof s->list[0].name, "%s", name);
    buf_init(&s->list[s->count].data, MIB(64));
    assert_int_equal(buf_add(&s->list[s->count++].data, data, size), OK);
    s->writes++;
}

static void store_retire(struct shard_files *f, const char *name)
{
    struct store *s = container_of(f, struct store, files);

    s->list[place(s, name)].retired = true;
    s->retired++;
}

static void store_gone(struct shard_files *f, const struct shard_entry *e)
{
    assert_true(e->size > 0);
    container_of(f, struct store, files)->gone++;
}

static struct store *store_new(void)
{
    struct store *s = calloc(1, sizeof *s);

    assert_non_null(s);
    s->files = (struct shard_files){ store_read, store_done, store_write, store_retire, store_gone };
    return s;
}

static void store_free(struct store *s)
{
    for (unsigned i = 0; i < s->count; i++)
        buf_free(&s->list[i].data);
    free(s);
}

/* --- an index, and what it should be --- */

#define BEFORE "<all>\n"
#define AFTER "</all>\n"
enum { PACKAGES = 1000 };
struct index {
    struct store *store;
    struct buf list;             /* as it is stored between two changes */
    const char *texts[PACKAGES]; /* of each package; NULL: it has no entry */
};

static bool change(struct index *x, const struct shard_change *changes, unsigned count)
{
    struct shards s;
    struct why why = { "" };
    bool changed = false;
    enum err e;

    assert_int_equal(shards_read(&s, &arena, x->list.data, x->list.length, &why), OK);
    struct shard_work *w = shard_work_new(&s, changes, count, &x->store->files);
    while ((e = shard_work_run(w, &changed, &why)) == ERR_AGAIN)
        ;
    assert_string_equal(why.text, "");
    assert_int_equal(e, OK);
    shard_work_free(w);
    buf_clear(&x->list);
    assert_int_equal(shards_write(&s, &x->list), OK);
    for (unsigned i = 0; i < x->store->count; i++)
        x->store->list[i].there = false;
    return changed;
}

static const char *name_of(unsigned package)
{
    return arena_printf(&arena, "p%u", package);
}

static bool set(struct index *x, unsigned package, const char *text)
{
    struct shard_entry e = { arena_printf(&arena, "%s 1.0 ", name_of(package)), text,
                             text ? strlen(text) : 0 };
    struct shard_change c = { name_of(package), &e, text != NULL };

    x->texts[package] = text;
    return change(x, &c, 1);
}

static void add_frame(const struct shard_frame *f, struct buf *packed, struct buf *plain)
{
    assert_int_equal(buf_add(packed, f->packed, f->size), OK);
    assert_true(gzip_unpack(f->packed, f->size, plain));
}

/* Joins the members, as a client gets them, and compares them with all texts. */
static void assert_complete(struct index *x)
{
    struct shards s;
    struct shards_total total;
    struct why why;
    struct buf packed, plain;
    unsigned char digest[32];
    size_t expected = strlen(BEFORE AFTER);
    unsigned entries = 0;

    buf_init(&packed, MIB(64));
    buf_init(&plain, MIB(64));
    assert_int_equal(shards_read(&s, &arena, x->list.data, x->list.length, &why), OK);
    add_frame(&s.before, &packed, &plain);
    for (unsigned i = 0; i < s.count; i++) {
        const struct buf *file = &x->store->list[place(x->store, s.list[i].file)].data;
        assert_int_equal(buf_add(&packed, file->data, (size_t)s.list[i].packed), OK);
        assert_true(gzip_unpack(file->data, (size_t)s.list[i].packed, &plain));
    }
    add_frame(&s.after, &packed, &plain);
    assert_memory_equal(plain.data, BEFORE, strlen(BEFORE));
    assert_string_equal(plain.data + plain.length - strlen(AFTER), AFTER);
    for (unsigned i = 0; i < PACKAGES; i++)
        if (x->texts[i]) {
            assert_non_null(strstr(plain.data, x->texts[i]));
            expected += strlen(x->texts[i]);
            entries++;
        }
    assert_int_equal(plain.length, expected);
    shards_total(&s, &total);
    assert_int_equal(total.entries, entries);
    assert_int_equal(total.plain, plain.length);
    assert_int_equal(total.packed, packed.length);
    sha256(plain.data ? plain.data : "", plain.length, digest);
    assert_memory_equal(digest, total.plain_sha256, 32);
    sha256(packed.data, packed.length, digest);
    assert_memory_equal(digest, total.packed_sha256, 32);
    buf_free(&packed);
    buf_free(&plain);
}

static const char *text_of(unsigned package, unsigned round)
{
    char filler[2001];

    memset(filler, 'a' + (int)(round % 26), 2000);
    filler[500 + (package * 7 + round) % 1500] = 0;
    return arena_printf(&arena, "<%u %u %s>\n\n", package, round, filler);
}

static void index_open(struct index *x)
{
    struct shards s;

    *x = (struct index){ .store = store_new() };
    buf_init(&x->list, MIB(1));
    assert_int_equal(shards_read(&s, &arena, NULL, 0, NULL), OK);
    shards_frame(&s, BEFORE, AFTER, "label");
    assert_int_equal(shards_write(&s, &x->list), OK);
}

static void index_close(struct index *x)
{
    buf_free(&x->list);
    store_free(x->store);
}

/* --- tests --- */

static void random_changes_leave_the_right_index(void **state)
{
    struct index x;
    unsigned random = 1;

    index_open(&x);
    assert_true(change(&x, NULL, 0)); /* an empty index is a valid gzip file */
    assert_complete(&x);
    for (unsigned round = 0; round < 600; round++) {
        random = random * 1103515245 + 12345;
        unsigned package = random / 65536 % PACKAGES;
        bool deletes = random / 64 % 4 == 0;
        bool had = x.texts[package] != NULL;
        assert_int_equal(set(&x, package, deletes ? NULL : text_of(package, round)), !deletes || had);
        if (round % 20 == 0)
            assert_complete(&x);
    }
    for (unsigned i = 0; i < PACKAGES; i++) /* until nothing is left */
        if (x.texts[i])
            assert_true(set(&x, i, NULL));
    assert_complete(&x);
    index_close(&x);
}

static void many_packages_change_at_once(struct index *x)
{
    struct shard_change *all = arena_alloc(&arena, PACKAGES * sizeof *all);

    for (unsigned i = 0; i < PACKAGES; i++) {
        struct shard_entry *e = arena_alloc(&arena, sizeof *e);
        x->texts[i] = text_of(i, 0);
        *e = (struct shard_entry){ arena_printf(&arena, "%s 1.0 ", name_of(i)), x->texts[i],
                                   strlen(x->texts[i]) };
        all[i] = (struct shard_change){ name_of(i), e, 1 };
    }
    assert_true(change(x, all, PACKAGES));
}

static void a_change_costs_one_shard(void **state)
{
    struct index x;

    index_open(&x);
    many_packages_change_at_once(&x);
    assert_complete(&x);
    unsigned shards = x.store->writes;
    assert_in_range(shards, 20, 150);
    assert_false(set(&x, 3, x.texts[3])); /* the same again */
    assert_int_equal(x.store->writes, shards);
    assert_true(set(&x, 3, text_of(3, 1)));
    assert_int_equal(x.store->writes, shards + 1);
    x.store->reads = 0;
    assert_true(set(&x, 3, text_of(3, 2))); /* the shard is the last one now: no other is read */
    assert_int_equal(x.store->reads, 1);
    assert_int_equal(x.store->writes, shards + 2);
    assert_int_equal(x.store->retired, 2);
    assert_int_equal(x.store->gone, 2);
    assert_complete(&x);
    index_close(&x);
}

/* Names that begin alike, or contain characters around the blank, do not share entries. */
static void similar_names_are_different_packages(void **state)
{
    static const char *const names[] = { "lib", "lib!", "lib-a", "lib+", "lib.a", "li" };
    struct index x;
    struct shards s;
    struct why why;

    index_open(&x);
    for (unsigned i = 0; i < 6; i++) {
        struct shard_entry e[2] = { { arena_printf(&arena, "%s 1 ", names[i]), "x\n", 2 },
                                    { arena_printf(&arena, "%s 2 ", names[i]), "y\n", 2 } };
        assert_true(change(&x, &(struct shard_change){ names[i], e, 2 }, 1));
    }
    assert_true(change(&x, &(struct shard_change){ "lib", NULL, 0 }, 1));
    assert_false(change(&x, &(struct shard_change){ "lib", NULL, 0 }, 1));
    assert_int_equal(shards_read(&s, &arena, x.list.data, x.list.length, &why), OK);
    assert_int_equal(s.list[0].entries, 10);
    index_close(&x);
}

static void damaged_lists_and_files_are_noticed(void **state)
{
    struct index x;
    struct shards s;
    struct why why = { "" };
    bool changed;

    index_open(&x);
    many_packages_change_at_once(&x);
    for (size_t cut = 0; cut + 1 < x.list.length; cut += 13) {
        const char *end = memrchr(x.list.data, '\n', cut);
        if (!end || end + 1 != x.list.data + cut) /* a whole number of lines is a shorter list */
            assert_int_equal(shards_read(&s, &arena, x.list.data, cut, &why), ERR_INTERNAL);
    }
    assert_int_equal(shards_read(&s, &arena, x.list.data, x.list.length, &why), OK);
    for (unsigned i = 0; i < x.store->count; i++)
        x.store->list[i].data.data[100] ^= 1;
    struct shard_work *w = shard_work_new(&s, &(struct shard_change){ "p5", NULL, 0 }, 1, &x.store->files);
    assert_int_equal(shard_work_run(w, &changed, &why), ERR_AGAIN);
    assert_int_equal(shard_work_run(w, &changed, &why), ERR_INTERNAL);
    shard_work_free(w);
    index_close(&x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(random_changes_leave_the_right_index),
        TEST(a_change_costs_one_shard),
        TEST(similar_names_are_different_packages),
        TEST(damaged_lists_and_files_are_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
