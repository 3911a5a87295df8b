/* SPDX-License-Identifier: Apache-2.0 */
/* Caches find what they hold, drop the oldest entries first, and share one budget. */
#include "pantera/base/cache.h"

#include <string.h>

#include "pantera/base/metrics.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

enum { BUDGET = 100000, VALUE = 400, MANY = 1000 };

static struct cache_key key_of(int number)
{
    return cache_key_of_text(number, "key");
}

static void fill(struct cache *c)
{
    for (int i = 0; i < MANY; i++)
        *(int *)cache_value_add(c, key_of(i), VALUE) = i;
}

static void assert_percent(const struct cache *c, size_t percent)
{
    assert_in_range(c->bytes, (percent - 1) * BUDGET / 100, percent * BUDGET / 100);
}

static int budget_set(void **state)
{
    cache_configure(BUDGET, 100);
    return 0;
}

static void an_unlimited_table_keeps_all_while_the_budget_is_spent(void **state)
{
    struct cache table, files;

    cache_open(&table, CACHE_UNLIMITED, NULL);
    cache_open(&files, CACHE_FILES, NULL);
    fill(&table);
    fill(&files);
    cache_trim(&table);
    for (int i = 0; i < MANY; i++)
        assert_int_equal(*(int *)cache_value(cache_find(&table, key_of(i))), i);
    assert_null(cache_find(&table, cache_key_of_text(0, "other")));
    cache_close(&table);
    cache_close(&files);
}

static void finding_keeps_an_entry_and_peeking_does_not(void **state)
{
    struct cache c;

    cache_open(&c, CACHE_FILES, NULL);
    for (int i = 0; i < MANY; i++) {
        cache_value_add(&c, key_of(i), VALUE);
        assert_non_null(cache_find(&c, key_of(0)));
        (void)cache_peek(&c, key_of(1));
    }
    assert_null(cache_peek(&c, key_of(1)));
    assert_int_equal(c.hits, MANY);
    assert_int_equal(c.loads - c.evictions, c.count);
    cache_close(&c);
}

static unsigned drops;

static void on_dropped(struct cache_entry *entry)
{
    drops++;
}

static void an_entry_is_dropped_once(void **state)
{
    struct cache_entry first = { .key = key_of(1) }, second = first;
    struct cache c;

    cache_open(&c, CACHE_FILES, on_dropped);
    cache_add(&c, &first, 1);
    cache_add(&c, &second, 1);
    cache_remove(&c, &first);
    assert_int_equal(drops, 1);
    assert_ptr_equal(cache_find(&c, key_of(1)), &second);
    cache_close(&c);
    assert_int_equal(drops, 2);
}

static void workers_divide_the_room_of_a_kind(void **state)
{
    struct cache one, other;

    cache_open(&one, CACHE_UPSTREAM, NULL);
    fill(&one);
    size_t alone = one.count;
    cache_open(&other, CACHE_UPSTREAM, NULL);
    fill(&one);
    assert_int_equal(one.count, alone / 2);
    cache_close(&one);
    cache_close(&other);
}

static void an_idle_cache_gives_borrowed_room_back(void **state)
{
    struct cache idle, busy;

    cache_open(&idle, CACHE_POLICIES, NULL);
    cache_open(&busy, CACHE_FILES, NULL);
    fill(&idle);
    assert_percent(&idle, 100);
    fill(&busy);
    cache_trim(&idle);
    assert_in_range(idle.bytes + busy.bytes, BUDGET * 9 / 10, BUDGET);
    size_t share = busy.bytes;
    for (int second = 0; second < 100; second++) {
        cache_trim(&idle);
        fill(&busy);
    }
    assert_true(busy.bytes > share && busy.bytes > idle.bytes);
    cache_close(&idle);
    cache_close(&busy);
}

static void the_smallest_cache_keeps_its_newest_entry(void **state)
{
    struct cache c;
    struct arena a;
    struct buf metrics;

    cache_configure(BUDGET, 0);
    cache_open(&c, CACHE_FILES, NULL);
    fill(&c);
    cache_trim(&c);
    assert_non_null(cache_find(&c, key_of(MANY - 1)));
    buf_init(&metrics, BUDGET);
    arena_init(&a);
    struct scrape *scrape = scrape_new(&a, true);
    cache_metrics(scrape);
    assert_int_equal(scrape_write(scrape, &metrics), OK);
    arena_release(&a);
    assert_non_null(strstr(metrics.data, "pantera_memory_cache_evictions_total{cache=\"files\"} 999\n"));
    buf_free(&metrics);
    cache_close(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(an_unlimited_table_keeps_all_while_the_budget_is_spent, budget_set),
        cmocka_unit_test_setup(finding_keeps_an_entry_and_peeking_does_not, budget_set),
        cmocka_unit_test_setup(an_entry_is_dropped_once, budget_set),
        cmocka_unit_test_setup(workers_divide_the_room_of_a_kind, budget_set),
        cmocka_unit_test_setup(an_idle_cache_gives_borrowed_room_back, budget_set),
        cmocka_unit_test(the_smallest_cache_keeps_its_newest_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
