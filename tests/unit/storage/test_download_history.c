/* SPDX-License-Identifier: Apache-2.0 */
/* The download history against a model, over many days: reports, merges, the rows of 0.6.0 and the limits. */
#include "fx_meta.h"

#include <sys/param.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/downloads/search.h"
#include "pantera/meta/downloads/version_set.h"

enum { CLIENTS = 12, VERSIONS = 150, MINUTE = 60 * 1000, DAY = 24 * 60 * MINUTE };
enum { ROUNDING_MS = SLOT_MINUTE + SLOT_SECOND };

static struct fx_meta fx;
static struct version_use model[CLIENTS][VERSIONS], found[CLIENTS][VERSIONS];
static int64_t known_ids[VERSIONS], learned_ms[VERSIONS], sequence;
static unsigned seed;

static int random_below(int end)
{
    return rand_r(&seed) % end;
}

static const json_t *run(const char *op, json_t *args)
{
    json_t *result;

    assert_int_equal(fx_run(&fx, op, args, &result), OK);
    return json_in(&fx.arena, result);
}

static void sql_execute(const char *text)
{
    connection_exec(fx.meta->connection.db, text);
}

static const json_t *report(json_t *downloads, json_t *sets)
{
    json_int_t now_ms = fx.now_ms;

    return run("download.record",
               json_pack("{s:i, s:s, s:I, s:I, s:I, s:I, s:o*, s:o*}", "node", 1, "incarnation", "a",
                         "sequence", (json_int_t)++sequence, "wall_ms", now_ms, "sent", now_ms, "complete",
                         now_ms, "downloads", downloads, "sets", sets));
}

static void history_open(void)
{
    fx_meta_open(&fx);
    fx.now_ms = 1000LL * DAY;
    fx_settle_time(&fx);
    memset(model, 0, sizeof model);
    memset(known_ids, 0, sizeof known_ids);
    report(NULL, NULL);
}

static void sweep(void)
{
    while (json_flag_at(run("download.sweep", json_object()), "more"))
        continue;
}

static void time_passes(int64_t ms)
{
    fx.now_ms += ms;
    sql_execute(arena_printf(&fx.arena, "UPDATE counter SET value = %lld WHERE name = 'settled_ms'",
                             (long long)fx.now_ms));
    sweep();
}

static void limit_set(const char *name, int value)
{
    run("setting.put", json_pack("{s:s, s:{s:i}}", "name", "downloads", "value", name, value));
}

static json_t *sets_of(const char *address, struct version_set *set)
{
    struct packed_versions p = version_set_pack(set, SLOT_SECOND);

    return json_pack("[{s:[sss], s:I, s:I, s:s}]", "by", "", "token", address, "first",
                     (json_int_t)p.first_ms, "last", (json_int_t)p.last_ms, "versions",
                     base64_encode(&fx.arena, p.data, p.size));
}

/* Reports every `step`th version from `first` on, as a node would. */
static void fetch(int client, int first, int step)
{
    const char *address = arena_printf(&fx.arena, "%d", client);
    struct version_set set = { .arena = &fx.arena };
    json_t *downloads = json_array();
    int in_words[VERSIONS] = { 0 };

    for (int v = first; v < VERSIONS; v += step) {
        struct version_use *use = &model[client][v];
        use->last_ms = fx.now_ms += random_below(200);
        if (!use->count++)
            use->first_ms = fx.now_ms;
        if (known_ids[v] && fx.now_ms - learned_ms[v] < DOWNLOAD_ID_VALID_MS) {
            version_set_add(&set, (struct version_use){ known_ids[v], fx.now_ms, fx.now_ms, 1 });
            continue;
        }
        in_words[json_array_size(downloads)] = v;
        json_array_append_new(downloads, json_pack("[ssssossiIIi]", "", "token", address, "file",
                                                   json_sprintf("%d.0.0", v), "lib", "npm", 1,
                                                   (json_int_t)fx.now_ms, (json_int_t)fx.now_ms, 1));
    }
    const json_t *ids = json_object_get(report(downloads, set.count ? sets_of(address, &set) : NULL), "ids");
    for (size_t i = 0; i < json_array_size(ids); i++) {
        known_ids[in_words[i]] = json_integer_value(json_array_get(ids, i));
        learned_ms[in_words[i]] = fx.now_ms;
    }
}

static struct version_use *found_at(const char *address, const char *version)
{
    assert_non_null(address);
    return &found[strtol(address, NULL, 10)][strtol(version, NULL, 10)];
}

static void on_download(const struct download_record *d, void *version, void *total)
{
    struct version_use *use = found_at(d->address, version);

    assert_int_equal(use->count, 0);
    *use = (struct version_use){ .first_ms = d->first_ms, .last_ms = d->last_ms, .count = d->count };
    ++*(int64_t *)total;
}

/* Fills `found`, and returns the number of records. */
static int64_t search(void)
{
    struct download_search *s = download_search_new(fx.reader, &fx.arena);
    int64_t total = 0;

    memset(found, 0, sizeof found);
    for (int v = 0; v < VERSIONS; v++) {
        char *version = arena_printf(&fx.arena, "%d.0.0", v);
        download_search_add(s, downloaded_version_id(fx.reader, 1, "npm", "lib", version), version);
    }
    download_search_run(s, on_download, &total);
    return total;
}

static void on_token_download(const struct token_download *d, void *previous_ms)
{
    struct version_use *use = found_at(d->address, d->version);

    assert_int_equal(use->count, d->count);
    assert_true(d->last_ms <= *(int64_t *)previous_ms);
    *(int64_t *)previous_ms = d->last_ms;
    use->count = 0;
}

static void use_compare(const struct version_use *real, const struct version_use *seen, int64_t from_ms)
{
    assert_true(seen->count <= real->count);
    if (real->last_ms >= from_ms)
        assert_in_range(seen->last_ms, real->last_ms, real->last_ms + ROUNDING_MS);
    if (real->first_ms >= from_ms) {
        assert_in_range(seen->first_ms, real->first_ms - ROUNDING_MS, real->first_ms);
        assert_int_equal(seen->count, real->count);
    }
}

static void history_compare(void)
{
    enum { PAGE = 97 };
    struct download_period period = download_period_get(fx.reader, &fx.arena, fx.now_ms, "[]");
    int64_t total = search(), previous_ms = INT64_MAX;

    assert_null(period.gaps);
    for (int c = 0; c < CLIENTS; c++)
        for (int v = 0; v < VERSIONS; v++)
            use_compare(&model[c][v], &found[c][v], period.from_ms);
    for (int64_t offset = 0; offset < total; offset += PAGE)
        assert_int_equal(
            token_downloads_each(fx.reader, "token", offset, PAGE, on_token_download, &previous_ms), total);
}

static void history_play(int steps)
{
    static const int pauses[] = { 100, MINUTE, 10 * MINUTE, DAY / 2 };

    for (int step = 1; step <= steps; step++) {
        time_passes(random_below(pauses[random_below(4)]));
        int client = random_below(CLIENTS), first = random_below(VERSIONS);
        fetch(client, first, 1 + random_below(20));
        if (step % 20 == 0)
            history_compare();
    }
}

/* Releases up to 0.6.0 stored a row for each version and downloader. Each client gets one more download. */
static void old_rows_add(void)
{
    sql_execute(arena_printf(
        &fx.arena,
        "INSERT INTO download_record (version_id, downloader_id, first_ms, last_ms, count) "
        "SELECT v.id, d.id, %lld, %lld, 1 FROM downloaded_version v, downloader d WHERE v.version = '0.0.0';"
        "UPDATE counter SET value = value + changes() WHERE name = 'download_record_rows'",
        (long long)fx.now_ms, (long long)fx.now_ms));
    for (int client = 0; client < CLIENTS; client++) {
        model[client][0].last_ms = fx.now_ms;
        model[client][0].count++;
    }
}

static void test_random_histories(void **state)
{
    for (unsigned n = 1; n <= 3; n++) {
        seed = n;
        history_open();
        for (int client = 0; client < CLIENTS; client++)
            fetch(client, 0, VERSIONS);
        old_rows_add();
        history_play(100);

        limit_set("keep_days", 2);
        history_play(100);
        for (int c = 0; c < CLIENTS; c++)
            for (int v = 0; v < VERSIONS; v++)
                assert_true(!found[c][v].last_ms || found[c][v].last_ms > fx.now_ms - 2LL * DAY - MINUTE);
        assert_false(download_history_is_shortened(fx.reader, fx.now_ms));

        limit_set("max_rows", 30);
        history_play(60);
        assert_in_range(fx_int(&fx, "SELECT value FROM counter WHERE name = 'download_record_rows'"), 1, 30);
        assert_true(download_history_is_shortened(fx.reader, fx.now_ms));

        time_passes(200LL * DAY);
        assert_false(download_history_is_shortened(fx.reader, fx.now_ms));
        assert_int_equal(fx_int(&fx, "SELECT value FROM counter WHERE name = 'download_record_rows'"), 0);
        assert_int_equal(fx_int(&fx, "SELECT count(*) FROM (SELECT id FROM downloaded_version UNION "
                                     "SELECT id FROM downloader UNION SELECT id FROM download_list)"),
                         0);
        fx_meta_close(&fx);
    }
}

static void test_jobs_with_the_same_files_share_a_list(void **state)
{
    history_open();
    for (int job = 0; job < CLIENTS; job++) {
        for (int part = 0; part <= job; part++)
            fetch(job, part, job + 1);
        time_passes(MINUTE);
    }
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM download_set"), CLIENTS);
    assert_in_range(fx_int(&fx, "SELECT sum(length(versions)) FROM download_list"), VERSIONS, VERSIONS + 10);
    assert_int_equal(search(), CLIENTS * VERSIONS);
    fx_meta_close(&fx);
}

static void test_a_full_set_is_left_alone(void **state)
{
    history_open();
    fetch(0, 0, 1);
    for (int64_t id = 1; id <= 80000;) {
        struct version_set set = { .arena = &fx.arena };
        while (set.count < 8000)
            version_set_add(&set, (struct version_use){ VERSIONS + id++, fx.now_ms, fx.now_ms, 1 });
        report(NULL, sets_of("0", &set));
    }
    fetch(0, 0, 1);
    time_passes(MINUTE);
    assert_int_equal(fx_int(&fx, "SELECT count(*) FROM download_set"), 3);
    assert_int_equal(search(), VERSIONS);
    assert_int_equal(found[0][0].count, 2);
    fx_meta_close(&fx);
}

static void test_ids_from_another_history_leave_a_gap(void **state)
{
    history_open();
    fetch(0, 0, 1);
    sql_execute("DELETE FROM download_reporter"); /* as a restore does */
    fetch(1, 0, 1);
    assert_int_equal(search(), VERSIONS);
    const struct download_gap *gap = download_period_get(fx.reader, &fx.arena, fx.now_ms, "[]").gaps;
    assert_true(gap && gap->from_ms <= model[1][0].first_ms &&
                gap->until_ms >= model[1][VERSIONS - 1].last_ms);
    fx_meta_close(&fx);
}

static void test_random_bytes_unpack_safely(void **state)
{
    struct arena a;
    struct version_set set = { .arena = &a };
    int accepted = 0;

    arena_init(&a);
    for (int round = 0; round < 100000; round++) {
        uint8_t bytes[24];
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (uint8_t)(random_below(2) ? random_below(4) : 0xff);
        size_t size = (size_t)random_below(sizeof bytes);
        set.count = 0;
        accepted += version_set_unpack(
            &set, (struct packed_versions){ 5, DAY, bytes + sizeof bytes - size, size }, NULL);
        for (size_t i = 0; i < set.count; i++)
            assert_in_range(set.uses[i].last_ms, set.uses[i].first_ms, DAY);
    }
    assert_in_range(accepted, 1, 50000);
    arena_release(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_histories),
        cmocka_unit_test(test_jobs_with_the_same_files_share_a_list),
        cmocka_unit_test(test_a_full_set_is_left_alone),
        cmocka_unit_test(test_ids_from_another_history_leave_a_gap),
        cmocka_unit_test(test_random_bytes_unpack_safely),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
