/* SPDX-License-Identifier: Apache-2.0 */
/* The signing keys of a repository: the newest comes first, a first key is made only once, the last
 * one stays, and no key outlives its repository. */
#include "pantera/meta/repositories/repo_key.h"

#include "fx_meta.h"

static enum err add(struct fx_meta *fx, const char *id, bool first, json_t **ret)
{
    return fx_run(fx, "repo_key.add",
                  json_pack("{s:i, s:s, s:s, s:s, s:s, s:b}", "repo_id", 1, "id", id, "issuer", id, "private",
                            "x", "certificate", "x", "first", first),
                  ret);
}

static enum err drop(struct fx_meta *fx, const char *id)
{
    return fx_run(fx, "repo_key.delete", json_pack("{s:i, s:s}", "repo_id", 1, "id", id), NULL);
}

/* The ids of all keys, in their order. */
static const char *keys(struct fx_meta *fx)
{
    struct repo_key_row *rows;
    const char *text = "";
    unsigned count;

    repo_key_list(fx->reader, &fx->arena, 1, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        text = arena_printf(&fx->arena, "%s%s", text, rows[i].id);
    return text;
}

static void keys_have_an_order_and_a_limit(void **state)
{
    struct fx_meta fx;
    json_t *result;

    fx_meta_open(&fx);
    fx_meta_basics(&fx);
    assert_int_equal(add(&fx, "a", true, NULL), OK);
    assert_int_equal(add(&fx, "b", true, &result), OK); /* another node was first */
    assert_string_equal(json_string_value(json_object_get(result, "id")), "a");
    json_decref(result);
    fx.now_ms = 0; /* the clock went back */
    assert_int_equal(add(&fx, "b", false, NULL), OK);
    assert_string_equal(keys(&fx), "ba");
    assert_int_equal(add(&fx, "b", false, NULL), ERR_CONFLICT);
    assert_int_equal(add(&fx, "c", false, NULL), OK);
    assert_int_equal(add(&fx, "d", false, NULL), OK);
    assert_int_equal(add(&fx, "e", false, NULL), ERR_CONFLICT);
    assert_string_equal(keys(&fx), "dcba");
    fx_meta_close(&fx);
}

static void last_key_stays_until_its_repository_goes(void **state)
{
    struct fx_meta fx;

    fx_meta_open(&fx);
    fx_meta_basics(&fx);
    assert_int_equal(add(&fx, "a", false, NULL), OK);
    assert_int_equal(add(&fx, "b", false, NULL), OK);
    assert_int_equal(drop(&fx, "c"), ERR_NOT_FOUND);
    assert_int_equal(drop(&fx, "b"), OK);
    assert_int_equal(drop(&fx, "a"), ERR_CONFLICT);
    assert_string_equal(keys(&fx), "a");
    assert_int_equal(fx_run(&fx, "repo.delete", json_pack("{s:s}", "name", "files"), NULL), OK);
    assert_string_equal(keys(&fx), "a"); /* for an undo */
    assert_int_equal(fx_run(&fx, "deletion.purge", json_pack("{s:i}", "id", 1), NULL), OK);
    assert_string_equal(keys(&fx), "");
    assert_int_equal(add(&fx, "a", false, NULL), ERR_NOT_FOUND);
    fx_meta_close(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_have_an_order_and_a_limit),
        cmocka_unit_test(last_key_stays_until_its_repository_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
