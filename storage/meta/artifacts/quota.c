/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes that a repository may hold, by the key `quota` of its configuration. The
 * table repository_stats has its size. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

enum { MARKER_BYTES = 4096 }; /* a new hidden file of this size only notes a state, such as a quarantine */

int64_t quota_used(struct txn *t, int64_t repo_id)
{
    struct sql *q = sql_txn(t, "SELECT bytes FROM repository_stats WHERE repo_id = ?");
    int64_t bytes;

    sql_bind(q, "i", repo_id);
    bytes = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return bytes;
}

/* A part that the commit claims, such as a layer, is hidden too, but a client has sent it. */
static bool item_adds_content(const json_t *item, const json_t *claims)
{
    const char *what = arg_text(item, "do");

    if (strcmp(what, "put") != 0)
        return strcmp(what, "link") == 0 || strcmp(what, "restore") == 0;
    return !json_is_true(json_object_get(item, "hidden")) ||
           json_object_get(claims, json_get_text(item, "path")) ||
           (!arg_text(item, "if_sha256") && arg_int(item, "size", 0) > MARKER_BYTES);
}

/* Yanking, deprecating and tagging only rewrite the server's own documents. A full repository must allow
 * them, although a document grows by some bytes. */
static bool adds_content(const json_t *args)
{
    json_t *items = json_object_get(args, "items"), *item;
    size_t i;

    json_array_foreach (items, i, item)
        if (item_adds_content(item, json_object_get(args, "claims")))
            return true;
    return !items;
}

enum err quota_refuses(struct txn *t, int64_t repo_id, const json_t *args, int64_t before, struct why *why)
{
    int64_t used = quota_used(t, repo_id), quota = 0;
    struct sql *q;
    enum err e = OK;

    if (used <= before || !adds_content(args)) /* also a repository that is too full may shrink */
        return OK;
    q = sql_txn(t, "SELECT json_extract(config, '$.repo.quota'), name FROM repository WHERE id = ?");
    sql_bind(q, "i", repo_id);
    bool is_exceeded = sql_row(q) && (quota = sql_int(q, 0)) > 0 && used > quota;
    if (is_exceeded && repository_is_build_cache(txn_reader(t), repo_id))
        e = build_cache_entry_refuses(arg_int(args, "size", used - before), quota, why);
    else if (is_exceeded)
        e = fail_because(why, ERR_NO_SPACE, CAUSE_QUOTA,
                         "repository '%.100s' would exceed its quota of %lld bytes (%lld in use)",
                         sql_str(q, 1, NULL), (long long)quota, (long long)before);
    sql_end(q);
    return e;
}
