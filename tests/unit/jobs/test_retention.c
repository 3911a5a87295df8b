/* SPDX-License-Identifier: Apache-2.0 */
/* Which versions the retention rules delete, and that a later run only looks at what can have changed. */
#include "pantera/meta/artifacts/retention.h"

#include "pantera/meta/time.h"
#include "src/jobs/retention/verdict.h"
#include "tests/unit/storage/fx_meta.h"

#define DAYS(n) ((n)*DAY_MS)

struct fixture {
    struct fx_meta fx;
    int64_t now;
    struct job job;
    struct judge judge;
};

static void begin(struct fixture *f, json_t *rules)
{
    json_t *config =
        json_pack("{s:{s:s, s:s, s:o}}", "repo", "type", "file", "storage", "default", "retention", rules);

    fx_meta_open(&f->fx);
    fx_meta_basics(&f->fx);
    assert_int_equal(fx_repo(&f->fx, "files", config), OK);
    f->fx.now_ms = DAYS(600);
    assert_int_equal(fx_run(&f->fx, "download.note", json_pack("{s:[]}", "files"), NULL), OK);
    f->now = f->fx.now_ms = DAYS(1000);
}

static void store_at(struct fixture *f, int64_t day, const char *path)
{
    static unsigned content;

    f->fx.now_ms = DAYS(day);
    assert_int_equal(fx_store(&f->fx, 1, path, ++content), OK);
}

static void download_at(struct fixture *f, int64_t day, const char *path)
{
    f->fx.now_ms = DAYS(day);
    assert_int_equal(fx_run(&f->fx, "download.note", json_pack("{s:[[i, s]]}", "files", 1, path), NULL), OK);
}

/* The caller releases f->judge. */
static struct verdicts verdicts(struct fixture *f, const char *package)
{
    const struct retention *t = retention_of(f->fx.reader, &f->fx.arena, "files");
    struct verdicts all;

    assert_non_null(t);
    f->job.worker.reader = f->fx.reader;
    judge_init(&f->judge, &f->job, t, f->now);
    assert_int_equal(verdicts_of(&f->judge, &f->fx.arena, package, &all, NULL), OK);
    return all;
}

/* The versions of `package` that go, with blanks between them. */
static const char *judged(struct fixture *f, const char *package)
{
    struct verdicts all = verdicts(f, package);
    const char *text = "";

    for (const struct verdict *v = all.list; v < all.list + all.count; v++)
        if (v->goes)
            text = arena_printf(&f->fx.arena, "%s%s%s", text, *text ? " " : "",
                                *v->version ? v->version : v->facts.path);
    judge_release(&f->judge);
    return text;
}

static const char *changed(struct fixture *f, int64_t since_ms)
{
    const struct retention *t = retention_of(f->fx.reader, &f->fx.arena, "files");
    const char *text = "";
    unsigned count;
    const char **names = retention_changed(f->fx.reader, &f->fx.arena, t, since_ms, f->now, &count);

    for (unsigned i = 0; i < count; i++)
        text = arena_printf(&f->fx.arena, "%s%s%s", text, *text ? " " : "", names[i]);
    return text;
}

static void a_rule_fits_in_every_point(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s, s:i}]", "older_than", "90d", "keep_versions", 2));
    store_at(&f, 700, "a/tool/1.0/tool-1.0.bin");
    store_at(&f, 701, "a/tool/1.1/tool-1.1.bin");
    store_at(&f, 702, "a/tool/1.2/tool-1.2.bin");
    store_at(&f, 999, "a/tool/1.2/tool-1.2.txt"); /* a version is as old as its newest file */
    store_at(&f, 703, "b/tool/1.0/tool-1.0.bin"); /* another package of the same name */
    assert_string_equal(judged(&f, "tool"), "1.0");
    store_at(&f, 998, "a/tool/1.3/tool-1.3.bin");
    assert_string_equal(judged(&f, "tool"), "1.1 1.0");
    fx_meta_close(&f.fx);
}

static void files_without_version_are_no_versions_of_each_other(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:i}, {s:s, s:s}]", "keep_versions", 1, "match", "tmp/*", "older_than", "7d"));
    store_at(&f, 700, "a/LICENSE");
    store_at(&f, 701, "b/LICENSE");
    store_at(&f, 702, "tmp/x/LICENSE");
    store_at(&f, 999, "tmp/y/LICENSE");
    assert_string_equal(judged(&f, "LICENSE"), "tmp/x/LICENSE");
    fx_meta_close(&f.fx);
}

static void downloads_keep_a_version(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s}]", "unused_for", "30d"));
    store_at(&f, 700, "tool/1.0/tool-1.0.bin");
    store_at(&f, 700, "tool/1.1/tool-1.1.bin");
    download_at(&f, 980, "tool/1.0/tool-1.0.bin");
    download_at(&f, 910, "tool/1.0/tool-1.0.bin"); /* the later day counts */
    assert_string_equal(judged(&f, "tool"), "1.1");
    f.now = DAYS(1012);
    assert_string_equal(judged(&f, "tool"), "1.1 1.0");
    assert_string_equal(changed(&f, DAYS(1005)), "tool"); /* the last download has come of age */
    assert_string_equal(changed(&f, DAYS(1012)), "");
    fx_meta_close(&f.fx);
}

static void a_later_run_reads_what_has_come_of_age(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s}]", "older_than", "100d"));
    store_at(&f, 800, "old/1/old-1.bin");
    store_at(&f, 895, "ripe/1/ripe-1.bin");
    store_at(&f, 950, "new/1/new-1.bin");
    assert_string_equal(changed(&f, DAYS(990)), "ripe");
    assert_string_equal(changed(&f, 0), "old ripe");
    fx_meta_close(&f.fx);
}

static void the_first_notes_come_of_age(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s}]", "unused_for", "30d")); /* downloads are noted since day 600 */
    const struct retention *t = retention_of(f.fx.reader, &f.fx.arena, "files");
    assert_int_equal(retention_done(f.fx.reader, t, DAYS(620)), 0);
    assert_int_equal(
        fx_run(&f.fx, "retention.done",
               json_pack("{s:i, s:s, s:I}", "repo_id", 1, "rules", t->text, "done_ms", (json_int_t)DAYS(620)),
               NULL),
        OK);
    assert_int_equal(retention_done(f.fx.reader, t, DAYS(630)), DAYS(620));
    assert_int_equal(retention_done(f.fx.reader, t, DAYS(631)), 0); /* now files without a note are unused */
    fx_meta_close(&f.fx);
}

static void a_version_that_changes_stays(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s}]", "older_than", "100d"));
    store_at(&f, 800, "tool/1/tool-1.bin");
    struct verdicts all = verdicts(&f, "tool");
    assert_true(all.count == 1 && all.list->goes);
    store_at(&f, 1000, "tool/2/tool-2.bin");
    assert_true(verdict_holds(&f.judge, all.list));
    store_at(&f, 1000, "tool/1/tool-1.txt");
    assert_false(verdict_holds(&f.judge, all.list));
    judge_release(&f.judge);
    fx_meta_close(&f.fx);
}

/* Nobody downloads the signatures, and they are as old as their files. */
static void a_signature_stays_as_long_as_its_file(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s}]", "unused_for", "30d"));
    store_at(&f, 700, "used/tool.tar");
    store_at(&f, 700, "used/tool.tar.sig");
    store_at(&f, 700, "unused/tool.tar");
    store_at(&f, 700, "unused/tool.tar.sig");
    download_at(&f, 999, "used/tool.tar");
    assert_string_equal(judged(&f, "tool.tar.sig"), "unused/tool.tar.sig");
    fx_meta_close(&f.fx);
}

static void versions_rank_by_commit_after_a_clock_was_ahead(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:i}]", "keep_versions", 2));
    store_at(&f, 700, "tool/0/tool-0.bin");
    store_at(&f, 1365, "tool/1/tool-1.bin");
    store_at(&f, 1366, "tool/2/tool-2.bin");
    store_at(&f, 990, "tool/3/tool-3.bin");
    assert_string_equal(judged(&f, "tool"), "1 0");
    store_at(&f, 1367, "tool/4/tool-4.bin");
    store_at(&f, 1368, "tool/5/tool-5.bin");
    store_at(&f, 991, "tool/0/tool-0.bin"); /* as a tag that moves */
    assert_string_equal(judged(&f, "tool"), "3 2 1");
    fx_meta_close(&f.fx);
}

static void settle_at(struct fixture *f, int64_t now_ms)
{
    f->fx.now_ms = now_ms;
    assert_int_equal(fx_run(&f->fx, "time.settle", json_pack("{s:i}", "elapsed_ms", TIME_SETTLE_MS), NULL),
                     OK);
}

static int64_t day_of_last_file(struct fixture *f)
{
    return fx_int(&f->fx, "SELECT modified_ms FROM artifact ORDER BY doc DESC LIMIT 1") / DAY_MS;
}

static void a_clock_that_is_behind_dates_nothing_for_a_week(void **state)
{
    struct fixture f;
    int64_t elapsed_ms = 0;

    begin(&f, json_pack("[{s:s}]", "unused_for", "30d"));
    store_at(&f, 700, "tool/0/tool-0.bin");
    settle_at(&f, DAYS(1000));
    store_at(&f, 910, "tool/1/tool-1.bin");
    download_at(&f, 910, "tool/0/tool-0.bin");
    assert_string_equal(judged(&f, "tool"), "");
    for (; elapsed_ms < DAYS(6); elapsed_ms += (int64_t)TIME_SETTLE_MS)
        settle_at(&f, DAYS(910) + elapsed_ms);
    store_at(&f, 916, "tool/2/tool-2.bin");
    assert_int_equal(day_of_last_file(&f), 1006);
    for (; elapsed_ms < DAYS(7); elapsed_ms += (int64_t)TIME_SETTLE_MS)
        settle_at(&f, DAYS(910) + elapsed_ms);
    store_at(&f, 917, "tool/3/tool-3.bin");
    assert_int_equal(day_of_last_file(&f), 917);
    fx_meta_close(&f.fx);
}

static enum err commit(struct fixture *f, int64_t repo_id, json_t *item)
{
    return fx_run(&f->fx, "artifact.commit",
                  json_pack("{s:I, s:s, s:[o]}", "repo_id", (json_int_t)repo_id, "store", "", "items", item),
                  NULL);
}

static json_t *deletion_of(const char *path, int64_t modified_ms, int64_t used_ms)
{
    return json_pack("{s:s, s:s, s:I, s:I}", "do", "delete", "path", path, "if_modified_ms",
                     (json_int_t)modified_ms, "if_used_ms", (json_int_t)used_ms);
}

static void a_deletion_fails_after_a_change_or_a_use(void **state)
{
    struct fixture f;

    begin(&f, json_pack("[{s:s}]", "older_than", "30d"));
    store_at(&f, 700, "changed");
    store_at(&f, 700, "used");
    store_at(&f, 700, "idle");
    int64_t stored_ms = fx_int(&f.fx, "SELECT max(modified_ms) FROM artifact"); /* of all three */
    store_at(&f, 1000, "changed");
    download_at(&f, 1000, "used");
    assert_int_equal(commit(&f, 1, deletion_of("changed", stored_ms, 0)), ERR_PRECONDITION);
    assert_int_equal(commit(&f, 1, deletion_of("used", stored_ms, 0)), ERR_PRECONDITION);
    assert_int_equal(commit(&f, 1, deletion_of("idle", stored_ms, 0)), OK);
    assert_int_equal(commit(&f, 1, deletion_of("used", stored_ms, -1)), OK);
    fx_meta_close(&f.fx);
}

static void a_commit_in_steps_ends_with_the_budget(void **state)
{
    struct fixture f;
    json_t *result = NULL;

    begin(&f, json_pack("[{s:s}]", "older_than", "30d"));
    store_at(&f, 700, "a");
    store_at(&f, 700, "b");
    store_at(&f, 700, "c");
    f.fx.meta->budget.rows = 1;
    json_t *args =
        json_pack("{s:i, s:s, s:b, s:[o, o, o]}", "repo_id", 1, "store", "", "in_steps", true, "items",
                  deletion_of("a", -1, -1), deletion_of("b", -1, -1), deletion_of("c", -1, -1));
    assert_int_equal(fx_run(&f.fx, "artifact.commit", args, &result), OK);
    assert_int_equal(json_integer_value(json_object_get(result, "left")), 2);
    assert_int_equal(fx_int(&f.fx, "SELECT count(*) FROM artifact"), 2);
    json_decref(result);
    fx_meta_close(&f.fx);
}

static void impossible_rules_are_refused(void **state)
{
    static const char *const texts[] = {
        "{}",
        "[{}]",
        "[{\"match\": \"*\"}]",
        "[{\"older_than\": \"soon\"}]",
        "[{\"keep_versions\": 0}]",
        "[{\"keep_versions\": 1, \"keep\": 2}]",
        "[{\"unused_for\": \"400d\"}]",
        "[{\"older_than\": \"0d\"}]",
    };

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        json_t *rules = json_loads(texts[i], 0, NULL);
        struct why why = { "" };
        assert_int_equal(retention_check(rules, &why), ERR_BAD_REQUEST);
        assert_non_null(strstr(why.text, "'retention'"));
        json_decref(rules);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rule_fits_in_every_point),
        cmocka_unit_test(files_without_version_are_no_versions_of_each_other),
        cmocka_unit_test(downloads_keep_a_version),
        cmocka_unit_test(a_later_run_reads_what_has_come_of_age),
        cmocka_unit_test(the_first_notes_come_of_age),
        cmocka_unit_test(a_version_that_changes_stays),
        cmocka_unit_test(a_signature_stays_as_long_as_its_file),
        cmocka_unit_test(versions_rank_by_commit_after_a_clock_was_ahead),
        cmocka_unit_test(a_clock_that_is_behind_dates_nothing_for_a_week),
        cmocka_unit_test(a_deletion_fails_after_a_change_or_a_use),
        cmocka_unit_test(a_commit_in_steps_ends_with_the_budget),
        cmocka_unit_test(impossible_rules_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
