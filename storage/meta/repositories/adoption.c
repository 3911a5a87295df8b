/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a group's records for files that it may have served without keeping any. A proxy's cache is the only
 * trace of those, so each cached file is *adopted*: the proxy becomes its owner, unless it has one.
 *
 * That happens when a group gets its second proxy, and once at the upgrade to 0.9.0. The upgrade also records
 * names and scopes. */
#include <string.h>

#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/name_records.h"

enum { STEP_FILES_MAX = 500 };

struct adoption {
    int64_t group_id, position, member_id;
    bool is_private, is_upgrade;
    const char *after_path;
    struct group group;
    const char *type;
};

struct adopted_file {
    const char *path, *package, *version;
    bool is_imported;
};

bool adoption_is_due(struct meta_reader *r)
{
    return sql_has_row(sql_read(r, "SELECT 1 FROM adoption"));
}

/* --- one file --- */

static void owner_adopt(struct txn *t, const struct adoption *job, const struct adopted_file *file)
{
    struct arena *a = txn_arena(t);
    bool is_changing = file_identify(a, job->type, file->path).kind == FILE_CHANGING;

    if (group_proxy_count(&job->group) > 1 && (!is_changing || type_has_images(job->type)))
        file_owner_add(t, job->group_id, job->member_id,
                       &(struct owned_file){ file->path, package_key(a, job->type, file->package),
                                             version_key(a, job->type, file->version) });
}

/* A public proxy's names matter only if a private one could claim them. */
static void name_adopt(struct txn *t, const struct adoption *job, const char *package)
{
    const char *scope = package_scope(txn_arena(t), job->type, package);

    if (job->is_private || group_has_private_proxy(&job->group))
        name_source_add(t, job->group_id, package_key(txn_arena(t), job->type, package), job->member_id,
                        job->is_private);
    if (scope)
        scope_source_add(t, job->group_id, scope, job->member_id, job->is_private);
}

static void file_adopt(struct txn *t, const struct adoption *job, const struct adopted_file *file)
{
    const struct group_member *member = group_member_find(&job->group, job->member_id);

    if (member && !member->proxy) {
        if (!file->is_imported)
            scope_claim(t, job->member_id, file->package);
        return;
    }
    owner_adopt(t, job, file);
    if (job->is_upgrade)
        name_adopt(t, job, file->package);
}

/* --- one member --- */

enum { PATH, NAME, VERSION, IS_VISIBLE, IS_IMPORTED };

/* False: groups keep no records of such a file. Of an image, they record only the tags. */
static bool file_read(struct arena *a, const char *type, struct sql *row, struct adopted_file *ret)
{
    *ret = (struct adopted_file){ .path = sql_str(row, PATH, a), .is_imported = sql_int(row, IS_IMPORTED) };
    if (type_has_images(type)) {
        const struct image_reference image = image_reference_at(a, ret->path);
        ret->package = image.package;
        ret->version = image.version;
        return image.package && image.is_tag && *ret->path != '.';
    }
    ret->package = stored_file_package(a, type, ret->path, sql_str(row, NAME, a));
    ret->version = sql_null(row, VERSION) ? "" : sql_str(row, VERSION, a);
    return sql_int(row, IS_VISIBLE);
}

/* A recorded owner also counts if its copy has been evicted. False: the member has no further file. */
static bool next_file_adopt(struct txn *t, struct adoption *job)
{
    struct sql *q = sql_query(t,
                              "SELECT path, name, version, doc IS NOT NULL, ifnull(origin, '') <> '' "
                              "FROM artifact WHERE repo_id = ?1 AND path > ?2 UNION ALL "
                              "SELECT path, package, version, group_id = ?3, false FROM file_owner "
                              "WHERE member_id = ?1 AND path > ?2 ORDER BY path",
                              job->member_id, job->after_path, job->group_id);
    struct adopted_file file = { 0 };
    bool counts = false;

    /* Other groups can have rows for the same path. */
    while (!counts && sql_row(q) && (!file.path || strcmp(file.path, sql_str(q, PATH, NULL)) == 0))
        counts = file_read(txn_arena(t), job->type, q, &file);
    sql_end(q);
    if (counts)
        file_adopt(t, job, &file);
    job->after_path = file.path;
    return file.path != NULL;
}

/* --- the queue --- */

static void queue_add(struct txn *t, int64_t group_id, const struct group_member *member, bool is_upgrade)
{
    check(sql_run(t,
                  "INSERT INTO adoption (group_id, position, member_id, is_private, is_upgrade) "
                  "SELECT ?1, ifnull(max(position), 0) + 1, ?2, ?3, ?4 FROM adoption WHERE group_id = ?1",
                  group_id, member->id, (int64_t)member->is_private, (int64_t)is_upgrade) == OK);
}

static void members_queue(struct txn *t, const struct adoption *job)
{
    bool has_scopes = type_rules(job->type) && type_rules(job->type)->has_scopes;
    bool needs_proxies = group_has_claims(&job->group, job->type) || group_proxy_count(&job->group) > 1;

    for (unsigned i = 0; i < job->group.member_count; i++) {
        const struct group_member *member = &job->group.members[i];
        if (member->proxy ? needs_proxies : has_scopes && member->is_private)
            queue_add(t, job->group_id, member, true);
    }
}

/* True: it is done. */
static bool adoption_advance(struct txn *t, struct adoption *job)
{
    if (!group_read(t, job->group_id, &job->group, &job->type))
        return true;
    if (job->member_id == 0) {
        members_queue(t, job);
        return true;
    }
    for (unsigned count = 1; next_file_adopt(t, job); count++)
        if (count == STEP_FILES_MAX || txn_spent(t))
            return false;
    return true;
}

/* Works on the group's first row. True: that row is done. */
static bool group_step(struct txn *t, int64_t group_id)
{
    struct sql *q = sql_query(t,
                              "SELECT position, member_id, is_private, is_upgrade, after_path FROM adoption "
                              "WHERE group_id = ? ORDER BY position",
                              group_id);
    struct adoption job = { 0 };

    if (sql_row(q))
        job = (struct adoption){ group_id,      sql_int(q, 0), sql_int(q, 1),
                                 sql_int(q, 2), sql_int(q, 3), sql_str(q, 4, txn_arena(t)) };
    sql_end(q);
    if (!job.group_id)
        return false;
    bool is_done = adoption_advance(t, &job);
    if (is_done)
        check(sql_run(t, "DELETE FROM adoption WHERE group_id = ? AND position = ?", group_id,
                      job.position) == OK);
    else
        check(sql_run(t, "UPDATE adoption SET after_path = ? WHERE group_id = ? AND position = ?",
                      job.after_path, group_id, job.position) == OK);
    return is_done;
}

/* The upgrade's own adoption covers every member, if it has not begun yet. */
void adoption_order(struct txn *t, int64_t group_id, int64_t member_id)
{
    if (sql_exists(t, "SELECT 1 FROM adoption WHERE group_id = ? AND member_id = 0", group_id))
        return;
    queue_add(t, group_id, &(struct group_member){ .id = member_id }, false);
    (void)group_step(t, group_id);
}

enum err op_owner_adopt(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    while (group_step(t, sql_first_number(sql_txn(t, "SELECT group_id FROM adoption"))) && !txn_spent(t))
        continue;
    return OK;
}
