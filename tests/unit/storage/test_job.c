/* SPDX-License-Identifier: Apache-2.0 */
/* test_job: one job of a kind at a time; only its current attempt can report; secrets are sealed. */
#include "tests/unit/storage/fx_meta.h"

#include "pantera/meta/job.h"
#include "pantera/meta/secret.h"

static struct fx_meta fx;

static int start(void **state)
{
    (void)state;
    fx_meta_open(&fx);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    fx_meta_close(&fx);
    return 0;
}

static enum err job_start(const char *kind)
{
    return fx_run(&fx, "job.start",
                  json_pack("{s:s, s:{s:s}, s:s}", "kind", kind, "args", "secret", "x", "by", "t"), NULL);
}

static enum err attempt(int id, const char *run)
{
    return fx_run(&fx, "job.run", json_pack("{s:i, s:s}", "id", id, "run", run), NULL);
}

static enum err step(int id, const char *run)
{
    return fx_run(&fx, "job.step", json_pack("{s:i, s:s, s:{s:i}}", "id", id, "run", run, "progress", "n", 1),
                  NULL);
}

static enum err end(int id, const char *run)
{
    return fx_run(&fx, "job.end",
                  json_pack("{s:i, s:s, s:s, s:{}}", "id", id, "run", run, "state", "done", "progress"),
                  NULL);
}

/* A second job of the kind waits until the first has ended; jobs of other kinds do not. */
static void job_start_refuses_a_second_one(void **state)
{
    (void)state;
    assert_int_equal(job_start("backup"), OK);
    assert_int_equal(job_start("backup"), ERR_CONFLICT);
    assert_int_equal(job_start("check"), OK);
    assert_int_equal(fx_run(&fx, "job.cancel", json_pack("{s:i}", "id", 1), NULL), OK);
    assert_int_equal(fx_run(&fx, "job.cancel", json_pack("{s:i}", "id", 1), NULL), ERR_CONFLICT);
    assert_int_equal(fx_run(&fx, "job.cancel", json_pack("{s:i}", "id", 9), NULL), ERR_NOT_FOUND);
    assert_int_equal(job_start("backup"), OK);
}

/* After another node has taken a job over, the first attempt can't change it any more. */
static void job_step_refuses_an_older_attempt(void **state)
{
    struct job_row row;

    (void)state;
    assert_int_equal(job_start("backup"), OK);
    assert_int_equal(step(1, "a"), ERR_CONFLICT);
    assert_int_equal(attempt(1, "a"), OK);
    assert_int_equal(step(1, "a"), OK);
    assert_int_equal(attempt(1, "b"), OK);
    assert_int_equal(step(1, "a"), ERR_CONFLICT);
    assert_int_equal(end(1, "a"), ERR_CONFLICT);
    assert_int_equal(job_active(fx.reader, &fx.arena, "backup", &row), OK);
    assert_string_equal(row.progress, "{\"n\":1}");
    assert_int_equal(end(1, "b"), OK);
    assert_int_equal(attempt(1, "c"), ERR_CONFLICT);
    assert_int_equal(job_active(fx.reader, &fx.arena, "backup", &row), ERR_NOT_FOUND);
    assert_int_equal(job_get(fx.reader, &fx.arena, 1, &row), OK);
    assert_string_equal(row.state, "done");
}

/* The row has no clear secret, and the key opens it. */
static void job_start_seals_secrets(void **state)
{
    struct job_row row;

    (void)state;
    assert_int_equal(job_start("restore"), OK);
    assert_int_equal(job_get(fx.reader, &fx.arena, 1, &row), OK);
    assert_null(strstr(row.args, "\"x\""));
    json_t *args = json_loads(row.args, 0, NULL);
    assert_int_equal(secrets_unseal(&fx.arena, &fx.key, JOB_AAD, args, &fx.why), OK);
    assert_string_equal(json_string_value(json_object_get(args, "secret")), "x");
    json_decref(args);
}

/* The table does not grow. */
static void job_start_forgets_old_ones(void **state)
{
    struct job_row *rows;
    unsigned count;

    (void)state;
    for (int i = 1; i <= JOB_KEEP + 20; i++) {
        assert_int_equal(job_start("backup"), OK);
        assert_int_equal(attempt(i, "a"), OK);
        assert_int_equal(end(i, "a"), OK);
    }
    job_list(fx.reader, &fx.arena, &rows, &count);
    assert_int_equal(count, JOB_KEEP);
    assert_int_equal(rows[0].id, JOB_KEEP + 20);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        CASE(job_start_refuses_a_second_one),
        CASE(job_step_refuses_an_older_attempt),
        CASE(job_start_seals_secrets),
        CASE(job_start_forgets_old_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
