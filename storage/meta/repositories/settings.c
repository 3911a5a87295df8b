/* SPDX-License-Identifier: Apache-2.0 */
/* The table of a repository's settings: pantera/meta/repositories/settings.h. */
#include "pantera/meta/repositories/settings.h"

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/cooldown.h"
#include "storage/meta/sql.h"

static enum err digests_check(const char *key, const json_t *files, struct why *why)
{
    const char *path;
    json_t *hex;

    if (!json_is_object(files))
        return fail_input(why, key, "'%s' must be an object", key);
    json_object_foreach ((json_t *)files, path, hex)
        if (json_string_length(hex) != 64 || !digests_of_sha256(json_string_value(hex)).kinds)
            return fail_input(
                why, key, "'%s': the value for '%.150s' must be a SHA-256 digest (64 hex digits)", key, path);
    return OK;
}

/* Removing the last name must not allow all names. */
static enum err allowlist_check(const char *key, const json_t *names, struct why *why)
{
    if (json_is_array(names) && json_array_size(names) == 0)
        return fail_input(why, key, "'%s' needs at least one name; to allow all names, remove the key", key);
    return field_list_check(key, names, why);
}

static enum err cache_check(const char *key, const json_t *value, struct why *why)
{
    return json_is_true(value)
               ? OK
               : fail_input(why, key, "'%s' must be true, because a proxy always caches", key);
}

static enum err rules_check(const char *key, const json_t *rules, struct why *why)
{
    return retention_check(rules, why);
}

const struct field repo_fields[] = {
#define KEY(key, type, kinds, ...) { key, FIELD_##type, kinds, __VA_ARGS__ },
#define SETTING(member, ...) KEY(__VA_ARGS__, .place = FIELD_PLACE(struct repo_settings, member))
#include "pantera/meta/repositories/settings.def"
    { 0 }
};

struct repo_settings repo_settings_read(const json_t *keys)
{
    struct repo_settings settings = { .index_grace_ms = -1 };

    fields_fill(repo_fields, keys, &settings);
    return settings;
}

const struct repo_settings *repo_settings_of(struct arena *a, const json_t *config)
{
    struct repo_settings settings = repo_settings_read(json_object_get(config, "repo"));

    return arena_memdup(a, &settings, sizeof settings);
}

const struct repo_settings *repo_settings_get(struct txn *t, int64_t repo_id)
{
    struct arena *a = txn_arena(t);
    const char *config = sql_text(t, a, "SELECT config FROM repository WHERE id = ?", repo_id);

    return repo_settings_of(a, config ? json_in(a, json_loads(config, 0, NULL)) : NULL);
}
