/* SPDX-License-Identifier: Apache-2.0 */
/* Every combination of the proxy's pure decisions, as the tables in src/registry/proxy/decisions.md. */
#include "src/registry/proxy/decide.h"

#include <string.h>

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "pantera/registry/version_owner.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { MINUTE = 60000, NOW = 1000 * MINUTE, NEVER = NOW /* as an age */ };

static const struct outcome found = { .err = OK }, absent = { .err = ERR_NOT_FOUND },
                            denied = { .err = ERR_UPSTREAM_REFUSED, .denied_with = 403 },
                            rejected = { .err = ERR_UPSTREAM_REFUSED }, failed = { .err = ERR_UPSTREAM },
                            timed_out = { .err = ERR_UPSTREAM_TIMEOUT }, limited = { .err = ERR_UNAVAILABLE },
                            local = { .err = ERR_IO }, blocked = { .err = ERR_FORBIDDEN };

/* The columns are the age of upstream's last 404: never, expired, current, and current with keep_vanished.
 * S: serve, R: serve and refresh, N: not found, A: ask. */
static void plans_follow_the_table(void **state)
{
    static const struct {
        bool has_copy, is_stale;
        int64_t age_ms, ttl_ms, grace_ms;
        const char *plans;
    } rows[] = {
        { false, false, NEVER, MINUTE, MINUTE, "AANN" },
        { false, false, 0, MINUTE, MINUTE, "AANN" }, /* evicted */
        { false, false, 0, TTL_FOREVER, 0, "AANN" },
        { true, false, MINUTE - 1, MINUTE, MINUTE, "SSSS" },
        { true, false, MINUTE, MINUTE, MINUTE, "RRNS" },
        { true, false, MINUTE, MINUTE, 0, "AANS" },
        { true, false, 2LL * MINUTE, MINUTE, MINUTE, "AANS" },
        { true, false, NEVER, MINUTE, MINUTE, "AANS" }, /* doubted */
        { true, false, -1, MINUTE, MINUTE, "AANS" },    /* the clock was set back */
        { true, false, 0, 0, 0, "AANS" },
        { true, false, NEVER, TTL_FOREVER, MINUTE, "SSSS" },
        { true, true, STALE_PAUSE_MS - 1, MINUTE, 0, "SSSS" },
        { true, true, STALE_PAUSE_MS, MINUTE, 0, "AANS" },
        { true, true, STALE_PAUSE_MS, MINUTE, MINUTE, "RRNS" },
        { true, true, 1000, 1000, 0, "AANS" }, /* The pause is no longer than the TTL. */
        { true, true, NEVER, TTL_FOREVER, 0, "SSSS" },
    };
    static const int64_t absence_ages_ms[] = { NEVER, MINUTE, MINUTE - 1, MINUTE - 1 };

    for (size_t i = 0; i < COUNT(rows); i++) {
        char plans[COUNT(absence_ages_ms) + 1] = "";
        for (size_t j = 0; j < COUNT(absence_ages_ms); j++) {
            const struct path_record record = { .has_copy = rows[i].has_copy,
                                                .is_stale = rows[i].is_stale,
                                                .checked_ms = NOW - rows[i].age_ms,
                                                .absent_ms = NOW - absence_ages_ms[j] };
            const struct path_rules rules = { rows[i].ttl_ms, rows[i].grace_ms, MINUTE, j == 3 };
            plans[j] = "SRNA"[proxy_plan(&record, &rules, NOW)];
        }
        if (strcmp(plans, rows[i].plans) != 0)
            fail_msg("row %zu: %s instead of %s", i, plans, rows[i].plans);
    }
}

/* C: the copy, c: the stale copy, a: the earlier absence, O: the outcome. */
static void answers_follow_the_table(void **state)
{
    static const struct path_record records[] = {
        { .has_copy = true },          { .has_copy = true, .absence = ABSENCE_BY_404 },
        { .absence = ABSENCE_BY_404 }, { .absence = ABSENCE_UNLISTED },
        { .absence = ABSENCE_BY_401 }, { .absence = ABSENCE_BY_403 },
        { .absence = ABSENCE_NONE },
    };
    static const struct {
        const struct outcome *outcome;
        const char *answers[2]; /* without and with keep_vanished */
    } rows[] = {
        { &found, { "CCCCCCC", "CCCCCCC" } },   { &absent, { "OOOOOOO", "CCOOOOO" } },
        { &denied, { "caaaOOO", "ccaaOOO" } },  { &rejected, { "caaaaaO", "ccaaaaO" } },
        { &failed, { "caaaaaO", "ccaaaaO" } },  { &timed_out, { "caaaaaO", "ccaaaaO" } },
        { &limited, { "caaaaaO", "ccaaaaO" } }, { &local, { "caOOOOO", "ccOOOOO" } },
        { &blocked, { "caOOOOO", "ccOOOOO" } },
    };

    for (size_t i = 0; i < 2 * COUNT(rows); i++) {
        const struct path_rules rules = { .keeps_vanished = i % 2 };
        char answers[COUNT(records) + 1] = "";
        for (size_t j = 0; j < COUNT(records); j++)
            answers[j] = "CcaO"[proxy_settle(&records[j], &rules, rows[i / 2].outcome)];
        if (strcmp(answers, rows[i / 2].answers[i % 2]) != 0)
            fail_msg("row %zu: %s instead of %s", i / 2, answers, rows[i / 2].answers[i % 2]);
    }
}

static void the_heavier_outcome_wins_in_either_order(void **state)
{
    const struct outcome ranked[] = { found, absent, denied, rejected, failed, blocked };

    for (size_t i = 0; i < COUNT(ranked); i++)
        for (size_t j = 0; j < COUNT(ranked); j++) {
            struct outcome worst = ranked[i];
            outcome_merge(&worst, ranked[j]);
            assert_int_equal(outcome_kind(&worst), i > j ? i : j);
        }
    struct outcome first = timed_out;
    outcome_merge(&first, failed);
    assert_int_equal(first.err, ERR_UPSTREAM_TIMEOUT);
}

static void only_a_denial_becomes_a_404_and_it_stays_recognizable(void **state)
{
    struct outcome denial = denied, rejection = rejected, worst = absent;

    outcome_accept_denial(&rejection, "left-pad", "mirror");
    assert_int_equal(rejection.err, ERR_UPSTREAM_REFUSED);
    outcome_accept_denial(&denial, "left-pad", "mirror");
    outcome_merge(&worst, denial);
    assert_int_equal(worst.err, ERR_NOT_FOUND);
    assert_int_equal(why_cause(&worst.why), CAUSE_MEMBER_SILENT);
}

/* A row is the owner's file, and a column that of a later member. */
static void a_later_member_supplies_only_the_same_digest(void **state)
{
    static const struct digest_values files[] = {
        { 0 },
        { .kinds = DIGEST_SHA256, .sha256 = "a" },
        { .kinds = DIGEST_SHA256, .sha256 = "b" },
        { .kinds = DIGEST_SHA1, .sha1 = "a" },
        { .kinds = DIGEST_SHA256 | DIGEST_SHA1, .sha256 = "a", .sha1 = "a" },
    };
    static const char *const supplies[] = { ".....", ".Y..Y", "..Y..", "...YY", ".Y.YY" };

    for (size_t row = 0; row < COUNT(files); row++) {
        struct version_owner owner = { 0 };
        assert_true(version_claim(&owner, 1, &files[row]));
        assert_true(version_claim(&owner, 1, NULL));
        assert_false(version_claim(&owner, 2, NULL));
        for (size_t column = 0; column < COUNT(files); column++)
            assert_int_equal(version_claim(&owner, 2, &files[column]), supplies[row][column] == 'Y');
        assert_true(version_claim(&owner, 0, NULL)); /* a slow member that comes first */
        assert_false(version_claim(&owner, 1, &files[row]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_later_member_supplies_only_the_same_digest),
        cmocka_unit_test(plans_follow_the_table),
        cmocka_unit_test(answers_follow_the_table),
        cmocka_unit_test(the_heavier_outcome_wins_in_either_order),
        cmocka_unit_test(only_a_denial_becomes_a_404_and_it_stays_recognizable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
