/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the records of deletions (pantera/meta/artifacts/deletion.h). */
#include <string.h>

#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/deletion.h"

/* --- records --- */

/* A record that has only copies of indexes, or is incomplete, is of no use to anyone. */
#define SELECT_DELETIONS(index)                                                                              \
    "SELECT d.id, d.repo_id, ifnull(r.name, d.repository), d.type, r.id IS NOT NULL, is_of_repository, "     \
    "request_id, actor, reason, state, deleted_ms, k.until_ms, r.config ->> '$.repo.keep_deleted', files, "  \
    "bytes, kept_files, subject_id FROM deletion d " index " LEFT JOIN repository r ON r.id = d.repo_id "    \
    "LEFT JOIN deleted_repository k ON k.repo_id = d.repo_id AND k.deletion_id = d.id "                      \
    "WHERE (files > 0 OR is_of_repository) AND state <> '" DELETION_INCOMPLETE "' AND "
#define NEWEST_FIRST "d.id < ?3 ORDER BY d.id DESC LIMIT ?4"

static void deletion_read(struct sql *q, struct arena *a, struct deletion *ret)
{
    enum { ID, REPO_ID, NAME, TYPE, EXISTS, IS_OF_REPOSITORY, REQUEST_ID, ACTOR, REASON, STATE, DELETED };
    enum { UNTIL = DELETED + 1, KEEP_DELETED, FILES, BYTES, KEPT_FILES, SUBJECT };

    *ret = (struct deletion){ .id = sql_int(q, ID),
                              .repo_id = sql_int(q, REPO_ID),
                              .repository = sql_str(q, NAME, a),
                              .type = sql_str(q, TYPE, a),
                              .has_repository = sql_int(q, EXISTS) != 0,
                              .is_of_repository = sql_int(q, IS_OF_REPOSITORY) != 0,
                              .request_id = sql_str(q, REQUEST_ID, a),
                              .actor = sql_str(q, ACTOR, a),
                              .reason = sql_str(q, REASON, a),
                              .state = sql_str(q, STATE, a),
                              .deleted_ms = sql_int(q, DELETED),
                              .until_ms = sql_int(q, UNTIL),
                              .files = sql_int(q, FILES),
                              .bytes = sql_int(q, BYTES),
                              .kept_files = sql_int(q, KEPT_FILES),
                              .subject_id = sql_int(q, SUBJECT) };
    if (strcmp(ret->reason, DELETION_RETRIEVAL) == 0)
        ret->until_ms = ret->deleted_ms + RETRIEVAL_KEPT_MS;
    else if (!ret->is_of_repository)
        ret->until_ms = ret->deleted_ms + keeping_period_ms(sql_str(q, KEEP_DELETED, NULL));
}

enum err deletion_get(struct meta_reader *r, struct arena *a, int64_t id, struct deletion *ret)
{
    struct sql *q = sql_query(r, SELECT_DELETIONS("") "d.id = ?", id);
    bool found = sql_row(q);
    if (found)
        deletion_read(q, a, ret);
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

bool deletion_is_overwrite(struct meta_reader *r, int64_t id)
{
    return sql_exists(r, "SELECT 1 FROM deletion WHERE id = ? AND reason = '" DELETION_OVERWRITE "'", id);
}

static const char *list_statement(const struct deletion_query *query)
{
    if (query->request_id)
        return SELECT_DELETIONS("") "request_id = ?2 AND ?1 IN (0, d.repo_id) AND " NEWEST_FIRST;
    if (query->repo_id)
        return SELECT_DELETIONS("INDEXED BY deletion_by_repository") "d.repo_id = ?1 AND " NEWEST_FIRST;
    return SELECT_DELETIONS("") NEWEST_FIRST;
}

unsigned deletion_list(struct meta_reader *r, struct arena *a, const struct deletion_query *query,
                       struct deletion *ret)
{
    unsigned count = 0;

    struct sql *q = sql_query(r, list_statement(query), query->repo_id, query->request_id, query->before_id,
                              query->limit);
    while (sql_row(q))
        deletion_read(q, a, &ret[count++]);
    sql_end(q);
    return count;
}

unsigned deleted_repositories_named(struct meta_reader *r, struct arena *a, const char *name, unsigned limit,
                                    struct deletion *ret)
{
    unsigned count = 0;

    struct sql *q = sql_query(r,
                              SELECT_DELETIONS("") "d.id IN (SELECT deletion_id FROM deleted_repository) "
                                                   "AND d.repository = ? ORDER BY d.id DESC LIMIT ?",
                              name, limit);
    while (sql_row(q))
        deletion_read(q, a, &ret[count++]);
    sql_end(q);
    return count;
}

/* --- files --- */

#define SELECT_FILES(index)                                                                                  \
    "SELECT file_id, unit, path, name, version, size, role, state FROM deletion_file " index                 \
    " WHERE deletion_id = ? AND "
#define BY_UNIT "INDEXED BY deletion_file_by_unit"

static struct deletion_file file_read(struct sql *q, struct arena *a)
{
    enum { ID, UNIT, PATH, NAME, VERSION, SIZE, ROLE, STATE };

    return (struct deletion_file){ .id = sql_int(q, ID),
                                   .unit = sql_str(q, UNIT, a),
                                   .path = sql_str(q, PATH, a),
                                   .name = sql_str(q, NAME, a),
                                   .version = sql_str(q, VERSION, a),
                                   .size = sql_int(q, SIZE),
                                   .role = (enum deletion_role)sql_int(q, ROLE),
                                   .state = (enum deletion_file_state)sql_int(q, STATE) };
}

unsigned deletion_files(struct meta_reader *r, struct arena *a, int64_t id, int64_t after_id,
                        bool is_reversed, unsigned limit, struct deletion_file *ret)
{
    unsigned count = 0;
    struct sql *q;

    if (is_reversed)
        q = sql_query(r, SELECT_FILES("") "file_id < ? ORDER BY file_id DESC LIMIT ?", id,
                      after_id ? after_id : INT64_MAX, limit);
    else
        q = sql_query(r, SELECT_FILES("") "file_id > ? ORDER BY file_id LIMIT ?", id, after_id, limit);
    while (sql_row(q))
        ret[count++] = file_read(q, a);
    sql_end(q);
    return count;
}

unsigned deletion_unit_files(struct meta_reader *r, struct arena *a, int64_t id, const char *unit,
                             struct deletion_file **ret)
{
    struct sql *q = sql_query(r, SELECT_FILES(BY_UNIT) "unit = ? ORDER BY file_id", id, unit);
    unsigned count = 0;

    *ret = NULL;
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = file_read(q, a);
    }
    sql_end(q);
    return count;
}

bool deletion_unit_ends_with(struct meta_reader *r, int64_t id, const struct deletion_file *file)
{
    return !sql_exists(r,
                       "SELECT 1 FROM deletion_file " BY_UNIT " WHERE deletion_id = ? AND unit = ? "
                       "AND file_id > ?",
                       id, file->unit, file->id);
}

bool deletion_kept_part(struct meta_reader *r, struct arena *a, int64_t id, const char *path,
                        struct deletion_file *ret)
{
    struct sql *q = sql_query(r, SELECT_FILES(BY_UNIT) "unit = ? AND role <> ? AND state = ?", id, path,
                              (int64_t)DELETION_INDEX, (int64_t)DELETION_FILE_KEPT);
    bool found = sql_row(q);

    if (found)
        *ret = file_read(q, a);
    sql_end(q);
    return found;
}

#define IMAGE_FOLDER "substr(m.path, 1, instr(m.path, '/_manifests/'))"

unsigned deletion_other_manifests(struct meta_reader *r, int64_t id, unsigned limit, int64_t *ret)
{
    struct sql *q = sql_query(
        r,
        "SELECT m.file_id FROM deletion d CROSS JOIN deletion other INDEXED BY deletion_still_kept "
        "ON other.repo_id = d.repo_id AND other.state = '" DELETION_KEPT "' AND other.id <> d.id "
        "CROSS JOIN deletion_file m ON m.deletion_id = other.id AND m.file_id < ifnull(d.checked_id, ?2) "
        "WHERE d.id = ?1 AND m.state = ?3 AND instr(m.path, '/_manifests/') AND EXISTS (SELECT 1 FROM "
        "deletion_file " BY_UNIT " WHERE deletion_id = ?1 AND unit > " IMAGE_FOLDER
        " || '_blobs/' AND unit < " IMAGE_FOLDER " || '_blobs0') "
        "ORDER BY m.file_id DESC LIMIT ?4",
        id, INT64_MAX, (int64_t)DELETION_FILE_KEPT, limit);
    unsigned count = 0;

    while (sql_row(q))
        ret[count++] = sql_int(q, 0);
    sql_end(q);
    return count;
}

enum err deletion_index_before(struct meta_reader *r, struct arena *a, int64_t id, const char *path,
                               int64_t file_id, struct deletion_file *ret)
{
    struct sql *q = sql_query(
        r, SELECT_FILES(BY_UNIT) "unit = ? AND file_id < ? ORDER BY file_id DESC LIMIT 1", id, path, file_id);
    bool found = sql_row(q);

    if (found)
        *ret = file_read(q, a);
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

const char *deletion_file_title(struct arena *a, const char *type, const struct deletion_file *file)
{
    if (type_has_parts(type))
        return image_path_to_name(a, file->path);
    struct written package =
        package_of_file(a, type, file->path, (struct written){ file->name, file->version });
    if (type_names_paths(type) || !package.versions || !*package.versions)
        return file->path;
    return arena_printf(a, "%s %s", package_title(a, type, package.name, file->path), package.versions);
}
