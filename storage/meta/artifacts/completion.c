/* SPDX-License-Identifier: Apache-2.0 */
/* Reads whether releases are complete: pantera/meta/artifacts/completion.h. */
#include <string.h>

#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/sql.h"

/* Returns the path up to the end of its folders NAME/VERSION/, or NULL if it has no such folders. */
static const char *version_folder(struct arena *a, const char *path, const char *name, const char *version)
{
    if (!name || !version)
        return NULL;
    const char *rooted = arena_printf(a, "/%s", path);
    const char *folders = arena_printf(a, "/%s/%s/", name, version);
    const char *found = strstr(rooted, folders);
    return found ? arena_strndup(a, path, (size_t)(found - rooted) + strlen(folders) - 1) : NULL;
}

const char *release_prefix(struct arena *a, const char *type, const char *path, const char *name,
                           const char *version)
{
    struct file_identity file = file_identify(a, type, path);

    if (file.release_prefix)
        return file.release_prefix;
    const char *folder = version_folder(a, path, file.package, file.version);
    return folder ? folder : version_folder(a, path, name, version);
}

bool release_parts_suffice(int64_t parts)
{
    enum { CLASSIFIED_FILE_OF_0_6_0 = 1 }; /* in its rows, and in requests from its nodes */

    return (parts & (1 << PART_MAIN | 1 << CLASSIFIED_FILE_OF_0_6_0)) != 0;
}

static bool lacks_file(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return path && !sql_exists(r, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?", repo_id, path);
}

static bool upload_is_open(struct meta_reader *r, int64_t repo_id, const char *prefix)
{
    return prefix && sql_exists(r, "SELECT 1 FROM incomplete_release WHERE repo_id = ? AND prefix = ?",
                                repo_id, prefix);
}

bool release_is_complete(struct meta_reader *r, int64_t repo_id, const char *type, const char *path)
{
    struct arena a;

    if (type_is_proxy(type))
        return true;
    arena_init(&a);
    bool is_complete = !lacks_file(r, repo_id, file_identify(&a, type, path).completed_by) &&
                       !upload_is_open(r, repo_id, release_prefix(&a, type, path, NULL, NULL));
    arena_release(&a);
    return is_complete;
}

/* In these ranges, '0' is the byte after '/'. */
bool folder_has_complete_release(struct meta_reader *r, int64_t repo_id, const char *type, const char *folder)
{
    struct sql *q = sql_query(r,
                              "SELECT path FROM artifact WHERE repo_id = ?1 AND path > ?2 || '/' "
                              "AND path < ?2 || '0' AND +doc IS NOT NULL",
                              repo_id, folder);
    bool found = false;

    while (!found && sql_row(q))
        found = release_is_complete(r, repo_id, type, sql_str(q, 0, NULL));
    sql_end(q);
    return found;
}

bool folder_has_open_uploads(struct meta_reader *r, int64_t repo_id, const char *folder)
{
    return sql_exists(r,
                      "SELECT 1 FROM incomplete_release WHERE repo_id = ?1 "
                      "AND prefix >= ?2 || '/' AND prefix < ?2 || '0'",
                      repo_id, folder);
}

/* A '-' or a '.' follows the prefix. Both sort before the digits, so build 1 does not include build 10. */
int64_t build_arrival_ms(struct meta_reader *r, int64_t repo_id, const char *prefix)
{
    return sql_number(r,
                      "SELECT max(+created_ms) FROM artifact WHERE repo_id = ?1 AND path > ?2 "
                      "AND path < ?2 || '0' AND +doc IS NOT NULL",
                      repo_id, prefix);
}

unsigned incomplete_releases(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder,
                             unsigned limit, struct incomplete_release *ret)
{
    unsigned count = 0;

    struct sql *q = sql_query(r,
                              "SELECT prefix, version, parts FROM incomplete_release WHERE repo_id = ?1 "
                              "AND prefix > ?2 || '/' AND prefix < ?2 || '0' "
                              "AND prefix = ?2 || '/' || version || '/' ORDER BY changed_ms DESC LIMIT ?3",
                              repo_id, folder, (int64_t)limit);
    while (sql_row(q))
        ret[count++] = (struct incomplete_release){ .prefix = sql_str(q, 0, a),
                                                    .version = sql_str(q, 1, a),
                                                    .has_content = release_parts_suffice(sql_int(q, 2)) };
    sql_end(q);
    return count;
}
