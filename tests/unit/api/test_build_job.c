/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of the build Job: which container gets which key, and where users' text ends up. tests/k8s runs the
 * Job. */
#include <string.h>

#include "api/hosting/build_job.h"
#include "pantera/base/json.h"

#include "support/fx_arena.h"

static const struct build_order git_order = {
    .builder_image = "builder:1",
    .image = "registry.example/shop/web:7",
    .repo_url = "git@git.example:shop/web.git",
    .secret = "build-7",
};

static const json_t *pod_of(const struct build_order *order)
{
    return json_object_get(json_object_get(json_in(&arena, build_job_spec(order)), "template"), "spec");
}

static const json_t *find_named(const json_t *list, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_get_text(json_array_get(list, i), "name"), name) == 0)
            return json_array_get(list, i);
    return NULL;
}

static const json_t *container_of(const json_t *pod, const char *name)
{
    const json_t *init = find_named(json_object_get(pod, "initContainers"), name);
    return init ? init : find_named(json_object_get(pod, "containers"), name);
}

/* The keys of the Secret that the container can read, each followed by a space. */
static const char *mounted_keys(const json_t *pod, const char *name)
{
    const json_t *mounts = json_object_get(container_of(pod, name), "volumeMounts");
    const char *keys = "";

    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const char *volume_name = json_get_text(json_array_get(mounts, i), "name");
        const json_t *secret =
            json_object_get(find_named(json_object_get(pod, "volumes"), volume_name), "secret");
        const json_t *items = json_object_get(secret, "items");
        assert_true(!secret || json_array_size(items) > 0); /* without items, a volume has all keys */
        for (size_t k = 0; k < json_array_size(items); k++)
            keys = arena_printf(&arena, "%s%s ", keys, json_get_text(json_array_get(items, k), "key"));
    }
    return keys;
}

static void each_container_gets_only_its_own_keys(void **state)
{
    struct build_order upload = git_order;
    const json_t *pod = pod_of(&git_order);

    (void)state;
    assert_string_equal(mounted_keys(pod, "fetch"), "ssh-key known_hosts ");
    assert_string_equal(mounted_keys(pod, "build"), "pull.json ");
    assert_string_equal(mounted_keys(pod, "push"), "push.json ");
    assert_true(json_is_false(json_object_get(pod, "automountServiceAccountToken")));
    upload.repo_url = NULL;
    upload.context_url = "https://registry.example/context";
    assert_string_equal(mounted_keys(pod_of(&upload), "fetch"), "context-token ");
}

static void users_text_is_only_a_value_and_is_not_expanded(void **state)
{
    struct build_order order = git_order;

    (void)state;
    order.git_ref = "$(REPO_URL) $$";
    const json_t *fetch = container_of(pod_of(&order), "fetch");
    const json_t *usual = container_of(pod_of(&git_order), "fetch");
    assert_string_equal(json_get_text(find_named(json_object_get(fetch, "env"), "GIT_REF"), "value"),
                        "$$(REPO_URL) $$$$");
    assert_true(json_equal(json_object_get(fetch, "command"), json_object_get(usual, "command")));
    order.git_ref = "\xff";
    assert_null(build_job_spec(&order));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_container_gets_only_its_own_keys),
        TEST(users_text_is_only_a_value_and_is_not_expanded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
