/* SPDX-License-Identifier: Apache-2.0 */
/* The index entries of a proxy's stored files. */
#include "pantera/meta/artifacts/served.h"

#include <string.h>

#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sealed_url.h"

enum { ENTRIES_MAX = 100000 }; /* of one index */

#define COLUMNS "SELECT a.name, a.version, a.path, u.released_ms, b.sha256, b.sha1, b.md5, b.sha512, "
#define ORIGIN                                                                                               \
    " CROSS JOIN blob b ON b.id = a.blob_id CROSS JOIN upstream u ON u.repo_id = a.repo_id AND u.path = "    \
    "a.path WHERE a.doc IS NOT NULL AND a.version <> '' AND "
#define FILES(which)                                                                                         \
    COLUMNS "'' FROM artifact a INDEXED BY artifact_by_name" ORIGIN "a.repo_id = ? AND " which " LIMIT ?"

static struct served_entries entries_read(struct sql *q, struct arena *a, int64_t repo_id,
                                          const char *subject)
{
    struct served_entries all = { 0 };

    sql_with(q, repo_id, subject, ENTRIES_MAX);
    while (sql_row(q)) {
        struct served_entry entry = { .package = sql_str(q, 0, a),
                                      .version = sql_str(q, 1, a),
                                      .path = sql_str(q, 2, a),
                                      .released_ms = sql_int(q, 3),
                                      .text = sql_str(q, 8, a) };
        sql_digests(q, 4, &entry.digests);
        all.list = arena_grow(a, all.list, all.count, sizeof *all.list);
        all.list[all.count++] = entry;
    }
    sql_end(q);
    return all;
}

struct served_entries served_entries_of(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                        const char *scope)
{
    struct sql *q =
        sql_read(r, COLUMNS "url_unseal(e.entry) FROM served_entry e INDEXED BY served_entry_by_scope "
                            "CROSS JOIN artifact a ON a.repo_id = e.repo_id AND a.path = e.path" ORIGIN
                            "e.repo_id = ? AND e.scope = ? LIMIT ?");
    return entries_read(q, a, repo_id, scope);
}

struct served_entries served_files_of(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                      const char *package)
{
    struct sql *q = sql_read(r, package ? FILES("a.name = ?") : FILES("a.name > ?"));

    return entries_read(q, a, repo_id, package ? package : "");
}

bool served_entry_exists(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r, "SELECT 1 FROM served_entry WHERE repo_id = ? AND path = ?", repo_id, path);
}

/* --- operations --- */

void served_entry_delete(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, "DELETE FROM served_entry WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
}

void served_entry_put(struct txn *t, int64_t repo_id, const char *path, const json_t *served,
                      const char *remote)
{
    const char *scope = arg_text(served, "scope"), *entry = arg_text(served, "entry");

    if (!scope || !entry)
        return;
    if (strstr(entry, "://") && url_needs_seal(t, remote)) /* its links can repeat the remote's token */
        entry = url_seal(t, entry);
    served_entry_delete(t, repo_id, path);
    check(sql_run(t, "INSERT INTO served_entry (repo_id, path, scope, entry) VALUES (?, ?, ?, ?)", repo_id,
                  path, scope, entry) == OK);
}

enum err op_served_forget(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path");

    (void)ret_result;
    if (!path)
        return fail(why, ERR_BAD_REQUEST, "served.forget: bad arguments");
    served_entry_delete(t, arg_int(args, "repo_id", 0), path);
    return OK;
}
