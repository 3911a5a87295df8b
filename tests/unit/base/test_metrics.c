/* SPDX-License-Identifier: Apache-2.0 */
/* The writer prints each series once, below the head of its metric, whatever the callers report. */
#include "pantera/base/metrics.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/limits.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static struct arena arena;

static int release_arena(void **state)
{
    arena_release(&arena);
    return 0;
}

/* Returns the lines between the metric's TYPE line and the next metric, or NULL if the text lacks it. */
static const char *samples_of(const struct scrape *s, const char *name)
{
    const char *samples = NULL;
    struct buf text;

    buf_init(&text, MIB(8));
    assert_int_equal(scrape_write(s, &text), OK);
    const char *head = arena_printf(&arena, "# TYPE %s ", name);
    const char *found = strstr(text.data, head);
    if (found) {
        assert_null(strstr(found + 1, head));
        const char *first = found + strcspn(found, "\n") + 1;
        samples = arena_strndup(&arena, first, strcspn(first, "#"));
    }
    buf_free(&text);
    return samples;
}

static void series_are_grouped_and_appear_once(void **state)
{
    struct scrape *s = scrape_new(&arena, true);

    metric_add(s, METRIC_PROXY_CACHE_TOTAL, 1, LABELS("libs", "hit"));
    metric_set(s, METRIC_CORES, 2, NULL);
    metric_add(s, METRIC_PROXY_CACHE_TOTAL, 7, LABELS("libs", "miss"));
    metric_set(s, METRIC_CORES, 4, NULL);
    metric_add(s, METRIC_PROXY_CACHE_TOTAL, 51, LABELS("libs", "hit"));
    assert_string_equal(samples_of(s, "pantera_proxy_cache_total"),
                        "pantera_proxy_cache_total{repo=\"libs\",result=\"hit\"} 52\n"
                        "pantera_proxy_cache_total{repo=\"libs\",result=\"miss\"} 7\n");
    assert_string_equal(samples_of(s, "pantera_cores"), "pantera_cores 4\n");
    assert_string_equal(samples_of(s, "pantera_agents"), "");
}

static void many_series_stay_apart(void **state)
{
    enum { REPOS = 10000 };
    struct scrape *s = scrape_new(&arena, true);
    unsigned lines = 0;
    char name[16];

    for (unsigned i = 0; i < 2 * REPOS; i++) {
        (void)snprintf(name, sizeof name, "%u", i % REPOS);
        metric_add(s, METRIC_REPOSITORY_REQUESTS_TOTAL, 1, LABELS(name));
        metric_add(s, METRIC_REPOSITORY_SENT_BYTES_TOTAL, 5, LABELS(name));
    }
    for (const char *c = samples_of(s, "pantera_repository_requests_total"); *c; c++)
        lines += strncmp(c, "} 2\n", 4) == 0;
    assert_int_equal(lines, REPOS);
}

static void labels_are_escaped_or_left_out(void **state)
{
    struct scrape *s = scrape_new(&arena, true);

    metric_set(s, METRIC_STORE_FAILING, 1, LABELS("a\"b\\c\nd", ""));
    metric_set(s, METRIC_STORE_FAILING, 2, LABELS(NULL, "timeout"));
    metric_set(s, METRIC_STORE_FAILING, 3, LABELS(NULL, NULL));
    assert_string_equal(samples_of(s, "pantera_store_failing"),
                        "pantera_store_failing{store=\"a\\\"b\\\\c\\nd\",reason=\"\"} 1\n"
                        "pantera_store_failing{reason=\"timeout\"} 2\n"
                        "pantera_store_failing 3\n");
}

static void numbers_have_no_exponent_and_no_padding(void **state)
{
    static const struct {
        double value;
        const char *text;
    } numbers[] = {
        { 0, "0" },       { 100, "100" },           { -20, "-20" },
        { 10.5, "10.5" }, { 0.000001, "0.000001" }, { 9007199254740991.0, "9007199254740991" },
    };
    struct scrape *s = scrape_new(&arena, true);

    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        metric_set(s, METRIC_CORES, numbers[i].value, NULL);
        assert_string_equal(samples_of(s, "pantera_cores"),
                            arena_printf(&arena, "pantera_cores %s\n", numbers[i].text));
    }
}

static void histograms_are_cumulative_and_added_up(void **state)
{
    static const uint64_t bounds_us[] = { 250, 10000000 }, counts[] = { 1, 0, 2 };
    const struct durations durations = { bounds_us, 2, counts, 30000100 };
    struct scrape *s = scrape_new(&arena, true);

    metric_add_durations(s, METRIC_UPSTREAM_LATENCY_SECONDS, &durations, LABELS("r"));
    metric_add_durations(s, METRIC_UPSTREAM_LATENCY_SECONDS, &durations, LABELS("r"));
    assert_string_equal(samples_of(s, "pantera_upstream_latency_seconds"),
                        "pantera_upstream_latency_seconds_bucket{remote=\"r\",le=\"0.00025\"} 2\n"
                        "pantera_upstream_latency_seconds_bucket{remote=\"r\",le=\"10\"} 2\n"
                        "pantera_upstream_latency_seconds_bucket{remote=\"r\",le=\"+Inf\"} 6\n"
                        "pantera_upstream_latency_seconds_sum{remote=\"r\"} 60.0002\n"
                        "pantera_upstream_latency_seconds_count{remote=\"r\"} 6\n");
}

static void a_summary_has_no_buckets(void **state)
{
    struct scrape *s = scrape_new(&arena, true);
    struct histogram h = { 0 };

    histogram_add(&h, 500);
    histogram_add(&h, 20000000);
    metric_add_histogram(s, METRIC_UPSTREAM_REQUEST_DURATION_SECONDS, &h, LABELS("r"));
    assert_string_equal(samples_of(s, "pantera_upstream_request_duration_seconds"),
                        "pantera_upstream_request_duration_seconds_sum{remote=\"r\"} 20.0005\n"
                        "pantera_upstream_request_duration_seconds_count{remote=\"r\"} 2\n");
}

static void restricted_names_need_the_permission(void **state)
{
    struct scrape *s = scrape_new(&arena, false);

    metric_set(s, METRIC_REPOSITORY_SIZE_BYTES, 1, LABELS("secret"));
    assert_null(samples_of(s, "pantera_repository_size_bytes"));
    assert_true(scrape_shows_storage(s, "default"));
    assert_false(scrape_shows_storage(s, "7/own"));
    assert_true(scrape_shows_storage(scrape_new(&arena, true), "7/own"));
}

static void a_text_that_does_not_fit_is_an_error(void **state)
{
    struct buf text;

    buf_init(&text, 100);
    assert_int_equal(scrape_write(scrape_new(&arena, true), &text), ERR_TOO_BIG);
    buf_free(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(series_are_grouped_and_appear_once),
        cmocka_unit_test(many_series_stay_apart),
        cmocka_unit_test(labels_are_escaped_or_left_out),
        cmocka_unit_test(numbers_have_no_exponent_and_no_padding),
        cmocka_unit_test(histograms_are_cumulative_and_added_up),
        cmocka_unit_test(a_summary_has_no_buckets),
        cmocka_unit_test(restricted_names_need_the_permission),
        cmocka_unit_test(a_text_that_does_not_fit_is_an_error),
    };

    arena_init(&arena);
    return cmocka_run_group_tests(tests, NULL, release_arena);
}
