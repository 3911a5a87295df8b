/* SPDX-License-Identifier: Apache-2.0 */
/* Stores which proxy a group has served each file from. */
#include "pantera/meta/artifacts/file_owner.h"

#include <string.h>

#include "pantera/meta/policy/notation.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/name_records.h"
#include "storage/meta/sql.h"

#define SELECT_OWNERS "SELECT member_id, sha256, sha1, md5, sha512, path, package, version FROM file_owner "
#define BY_VERSION "INDEXED BY file_owner_by_version "
enum { MEMBER_COLUMN, DIGESTS_COLUMN, PATH_COLUMN = 5, PACKAGE_COLUMN, VERSION_COLUMN };

static struct file_owner owner_read(struct sql *q)
{
    struct file_owner owner = { .member_id = sql_int(q, MEMBER_COLUMN) };

    sql_digests(q, DIGESTS_COLUMN, &owner.digests);
    return owner;
}

struct file_owner file_owner_get(struct meta_reader *r, int64_t group_id, const char *path)
{
    struct file_owner owner = { 0 };

    struct sql *q = sql_query(r, SELECT_OWNERS "WHERE group_id = ? AND path = ?", group_id, path);
    if (sql_row(q))
        owner = owner_read(q);
    sql_end(q);
    return owner;
}

static bool member_owns_release(struct meta_reader *r, int64_t group_id, int64_t member_id,
                                const struct owned_release *release)
{
    return sql_exists(r,
                      "SELECT 1 FROM file_owner " BY_VERSION "WHERE group_id = ?1 AND package = ?2 "
                      "AND version = ?3 AND member_id = ?4 AND path >= ?5 AND path < ?5 || char(1114111)",
                      group_id, release->package, release->version, member_id, release->path_prefix);
}

/* Goes from member to member, because a snapshot can have thousands of rows. */
struct release_owners release_owners_get(struct meta_reader *r, int64_t group_id,
                                         const struct owned_release *release)
{
    struct release_owners owners = { 0 };

    for (int64_t id = 0; owners.count < RELEASE_OWNERS_MAX;) {
        id = sql_number(r,
                        "SELECT member_id FROM file_owner " BY_VERSION "WHERE group_id = ? AND package = ? "
                        "AND version = ? AND member_id > ? ORDER BY member_id LIMIT 1",
                        group_id, release->package, release->version, id);
        if (id == 0)
            break;
        if (!*release->path_prefix || member_owns_release(r, group_id, id, release))
            owners.ids[owners.count++] = id;
    }
    return owners;
}

bool member_owns_package(struct meta_reader *r, int64_t group_id, int64_t member_id, const char *package)
{
    return sql_exists(
        r, "SELECT 1 FROM file_owner " BY_VERSION "WHERE group_id = ? AND package = ? AND member_id = ?",
        group_id, package, member_id);
}

bool file_owners_exist(struct meta_reader *r, int64_t group_id)
{
    return sql_exists(r, "SELECT 1 FROM file_owner WHERE group_id = ?", group_id);
}

void file_owners_each(struct meta_reader *r, int64_t group_id, const char *package, file_owner_cb *each,
                      void *arg)
{
    struct sql *q;

    if (package)
        q = sql_query(r, SELECT_OWNERS BY_VERSION "WHERE group_id = ? AND package = ?", group_id, package);
    else
        q = sql_query(r, SELECT_OWNERS "WHERE group_id = ?", group_id);
    while (sql_row(q)) {
        const struct owned_file file = { sql_str(q, PATH_COLUMN, NULL), sql_str(q, PACKAGE_COLUMN, NULL),
                                         sql_str(q, VERSION_COLUMN, NULL), owner_read(q) };
        each(&file, arg);
    }
    sql_end(q);
}

/* --- recording --- */

/* A client gets a file before the proxy has stored it, so either the row or the copy can come first. */
void file_owners_note_copy(struct txn *t, int64_t member_id, const char *path)
{
    check(
        sql_run(t,
                "UPDATE file_owner AS o SET sha256 = b.sha256, sha1 = b.sha1, md5 = b.md5, sha512 = b.sha512 "
                "FROM artifact a JOIN blob b ON b.id = a.blob_id WHERE o.member_id = ?1 AND o.path = ?2 "
                "AND a.repo_id = ?1 AND a.path = ?2 AND o.sha256 IS NOT b.sha256",
                member_id, path) == OK);
}

void file_owner_add(struct txn *t, int64_t group_id, int64_t member_id, const struct owned_file *file)
{
    check(sql_run(t,
                  "INSERT OR IGNORE INTO file_owner (group_id, path, member_id, package, version) "
                  "VALUES (?, ?, ?, ?, ?)",
                  group_id, file->path, member_id, file->package, file->version) == OK);
    file_owners_note_copy(t, member_id, file->path);
}

enum err op_owner_record(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t group_id = arg_int(args, "repo_id", 0), member_id = arg_int(args, "member_id", 0);
    const char *package = arg_text(args, "package"), *version = arg_text(args, "version");
    const char *path = arg_text(args, "path");

    if (!path || !package || !version)
        return fail(why, ERR_BAD_REQUEST, "owner.record: bad arguments");
    if (sql_number(t, "SELECT count(*) FROM repository WHERE id IN (?, ?)", group_id, member_id) != 2)
        return fail(why, ERR_NOT_FOUND, "the group or its member was deleted");
    check(sql_run(t, "DELETE FROM file_owner WHERE group_id = ? AND path = ? AND member_id = ?", group_id,
                  path, arg_int(args, "replaces", 0)) == OK);
    file_owner_add(t, group_id, member_id, &(struct owned_file){ path, package, version });
    return OK;
}

/* --- forgetting --- */

/* NULL: the arguments name neither a version nor a path. */
static struct sql *named_paths(struct txn *t, int64_t group_id, const json_t *args)
{
    const char *package = arg_text(args, "package"), *version = arg_text(args, "version");
    const char *path = arg_text(args, "path");

    if (path && !package && !version) /* '0' is the byte after '/' */
        return sql_query(t,
                         "SELECT path FROM file_owner WHERE group_id = ?1 AND path = ?2 UNION ALL "
                         "SELECT path FROM file_owner WHERE group_id = ?1 "
                         "AND path > ?2 || '/' AND path < ?2 || '0'",
                         group_id, path);
    if (path || !package || !version)
        return NULL;
    if (!strchr(package, '*') && strcmp(version, "*") != 0)
        return sql_query(
            t, "SELECT path FROM file_owner " BY_VERSION "WHERE group_id = ? AND package = ? AND version = ?",
            group_id, package, version);
    const char *prefix = arena_strndup(txn_arena(t), package, strcspn(package, "*?["));
    return sql_query(t,
                     "SELECT path FROM file_owner " BY_VERSION "WHERE group_id = ?1 AND package >= ?2 "
                     "AND package < ?2 || char(1114111) AND package GLOB ?3 AND ?4 IN (version, '*')",
                     group_id, prefix, package, version);
}

/* NULL if the arguments name a path, or a package that has only one name. */
static const char *named_synonym(struct txn *t, int64_t group_id, const json_t *args)
{
    const char *package = arg_text(args, "package");
    const char *type = sql_text(t, txn_arena(t), "SELECT type FROM repository WHERE id = ?", group_id);

    return package && type ? package_synonym(txn_arena(t), type, package) : NULL;
}

/* A pull by the short name of an official image has recorded the same owner under both names. */
static void path_forget(struct txn *t, int64_t group_id, const char *path, const char *synonym)
{
    if (synonym)
        check(
            sql_run(t,
                    "DELETE FROM file_owner WHERE group_id = ?1 AND package = ?3 AND (version, member_id) = "
                    "(SELECT version, member_id FROM file_owner WHERE group_id = ?1 AND path = ?2)",
                    group_id, path, synonym) == OK);
    check(sql_run(t, "DELETE FROM file_owner WHERE group_id = ? AND path = ?", group_id, path) == OK);
}

/* With all versions of a package, or with a generic folder, its name is forgotten too. Or NULL. */
static const char *named_whole(const json_t *args)
{
    const char *version = arg_text(args, "version");

    return version && strcmp(version, "*") == 0 ? arg_text(args, "package") : arg_text(args, "path");
}

static enum err owners_forget(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t group_id = arg_int(args, "repo_id", 0), files = 0;
    const char *synonym = named_synonym(t, group_id, args);
    struct sql *q = named_paths(t, group_id, args);

    if (!q)
        return fail(why, ERR_BAD_REQUEST, "send either 'package' and 'version', or 'path'");
    bool more = sql_row(q);
    for (; more && (files == 0 || !txn_spent(t)); more = sql_row(q)) {
        path_forget(t, group_id, sql_str(q, 0, txn_arena(t)), synonym);
        files++;
    }
    sql_end(q);
    int64_t rows = files;
    if (!more && named_whole(args))
        more = name_sources_forget_matching(t, group_id, named_whole(args), &rows);
    else if (!more && files > 0)
        name_source_forget_sole(t, group_id, arg_text(args, "package"));
    if (rows == 0)
        return fail(why, ERR_NOT_FOUND,
                    "the group has no recorded owner for this name. To reuse the name of a deleted version, "
                    "specify its hosted repository instead");
    *ret_result = json_pack("{s:I, s:b}", "files", (json_int_t)files, "more", more);
    return OK;
}

enum err op_owner_forget(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *member = arg_text(args, "member");

    if (!member)
        return owners_forget(t, args, ret_result, why);
    enum err e = former_member_free(t, arg_int(args, "repo_id", 0), member, why);
    if (e == OK)
        *ret_result = json_pack("{s:i, s:b}", "files", 0, "more", false);
    return e;
}

#define DELETE_FIRST(column)                                                                                 \
    "DELETE FROM file_owner WHERE (group_id, path) = (SELECT group_id, path FROM file_owner WHERE " column   \
    " = ?)"

bool file_owners_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t, DELETE_FIRST("group_id"), repo_id) ||
           sql_run_repeatedly(t, DELETE_FIRST("member_id"), repo_id);
}
