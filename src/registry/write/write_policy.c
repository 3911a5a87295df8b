/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the keys of the write policy. storage/meta/artifacts/write_policy.c applies them. */
#include "pantera/registry/write_policy.h"

#include <string.h>

#include "pantera/base/json.h"

static bool key_is(const json_t *repo, const char *key, const char *word)
{
    return strcmp(json_get_text(repo, key), word) == 0;
}

static bool has_exceptions(const json_t *repo)
{
    return json_array_size(json_object_get(repo, "write_policy_except")) > 0;
}

enum err write_policy_check(const json_t *repo, struct why *why)
{
    if (has_exceptions(repo) && !key_is(repo, "write_policy", "once"))
        return fail_input(why, "write_policy_except",
                          "'write_policy_except' requires 'write_policy' to be 'once'");
    if (write_policy_protects_tags(repo) && !key_is(repo, "write_policy", "once") &&
        !write_policy_is_never(repo))
        return fail_input(why, "protect_immutable_tags",
                          "this repository has no immutable tags; set 'write_policy' to 'once', or turn off "
                          "'protect_immutable_tags'");
    if (key_is(repo, "redeploy", "deny") && (key_is(repo, "write_policy", "allow") || has_exceptions(repo)))
        return fail_input(
            why, "redeploy",
            "'redeploy' is set to 'deny', but 'write_policy' allows overwriting files; remove 'redeploy'");
    return OK;
}

bool write_policy_redeploys(const json_t *repo)
{
    return key_is(repo, "redeploy", "allow") || key_is(repo, "write_policy", "allow") || has_exceptions(repo);
}

bool write_policy_is_never(const json_t *repo)
{
    return key_is(repo, "write_policy", "never");
}

bool write_policy_protects_tags(const json_t *repo)
{
    return json_is_true(json_object_get(repo, "protect_immutable_tags"));
}
