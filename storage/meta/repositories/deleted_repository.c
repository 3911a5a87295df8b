/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a deleted hosted repository for the time of its `keep_deleted`, and brings it back.
 *
 * Only the repository's own row goes away, which frees its name. All other rows name it by its id, so they
 * stay as they are and nobody sees them. Deleting and restoring therefore cost the same for any size. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/meta/search/summary.h"
#include "pantera/meta/time.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/spelled_out.h"

/* --- reading --- */

int64_t deleted_repository_deletion(struct meta_reader *r, int64_t repo_id)
{
    return sql_number(r, "SELECT deletion_id FROM deleted_repository WHERE repo_id = ?", repo_id);
}

int64_t deleted_repository_group_count(struct meta_reader *r, int64_t repo_id)
{
    return sql_number(r,
                      "SELECT count(*) FROM deleted_repository k, json_each(k.memberships) m "
                      "CROSS JOIN repository g ON g.id = m.value ->> 'group_id' WHERE k.repo_id = ?",
                      repo_id);
}

/* It needs the location of its uploads, and each global one that has files of it. */
enum err deleted_repository_storage_check(struct meta_reader *r, int64_t repo_id, struct why *why)
{
    struct sql *q = sql_query(
        r,
        "SELECT storage FROM deleted_repository k WHERE repo_id = ?1 AND NOT EXISTS (SELECT 1 FROM "
        "storage_alias "
        "WHERE repo IN ('', CAST(?1 AS TEXT)) AND name = k.storage AND deleted_ms IS NULL) UNION ALL "
        "SELECT name FROM storage_alias s CROSS JOIN store_usage u ON u.store = s.name AND u.repo_id = ?1 "
        "WHERE s.repo = '' AND deleted_ms IS NOT NULL",
        repo_id);
    enum err e = OK;

    if (sql_row(q))
        e = fail(
            why, ERR_CONFLICT,
            "the repository's storage location '%.100s' has been deleted; create it again as it was first",
            sql_str(q, 0, NULL));
    sql_end(q);
    return e;
}

int64_t deleted_repositories_in_storage(struct meta_reader *r, const char *name)
{
    return sql_number(
        r,
        "SELECT count(*) FROM deleted_repository k LEFT JOIN store_usage u ON u.store = ?1 "
        "AND u.repo_id = k.repo_id WHERE iif(u.store IS NULL, k.storage = ?1, NOT " KEEPS_BY_DEFAULT("k") ")",
        name);
}

/* --- deleting --- */

bool deleted_repository_keep(struct txn *t, int64_t repo_id)
{
    const struct keeping *keeping = keeping_of(t, repo_id);

    if (!keeping->period_ms)
        return false;
    int64_t id = deletion_begin(t, repo_id, NULL);
    check(sql_run(t, "UPDATE deletion SET is_of_repository = true WHERE id = ?", id) == OK);
    check(sql_run(t,
                  "UPDATE deletion SET files = artifact_count, kept_files = artifact_count, bytes = s.bytes "
                  "FROM repository_stats s WHERE id = ? AND s.repo_id = deletion.repo_id",
                  id) == OK);
    /* A purge takes the files of its earlier deletions too. */
    check(sql_run(t, "UPDATE deletion SET kept_files = kept_files + ? WHERE id = ?",
                  repository_usage_get(txn_reader(t), repo_id).deleted_files, id) == OK);
    const char *name = sql_text(t, txn_arena(t), "SELECT name FROM repository WHERE id = ?", repo_id);
    check(
        sql_run(t,
                "INSERT INTO deleted_repository SELECT id, ?2, ?3, storage, config, created_ms, created_by, "
                "(SELECT json_group_array(json_object('group_id', g.id, 'position', m.key, 'takes_uploads', "
                "g.config ->> '$.repo.upload_to' IS r.name)) FROM repository g, "
                "json_each(g.config, '$.repo.members') m WHERE m.value = r.name), ?4, ?5 "
                "FROM repository r WHERE id = ?1",
                repo_id, id, txn_date(t) + keeping->period_ms, webhooks_deleted_name(t, name),
                summaries_cursor(txn_reader(t))) == OK);
    return true;
}

void deleted_repository_release(struct txn *t, int64_t deletion_id)
{
    int64_t repo_id = sql_number(t,
                                 "DELETE FROM deleted_repository WHERE deletion_id = ?1 AND repo_id = "
                                 "(SELECT repo_id FROM deletion WHERE id = ?1) RETURNING repo_id",
                                 deletion_id);

    if (!repo_id)
        return;
    check(sql_run(t, "UPDATE deletion SET kept_files = 0 WHERE id = ?", deletion_id) == OK);
    repository_discard(t, repo_id);
}

/* --- restoring --- */

struct kept_repository {
    struct deletion deletion;
    const char *webhook_name;
    json_t *config, *memberships;
};

static enum err kept_repository_get(struct txn *t, int64_t deletion_id, struct kept_repository *ret,
                                    struct why *why)
{
    enum { CONFIG, MEMBERSHIPS, WEBHOOK_NAME };
    struct arena *a = txn_arena(t);

    if (deletion_get(txn_reader(t), a, deletion_id, &ret->deletion) != OK)
        return fail(why, ERR_NOT_FOUND, "deletion %lld not found", (long long)deletion_id);
    struct sql *q = sql_query(t,
                              "SELECT config, memberships, webhook_name FROM deleted_repository "
                              "WHERE repo_id = ? AND deletion_id = ?",
                              ret->deletion.repo_id, deletion_id);
    bool found = sql_row(q);
    if (found) {
        ret->config = json_in(a, json_loads(sql_str(q, CONFIG, NULL), 0, NULL));
        ret->memberships = json_in(a, json_loads(sql_str(q, MEMBERSHIPS, NULL), 0, NULL));
        ret->webhook_name = sql_str(q, WEBHOOK_NAME, a);
    }
    sql_end(q);
    return found ? OK : fail(why, ERR_CONFLICT, "deletion %lld is no longer kept", (long long)deletion_id);
}

static enum err place_check(struct txn *t, const struct kept_repository *kept, const char *name,
                            struct why *why)
{
    enum err e = repo_name_check_for(kept->deletion.type, name, why);

    if (e != OK)
        return e;
    if (sql_exists(t, "SELECT 1 FROM repository WHERE name = ?", name) || prefix_taken(t, name))
        return fail(why, ERR_CONFLICT,
                    "the name '%.100s' is in use again. Restore the repository under another name, with "
                    "`pantera deletion undo %lld --name NAME`",
                    name, (long long)kept->deletion.id);
    if (deleted_repository_storage_check(txn_reader(t), kept->deletion.repo_id, why) != OK)
        return ERR_CONFLICT;
    return read_only_refuses(t, kept->deletion.repo_id, why);
}

/* Puts the repository back at its place in a group, and changes nothing else there. */
static void group_rejoin(struct txn *t, const char *name, const json_t *membership, json_t *config)
{
    json_t *settings = json_object_get(config, "repo"), *members = json_object_get(settings, "members");
    size_t position = (size_t)arg_int(membership, "position", 0), count = json_array_size(members);

    json_array_insert_new(members, position < count ? position : count, json_string(name));
    if (arg_int(membership, "takes_uploads", 0) && !json_object_get(settings, "upload_to"))
        json_object_set_new(settings, "upload_to", json_string(name));
    char *text = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);
    check(text != NULL);
    check(sql_run(t, "UPDATE repository SET config = ?, updated_ms = ? WHERE id = ?", text, txn_now(t),
                  arg_int(membership, "group_id", 0)) == OK);
    free(text);
}

/* Returns {groups, left_groups}: the names of those that it has joined, and the number of the others. Joining
 * changes a group, so the caller needs the permissions for that. */
static json_t *groups_rejoin(struct txn *t, const struct kept_repository *kept, const json_t *args)
{
    enum { NAME, TYPE, CONFIG };
    struct arena *a = txn_arena(t);
    json_t *joined = json_array(), *membership;
    json_int_t left = 0;
    size_t i;

    json_array_foreach (kept->memberships, i, membership) {
        struct sql *q =
            sql_query(t, "SELECT name, type, config FROM repository WHERE id = ? AND type LIKE '%-group'",
                      arg_int(membership, "group_id", 0));
        bool fits = sql_row(q) && types_fit(sql_str(q, TYPE, NULL), kept->deletion.type);
        const char *group = fits ? sql_str(q, NAME, a) : NULL;
        json_t *config = fits ? json_in(a, json_loads(sql_str(q, CONFIG, NULL), 0, NULL)) : NULL;
        sql_end(q);
        if (!fits)
            continue;
        if (!json_flag_at(args, "joins_groups") || caller_hidden(t, args, &group, 1)) {
            left++;
            continue;
        }
        group_rejoin(t, arg_text(args, "name"), membership, config);
        json_array_append_new(joined, json_string(group));
    }
    return json_pack("{s:o, s:I}", "groups", joined, "left_groups", left);
}

enum err op_repo_restore(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name");
    struct kept_repository kept;

    if (!name)
        return fail(why, ERR_BAD_REQUEST, "repo.restore: no name");
    enum err e = kept_repository_get(t, arg_int(args, "deletion_id", 0), &kept, why);
    if (e == OK)
        e = place_check(t, &kept, name, why);
    if (e == OK)
        e = spelled_out_restore_check(t, kept.deletion.repo_id, why);
    if (e != OK)
        return e;
    int64_t repo_id = kept.deletion.repo_id;
    check(sql_run(
              t,
              "INSERT INTO repository (id, name, type, storage, config, created_ms, updated_ms, created_by, "
              "updated_by) SELECT repo_id, ?, ?, storage, config, created_ms, ?, created_by, ? "
              "FROM deleted_repository WHERE repo_id = ?",
              name, kept.deletion.type, txn_now(t), arg_text(args, "by"), repo_id) == OK);
    summaries_rewind(
        t, sql_number(t, "DELETE FROM deleted_repository WHERE repo_id = ? RETURNING summaries_cursor",
                      repo_id));
    check(sql_run(t, "UPDATE deletion SET kept_files = 0 WHERE id = ?", kept.deletion.id) == OK);
    deletion_end(t, kept.deletion.id, DELETION_UNDONE);
    stats_add(t, repo_id, kept.deletion.files, kept.deletion.bytes);
    retention_note_restore(t, repo_id, kept.config);
    webhooks_rename(t, kept.webhook_name, name);
    repo_grants_revive(t, repo_id, name);
    *ret_result = groups_rejoin(t, &kept, args);
    return OK;
}
