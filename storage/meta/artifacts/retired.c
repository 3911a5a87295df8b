/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the package names of hosted repositories after their last file
 * is deleted. Otherwise anybody could publish such a name upstream and take the package over
 * (dependency confusion). Formats identify a package by a folder or by its own name (package_owns
 * in pantera/registry/document.h), so the table keeps both for every deleted file. */
#include <string.h>

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/name_source.h"
#include "storage/meta/artifacts/objects.h"

/* --- operations --- */

const char *retired_type(struct txn *t, int64_t repo_id)
{
    struct sql *q = sql_txn(t, "SELECT type FROM repository WHERE id = ? AND type NOT LIKE '%-proxy'");
    const char *type;

    sql_bind(q, "i", repo_id);
    type = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;
    sql_end(q);
    return type;
}

static void add(struct txn *t, int64_t repo_id, const char *name)
{
    check(sql_run(t, "INSERT INTO retired_name (repo_id, name) VALUES (?, ?) ON CONFLICT DO NOTHING", repo_id,
                  name) == OK);
}

void retired_add(struct txn *t, int64_t repo_id, const char *type, const char *path, const char *name)
{
    struct arena *a = txn_arena(t);
    const char *slash = strrchr(path, '/');

    if (!type || !name) /* a proxy's copy, or a hidden document */
        return;
    if (attachment_is_marked(t, repo_id, path))
        return;
    add(t, repo_id, package_key(a, type, name));
    add(t, repo_id, arena_printf(a, "/%.*s/", (int)(slash ? slash - path : (long)strlen(path)), path));
}

void scope_claim(struct txn *t, int64_t repo_id, const char *name)
{
    const char *type = name && *name == '@' ? retired_type(t, repo_id) : NULL;
    const char *scope = type ? package_scope(txn_arena(t), type, name) : NULL;

    if (scope)
        add(t, repo_id, scope);
}

bool retired_forget(struct txn *t, int64_t repo_id)
{
    return sql_repeat(t,
                      "DELETE FROM retired_name WHERE repo_id = ?1 AND name = "
                      "(SELECT name FROM retired_name WHERE repo_id = ?1)",
                      "i", repo_id);
}

/* --- reading --- */

#define NAMES "SELECT name FROM retired_name WHERE repo_id = ?1"

bool artifact_retired(struct meta_reader *r, int64_t repo_id, const char *package)
{
    return sql_exists(r, NAMES " AND name = ?2", repo_id, package);
}

bool artifact_retired_folder(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM retired_name WHERE repo_id = ? AND name >= ? AND name < ? "
                                "LIMIT 1");
    bool found;

    /* The folder and all below it: '0' is the byte after '/'. */
    sql_bind(q, "iss", repo_id, arena_printf(a, "/%s/", folder), arena_printf(a, "/%s0", folder));
    found = sql_row(q);
    sql_end(q);
    return found;
}

bool artifact_retired_releases(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM retired_name WHERE repo_id = ?1 AND name = ?2 UNION ALL "
                                "SELECT 1 FROM retired_name WHERE repo_id = ?1 AND name >= ?2 || '0' "
                                "AND name < ?2 || ':' UNION ALL "
                                "SELECT 1 FROM retired_name WHERE repo_id = ?1 AND name >= ?2 || 'scala_0' "
                                "AND name < ?2 || 'scala_:' LIMIT 1");
    bool found;

    /* The folder itself, or one in it that begins with a digit, also after sbt's scala_: ':' is the byte
     * after '9'. */
    sql_bind(q, "is", repo_id, arena_printf(a, "/%s/", folder));
    found = sql_row(q);
    sql_end(q);
    return found;
}

void artifact_retired_each(struct meta_reader *r, int64_t repo_id,
                           void (*each)(const char *package, void *arg), void *arg)
{
    struct sql *q = sql_read(r, NAMES " AND name >= '0'");

    sql_bind(q, "i", repo_id); /* '0' is the byte after '/', with which folders begin */
    while (sql_row(q))
        each(sql_str(q, 0, NULL), arg);
    sql_end(q);
}
