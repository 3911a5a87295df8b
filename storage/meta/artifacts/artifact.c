/* SPDX-License-Identifier: Apache-2.0 */
/* Reads artifacts by path, and lists folders. artifact_put.c changes
 * them. */
#include "pantera/meta/artifacts/artifact.h"

#include <string.h>

#include "storage/meta/artifacts/origin.h"
#include "storage/meta/sql.h"

/* --- reading --- */

#define ARTIFACT                                                                                             \
    "SELECT b.size, a.created_ms, " SHOWN_TIME ", a.content_type, a.owner, b.store, b.key, "                 \
    "b.sha256, b.sha1, b.md5, b.sha512, a.name, a.version, a.doc IS NULL "                                   \
    "FROM artifact a JOIN blob b ON b.id = a.blob_id "                                                       \
    "WHERE a.repo_id = ? AND a.path = ?"

enum err artifact_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                      struct artifact_row *ret)
{
    struct sql *q = sql_read(r, ARTIFACT);
    bool found;

    sql_bind(q, "is", repo_id, path);
    if ((found = sql_row(q))) {
        ret->size = sql_int(q, 0);
        ret->created_ms = sql_int(q, 1);
        ret->modified_ms = sql_int(q, 2);
        ret->content_type = sql_str(q, 3, a);
        ret->owner = sql_str(q, 4, a);
        ret->store = sql_str(q, 5, a);
        ret->key = sql_str(q, 6, a);
        ret->name = sql_str(q, 11, a);
        ret->version = sql_str(q, 12, a);
        ret->hidden = sql_int(q, 13) != 0;
        sql_digests(q, 7, &ret->digests);
    }
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

#define PLACES(digest)                                                                                       \
    "SELECT r.name, a.path FROM blob b JOIN artifact a ON a.blob_id = b.id "                                 \
    "JOIN repository r ON r.id = a.repo_id WHERE b.store = ? AND b." digest " = ? LIMIT ?"

unsigned artifact_places(struct meta_reader *r, struct arena *a, const char *store,
                         const struct digest_values *d, unsigned limit, struct artifact_place *ret)
{
    bool longer = !(d->kinds & DIGEST_SHA256);
    unsigned n = 0;
    struct sql *q;

    q = sql_read(r, longer ? PLACES("sha512") : PLACES("sha256"));
    sql_bind(q, "sbi", store, longer ? (const void *)d->sha512 : (const void *)d->sha256,
             longer ? sizeof d->sha512 : sizeof d->sha256, (int64_t)limit);
    while (n < limit && sql_row(q)) {
        ret[n].repo = sql_str(q, 0, a);
        ret[n++].path = sql_str(q, 1, a);
    }
    sql_end(q);
    return n;
}

const char *artifact_twin(struct meta_reader *r, struct arena *a, const char *store, int64_t repo_id,
                          const char *package, const unsigned char sha256[32])
{
    struct sql *q = sql_read(r, "SELECT a.path FROM blob b CROSS JOIN artifact a INDEXED BY artifact_by_blob "
                                "ON a.blob_id = b.id WHERE b.store = ? AND b.sha256 = ? AND a.repo_id = ? "
                                "AND (?4 IS NULL OR a.name = ?4) LIMIT 1");

    sql_bind(q, "sbis", store, (const void *)sha256, (size_t)32, repo_id, package);
    const char *path = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return path;
}

/* Lists a folder, and skips the contents of its subfolders. */
struct children {
    struct meta_reader *reader;
    struct arena *arena;
    int64_t repo_id;
    const char *prefix; /* "" or "folder/" */
    size_t prefix_length;
    struct artifact_child *rows;
    unsigned count, limit;
    bool more;
};

#define CHILDREN                                                                                             \
    "SELECT path, size, " SHOWN_TIME ", doc IS NULL FROM artifact a "                                        \
    "WHERE repo_id = ?1 AND path >= ?2 "                                                                     \
    "AND path < coalesce(?3, x'ff') ORDER BY path"

/* Reads from `from` up to the first subfolder. Returns where to continue, or NULL at the end. The paths in a
 * folder end before its name followed by '0', the byte after '/'. Without `to` the bound is a blob, which
 * sorts after every text: with an OR, SQLite would scan to the end of the repository. */
static const char *children_run(struct children *c, const char *from, const char *to)
{
    struct sql *q = sql_read(c->reader, CHILDREN);
    const char *next = NULL;

    sql_bind(q, "iss", c->repo_id, from, to);
    while (!next && sql_row(q)) {
        const char *name = sql_str(q, 0, NULL) + c->prefix_length, *slash = strchr(name, '/');
        struct artifact_child *row = &c->rows[c->count];
        if (c->count == c->limit) {
            c->more = true;
            break;
        }
        c->count++;
        row->name =
            slash ? arena_strndup(c->arena, name, (size_t)(slash - name)) : arena_strdup(c->arena, name);
        row->directory = slash != NULL;
        row->hidden = sql_int(q, 3) != 0 && (!slash || *name == '.');
        if (slash) {
            next = arena_printf(c->arena, "%s%s0", c->prefix, row->name);
        } else {
            row->size = sql_int(q, 1);
            row->modified_ms = sql_int(q, 2);
        }
    }
    sql_end(q);
    return next;
}

enum err artifact_children(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder,
                           const char *after, unsigned limit, struct artifact_child **ret,
                           unsigned *ret_count, bool *ret_more)
{
    struct children c = { .reader = r, .arena = a, .repo_id = repo_id, .limit = limit };
    const char *from, *to = NULL;
    size_t n = after ? strlen(after) : 0;

    c.prefix = *folder ? arena_printf(a, "%s/", folder) : "";
    c.prefix_length = strlen(c.prefix);
    c.rows = arena_alloc(a, (limit + 1) * sizeof *c.rows);
    from = c.prefix;
    if (*folder)
        to = arena_printf(a, "%s0", folder);
    if (n && after[n - 1] == '/')
        from = arena_printf(a, "%s%.*s0", c.prefix, (int)n - 1, after);
    else if (n)
        from = arena_printf(a, "%s%s\x01", c.prefix, after); /* no path holds a control byte */
    sql_snapshot_begin(r);
    while (from && !c.more)
        from = children_run(&c, from, to);
    sql_snapshot_end(r);
    if (*folder && !c.count && !n)
        return ERR_NOT_FOUND;
    *ret = c.rows;
    *ret_count = c.count;
    *ret_more = c.more;
    return OK;
}

/* `child` is the first path of each subfolder in turn, without the folder's own name: '0' is the byte after
 * '/', so the next subfolder's first path is the first one after NAME0. */
#define FIRST_PATH(from)                                                                                     \
    "(SELECT substr(path, length(?2) + 1) FROM artifact WHERE repo_id = ?1 "                                 \
    "AND path >= " from " AND path < ?3 ORDER BY path LIMIT 1)"

enum { SUBFOLDERS_MOST = 1000 }; /* a millisecond */

bool artifact_has_folder(struct meta_reader *r, int64_t repo_id, const char *folder)
{
    struct sql *q = sql_read(
        r, "SELECT 1 FROM artifact WHERE repo_id = ?1 AND path >= ?2 || '/' AND path < ?2 || '0' LIMIT 1");

    sql_bind(q, "is", repo_id, folder);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

bool artifact_has_releases(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder)
{
    if (!artifact_has_folder(r, repo_id, folder)) /* the usual answer, and much cheaper */
        return false;
    struct sql *q =
        sql_read(r, "WITH RECURSIVE child (path) AS (SELECT " FIRST_PATH(
                        "?2") " UNION ALL "
                              "SELECT " FIRST_PATH("?2 || substr(child.path, 1, instr(child.path, '/') - 1) "
                                                   "|| '0'") " FROM child WHERE child.path IS NOT NULL) "
                                                             "SELECT path GLOB '[0-9]*/*' "
                                                             "OR path GLOB 'scala_*/sbt_*/*' "
                                                             "OR path NOT GLOB '*/*/*' FROM child "
                                                             "WHERE path IS NOT NULL");
    bool found = false;

    sql_bind(q, "iss", repo_id, arena_printf(a, "%s/", folder), arena_printf(a, "%s0", folder));
    for (unsigned i = 0; !found && sql_row(q); i++)
        found = sql_int(q, 0) || i == SUBFOLDERS_MOST;
    sql_end(q);
    return found;
}

const char *artifact_spelling(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name)
{
    struct sql *q = sql_read(r, "SELECT name FROM artifact INDEXED BY artifact_by_folded_name "
                                "WHERE name = ?1 COLLATE NOCASE AND doc IS NOT NULL AND repo_id = ?2 "
                                "ORDER BY name = ?1 DESC LIMIT 1");

    sql_bind(q, "si", name, repo_id);
    const char *found = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return found;
}
