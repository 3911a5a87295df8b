/* SPDX-License-Identifier: Apache-2.0 */
/* What the paths of components mean. */
#include "unit/storage/fx_meta.h"

#include "pantera/auth/component.h"
#include "pantera/meta/setting.h"

static struct fx_meta fx;

static int open_it(void **state)
{
    fx_meta_open(&fx);
    assert_int_equal(fx_run(&fx, "setting.merge",
                            json_pack("{s:s, s:{s:{s:s, s:s, s:s}, s:{s:s, s:s}}}", "name",
                                      COMPONENTS_SETTING, "patch", "core", "rpm", "r", "deb", "d", "oci", "o",
                                      "free", "visibility", "public", "rpm", "f"),
                            NULL),
                     OK);
    return 0;
}

static int close_it(void **state)
{
    fx_meta_close(&fx);
    return 0;
}

/* `to` NULL: the component has no such repository, or the path is none of its. */
static void means(const char *path, const char *name, const char *to, bool open)
{
    struct component_path c;
    assert_true(component_path_parse(fx.reader, &fx.arena, path, &c));
    assert_string_equal(c.name, name);
    if (to)
        assert_string_equal(c.path, to);
    else
        assert_null(c.path);
    assert_int_equal(c.open, open);
}

static void paths(void **state)
{
    static const char *const others[] = { "/",     "/rpm", "/rpms/core/x", "/v2/", "/v2/images/lts-core/x",
                                          "/oci/x" };
    struct component_path c;
    means("/rpm/core/8/repodata/repomd.xml", "core", "/r/8/repodata/repomd.xml", false);
    means("/rpm/core/", "core", "/r/", false);
    means("/rpm/core", "core", "/r", false);
    means("/rpm/cor/x", "cor", NULL, false);
    means("/deb/core/dists/x/Release", "core", "/d/dists/x/Release", false);
    means("/rpm/free/x", "free", "/f/x", true);
    means("/deb/free/x", "free", NULL, true);
    means("/v2/oci/lts-core/manifests/1", "core", "/v2/o/lts-core/manifests/1", false);
    means("/oci/v2/lts-core/manifests/1", "core", "/v2/o/lts-core/manifests/1", false);
    means("/v2/oci/core/manifests/1", "", NULL, false);
    means("/gpg/core-rpm.asc", "core", "/r/key.asc", true);
    means("/gpg/core-deb.asc", "core", "/d/key.asc", true);
    means("/gpg/free-deb.asc", "free", NULL, false);
    means("/gpg/-rpm.asc", "", NULL, false);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_false(component_path_parse(fx.reader, &fx.arena, others[i], &c));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test_setup_teardown(paths, open_it, close_it) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
