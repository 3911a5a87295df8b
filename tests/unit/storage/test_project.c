/* SPDX-License-Identifier: Apache-2.0 */
/* Projects: members are users with a role of a certain name, which follows its repository. */
#include "fx_meta.h"

#include "pantera/meta/accounts/project.h"
#include "pantera/meta/accounts/role.h"

static struct fx_meta fx;

static enum err member(const char *project, const char *user, const char *role)
{
    return fx_run(&fx, "project.member",
                  json_pack("{s:s, s:s, s:s*}", "project", project, "user", user, "role", role), NULL);
}

static enum err repo(const char *name, const char *project)
{
    return fx_run(&fx, "repo.put",
                  json_pack("{s:s, s:s, s:{s:{s:s}}, s:s, s:s*}", "name", name, "type", "docker", "config",
                            "repo", "type", "docker", "expect", "create", "project", project),
                  NULL);
}

static enum err user(const char *name)
{
    return fx_run(&fx, "user.put",
                  json_pack("{s:s, s:b, s:s}", "name", name, "create", 1, "password", "hash"), NULL);
}

static int open_it(void **state)
{
    fx_meta_open(&fx);
    assert_int_equal(user("ann"), OK);
    assert_int_equal(user("bob"), OK);
    assert_int_equal(repo("acme", NULL), OK);
    return 0;
}

static int close_it(void **state)
{
    fx_meta_close(&fx);
    return 0;
}

static enum project_level level(const char *project, const char *name)
{
    struct project_member *list;
    unsigned count;
    project_members(fx.reader, &fx.arena, project, &list, &count);
    for (unsigned i = 0; i < count; i++)
        if (strcmp(list[i].user, name) == 0)
            return list[i].level;
    return PROJECT_NOBODY;
}

static void a_member_has_one_role(void **state)
{
    struct project_member *list;
    unsigned count;
    assert_int_equal(member("acme", "ann", "viewer"), OK);
    assert_int_equal(member("acme", "ann", "operator"), OK);
    assert_int_equal(level("acme", "ann"), PROJECT_OPERATOR);
    project_list_of_user(fx.reader, &fx.arena, "ann", &list, &count);
    assert_int_equal(count, 1);
    assert_string_equal(list[0].project, "acme");
    assert_int_equal(member("acme", "ann", NULL), OK);
    assert_int_equal(member("acme", "ann", NULL), ERR_NOT_FOUND);
    assert_int_equal(member("acme", "eve", "viewer"), ERR_NOT_FOUND);
    assert_int_equal(member("none", "ann", "viewer"), ERR_NOT_FOUND);
    assert_int_equal(member("acme", "ann", "boss"), ERR_BAD_REQUEST);
}

static void the_last_admin_stays(void **state)
{
    assert_int_equal(member("acme", "ann", "admin"), OK);
    assert_int_equal(member("acme", "ann", NULL), ERR_CONFLICT);
    assert_int_equal(member("acme", "ann", "viewer"), ERR_CONFLICT);
    assert_int_equal(level("acme", "ann"), PROJECT_ADMIN);
    assert_int_equal(member("acme", "bob", "admin"), OK);
    assert_int_equal(member("acme", "ann", "viewer"), OK);
}

/* Members keep their rights when a repository is renamed, and lose them when it is deleted. */
static void roles_follow_their_repositories(void **state)
{
    struct role role;
    unsigned count;
    assert_int_equal(member("acme", "ann", "viewer"), OK);
    assert_int_equal(repo("acme-far", "acme"), OK);
    assert_int_equal(repo("more", "none"), ERR_NOT_FOUND);
    assert_int_equal(
        fx_run(&fx, "repo.move", json_pack("{s:s, s:s}", "name", "acme", "new_name", "corp"), NULL), OK);
    assert_int_equal(
        fx_run(&fx, "repo.move", json_pack("{s:s, s:s}", "name", "acme-far", "new_name", "far"), NULL), OK);
    assert_int_equal(level("corp", "ann"), PROJECT_VIEWER);
    assert_int_equal(level("acme", "ann"), PROJECT_NOBODY);
    assert_string_equal(project_repositories(fx.reader, &fx.arena, "corp", &count)[0], "far");
    assert_int_equal(count, 1);
    assert_int_equal(role_get(fx.reader, &fx.arena, "project/corp/viewer", &role, NULL), OK);
    assert_string_equal(role.permissions,
                        "{\"adapter_basic_permissions\":{\"corp\":[\"read\"],\"far\":[\"read\"]}}");
    assert_int_equal(fx_run(&fx, "repo.delete", json_pack("{s:s}", "name", "far"), NULL), OK);
    project_repositories(fx.reader, &fx.arena, "corp", &count);
    assert_int_equal(count, 0);
    assert_int_equal(fx_run(&fx, "repo.delete", json_pack("{s:s}", "name", "corp"), NULL), OK);
    assert_int_equal(repo("corp", NULL), OK);
    assert_int_equal(level("corp", "ann"), PROJECT_NOBODY);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, open_it, close_it)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_member_has_one_role),
        CASE(the_last_admin_stays),
        CASE(roles_follow_their_repositories),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
