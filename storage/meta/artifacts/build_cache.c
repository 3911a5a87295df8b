/* SPDX-License-Identifier: Apache-2.0 */
/* Which repositories are build caches, and which can become one (pantera/meta/artifacts/build_cache.h). */
#include "pantera/meta/artifacts/build_cache.h"

#include <string.h>

#include "pantera/meta/repositories/settings.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

bool repository_is_build_cache(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(r, "SELECT 1 FROM repository r WHERE id = ? AND " IS_BUILD_CACHE("r"), repo_id);
}

/* Returns a key that would have no effect on the entries of a cache, or NULL. */
static const char *ineffective_key(const struct repo_settings *settings)
{
    if (settings->keep_deleted_ms > 0)
        return "keep_deleted";
    if (json_array_size(settings->retention) > 0)
        return "retention";
    if (*settings->write_policy && strcmp(settings->write_policy, "allow") != 0)
        return "write_policy";
    return settings->third_party ? "third_party" : NULL;
}

enum err build_cache_check(const json_t *keys, struct why *why)
{
    struct repo_settings settings = repo_settings_read(keys);

    if (!settings.build_cache)
        return OK;
    if (settings.quota <= 0)
        return fail_input(why, "quota", "a build cache needs a 'quota', such as 50GB");
    const char *key = ineffective_key(&settings);
    if (key)
        return fail_input(why, key, "'%s' does not apply to a build cache; remove it", key);
    return OK;
}

/* Eviction makes room for an entry afterwards, but this one would displace all others and then itself. */
enum err build_cache_entry_refuses(int64_t size, int64_t quota, struct why *why)
{
    if (size <= quota)
        return OK;
    return fail(why, ERR_TOO_BIG, "the file is larger than the build cache's whole quota of %lld bytes",
                (long long)quota);
}

enum err build_cache_change_refuses(struct txn *t, int64_t repo_id, const json_t *config, struct why *why)
{
    bool is_cache = repository_is_build_cache(txn_reader(t), repo_id);

    if (is_cache == repo_settings_of(txn_arena(t), config)->build_cache)
        return OK;
    bool has_files = sql_exists(t, "SELECT 1 FROM artifact WHERE repo_id = ?", repo_id);
    if (has_files && is_cache)
        return fail(why, ERR_CONFLICT,
                    "'build_cache' cannot be turned off while the repository has files; to stop evictions, "
                    "raise its 'quota'");
    if (has_files || sql_exists(t, "SELECT 1 FROM deleted_artifact WHERE repo_id = ?", repo_id))
        return fail(why, ERR_CONFLICT,
                    "'build_cache' cannot be turned on, because the repository has %s, and a cache deletes "
                    "files permanently; create a new repository for the cache",
                    has_files ? "files" : "deleted files that can be restored");
    return OK;
}
