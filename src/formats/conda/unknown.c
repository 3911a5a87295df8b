/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which keys of an upstream's index are passed on when the index is written anew. A key that we do
 * not know is passed on, unless a client could find packages through it that the policy has not seen. */
#include <string.h>

#include "src/formats/conda/conda.h"

enum { DEPTH_MAX = 32 }; /* Some clients stop at 128 levels for the whole document. */

static bool is_among(const char *key, const char *const *keys)
{
    while (*keys && strcmp(key, *keys) != 0)
        keys++;
    return *keys != NULL;
}

enum conda_passing conda_info_passing(const char *key)
{
    static const char *const ours[] = { "subdir",           "base_url",           "shards_base_url",
                                        "repodata_version", "repodata_revisions", NULL };

    /* CEP 42: clients would add other channels, by paths that mean something else on this server. */
    if (strcmp(key, "channel_relations") == 0)
        return CONDA_LEAVE_OUT;
    return is_among(key, ours) ? CONDA_REPLACE : CONDA_PASS;
}

enum conda_passing conda_key_passing(const char *key)
{
    static const char *const ours[] = { "info", "removed", "repodata_version", NULL };
    bool is_revision = key[0] == 'v' && key[1] && !key[1 + strspn(key + 1, "0123456789")]; /* CEP 48 */

    if (is_among(key, ours))
        return CONDA_REPLACE;
    /* An escape could spell any key. */
    return is_revision || strncmp(key, "packages", 8) == 0 || strchr(key, '\\') ? CONDA_LEAVE_OUT
                                                                                : CONDA_PASS;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it */
static bool may_hold_records(struct span value, unsigned levels)
{
    struct span_walk members = span_walk(value), items = span_items(value);
    bool has_name = false, has_version = false;
    struct span key, inner;

    while (*value.at == '[' && span_next_item(&items, &inner))
        if (!levels || may_hold_records(inner, levels - 1))
            return true;
    while (*value.at == '{' && span_next(&members, &key, &inner)) {
        if (!levels || memchr(key.at, '\\', key.size) || may_hold_records(inner, levels - 1))
            return true;
        has_name |= span_is(key, "name");
        has_version |= span_is(key, "version");
    }
    return has_name && has_version;
}

bool conda_may_hold_records(struct span value)
{
    return may_hold_records(value, DEPTH_MAX);
}
