/* SPDX-License-Identifier: Apache-2.0 */
/* Repositories. The API has already asked the format about type and
 * keys; the checks here depend on other rows. */
#include "pantera/meta/repositories/repository.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/artifacts/tag_history.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/search/summary.h"
#include "pantera/meta/secret.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/import_label.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/package_owner.h"
#include "storage/meta/artifacts/pin.h"
#include "storage/meta/artifacts/purge_record.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/name_records.h"
#include "storage/meta/sealed_url.h"

#define NO_MEMBER "member repository '%s' does not exist"

const char *repository_aad(struct arena *a, int64_t id)
{
    return arena_printf(a, "repository:%lld", (long long)id);
}

enum err repository_get(struct meta_reader *r, struct arena *a, const char *name, struct repository_row *ret)
{
    struct sql *q =
        sql_read(r, "SELECT r.id, r.name, r.type, r.storage, config_unseal(r.config), r.created_ms, "
                    "r.updated_ms, "
                    "coalesce((SELECT s.repo || '/' || s.name FROM storage_alias s "
                    "WHERE s.repo = CAST(r.id AS TEXT) AND s.name = r.storage AND s.deleted_ms IS NULL), "
                    "(SELECT s.name FROM storage_alias s "
                    "WHERE s.repo = '' AND s.name = r.storage AND s.deleted_ms IS NULL)) "
                    "FROM repository r WHERE r.name = ?");
    bool found;

    sql_bind(q, "s", name);
    if ((found = sql_row(q))) {
        ret->id = sql_int(q, 0);
        ret->name = sql_str(q, 1, a);
        ret->type = sql_str(q, 2, a);
        ret->storage = sql_str(q, 3, a);
        ret->config = sql_str(q, 4, a);
        ret->created_ms = sql_int(q, 5);
        ret->updated_ms = sql_int(q, 6);
        ret->store = sql_str(q, 7, a);
    }
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

const char *repository_name_of(struct meta_reader *r, struct arena *a, int64_t id)
{
    return sql_text(r, a, "SELECT name FROM repository WHERE id = ?", id);
}

void repository_each(struct meta_reader *r, const char *type, const char *q,
                     void (*each)(const char *name, const char *type, void *arg), void *arg)
{
    struct sql *s = sql_read(r, "SELECT name, type FROM repository WHERE "
                                "(?1 IS NULL OR instr(lower(type), lower(?1)) > 0) AND "
                                "(?2 IS NULL OR instr(lower(name), lower(?2)) > 0) ORDER BY name");

    sql_bind(s, "ss", type, q);
    while (sql_row(s))
        each(sql_str(s, 0, NULL), sql_str(s, 1, NULL), arg);
    sql_end(s);
}

/* --- operations --- */

struct current {
    int64_t id;
    const char *type, *config;
};

static bool current_get(struct txn *t, const char *name, struct current *ret)
{
    struct sql *q = sql_txn(t, "SELECT id, type, config_unseal(config) FROM repository WHERE name = ?");
    bool found;

    sql_bind(q, "s", name);
    if ((found = sql_row(q))) {
        ret->id = sql_int(q, 0);
        ret->type = sql_str(q, 1, txn_arena(t));
        ret->config = sql_str(q, 2, txn_arena(t));
    }
    sql_end(q);
    return found;
}

static const json_t *members_of(const json_t *config)
{
    return json_object_get(json_object_get(config, "repo"), "members");
}

/* Whoever can read a group can read all its members. So only a caller who can read every member,
 * and every member of a member, may create, change or rename a group. `put`: the configuration is
 * the caller's own; a hidden direct member then gives the same error as a missing one. */
static enum err members_hidden(struct txn *t, const json_t *args, const char *type, const json_t *config,
                               bool put, struct why *why)
{
    struct group group = group_resolve_in(t, type, config);
    const json_t *member;
    size_t i;

    if (!caller_hidden(t, args, group.names.list, group.names.count))
        return OK;
    json_array_foreach (members_of(config), i, member) {
        const char *name = json_string_value(member);
        if (put && name && caller_hidden(t, args, &name, 1))
            return fail(why, ERR_BAD_REQUEST, NO_MEMBER, name);
    }
    return fail(why, ERR_FORBIDDEN, "this group has members that you do not have permission to read");
}

/* To change a repository, the caller must be able to read it and all its members. */
static enum err target_hidden(struct txn *t, const json_t *args, const struct current *row, struct why *why)
{
    const char *const name[] = { arg_text(args, "name") };
    json_t *config;
    enum err e;

    if (caller_hidden(t, args, name, 1))
        return fail(why, ERR_NOT_FOUND, "Repository '%s' not found", name[0]);
    config = json_loads(row->config, 0, NULL);
    e = members_hidden(t, args, row->type, config, false, why);
    json_decref(config);
    return e;
}

/* Every member must exist and have the group's format, and none may contain `self`. */
static enum err members_check(struct txn *t, const char *self, const char *type, const json_t *config,
                              struct why *why)
{
    struct group group = group_resolve_in(t, type, config);
    const json_t *member;
    size_t i;

    for (i = 0; i < group.names.count; i++)
        if (strcmp(group.names.list[i], self) == 0)
            return fail_input(why, self, "group '%s' would be a member of itself", self);
    json_array_foreach (members_of(config), i, member) {
        const char *name = json_string_value(member);
        struct current row;
        if (!name)
            return fail_input(why, "members", "'members' must be an array of repository names");
        if (!current_get(t, name, &row))
            return fail(why, ERR_BAD_REQUEST, NO_MEMBER, name);
        if (!types_fit(type, row.type))
            return fail_input(why, name,
                              "member '%.100s' is of type %s and cannot be added to a %s repository", name,
                              row.type, type);
    }
    return OK;
}

/* `upload_to` must name a hosted member, and that member must stay what it is. */
static enum err upload_to_check(struct txn *t, const char *self, const char *type, const json_t *config,
                                struct why *why)
{
    const char *name = json_string_value(json_object_get(json_object_get(config, "repo"), "upload_to"));
    const json_t *member;
    struct current row;
    bool is_member = false;
    size_t i;

    if (current_get(t, self, &row) && strcmp(row.type, type) != 0 &&
        sql_exists(t, "SELECT 1 FROM repository WHERE json_extract(config, '$.repo.upload_to') = ?", self))
        return fail(why, ERR_CONFLICT,
                    "Cannot change the type of '%s': it receives a group's uploads ('upload_to')", self);
    if (!name)
        return OK;
    json_array_foreach (members_of(config), i, member)
        is_member = is_member || strcmp(json_string_value(member), name) == 0;
    if (!is_member || !current_get(t, name, &row))
        return fail_input(why, "upload_to",
                          "'upload_to' is '%.100s', which is not in 'members'; add it there, choose another "
                          "hosted member, or remove 'upload_to'",
                          name);
    if (row.type[type_format_length(row.type)])
        return fail_input(why, "upload_to", "'upload_to' must be a hosted member, but '%.100s' is of type %s",
                          name, row.type);
    return OK;
}

static enum err storage_check(struct txn *t, int64_t id, const char *storage, struct why *why)
{
    const char *scope = arena_printf(txn_arena(t), "%lld", (long long)id);

    if (!storage || sql_exists(t,
                               "SELECT 1 FROM storage_alias WHERE repo IN ('', ?) AND name = ? "
                               "AND deleted_ms IS NULL",
                               scope, storage))
        return OK;
    return fail_input(why, storage, "storage alias '%s' does not exist", storage);
}

static bool has_artifacts(struct txn *t, int64_t id)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM artifact WHERE repo_id = ? LIMIT 1");
    bool found;

    sql_bind(q, "i", id);
    found = sql_row(q);
    sql_end(q);
    return found;
}

static void row_write(struct txn *t, int64_t id, bool exists, const json_t *args, json_t *config)
{
    struct arena *a = txn_arena(t);
    const char *stored = sql_text(t, a, "SELECT config FROM repository WHERE id = ?", id);
    const char *by = arg_text(args, "by");
    json_t *sealed = json_in(a, json_deep_copy(config));

    config_urls_seal(t, sealed, stored ? json_in(a, json_loads(stored, 0, NULL)) : NULL);
    char *text = json_dumps(sealed, JSON_COMPACT | JSON_SORT_KEYS);
    check(text != NULL);
    if (exists)
        check(!sql_do(t,
                      "UPDATE repository SET type = ?, storage = ?, config = ?, updated_ms = ?, "
                      "updated_by = ? WHERE id = ?",
                      "sssisi", arg_text(args, "type"), arg_text(args, "storage"), text, txn_now(t), by, id));
    else
        check(!sql_do(t,
                      "INSERT INTO repository (id, name, type, storage, config, created_ms, "
                      "updated_ms, created_by, updated_by) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
                      "issssiiss", id, arg_text(args, "name"), arg_text(args, "type"),
                      arg_text(args, "storage"), text, txn_now(t), txn_now(t), by, by));
    free(text);
}

/* Checks what a PUT expects of the existing row, and whether it may change it. */
static enum err expect_check(struct txn *t, const json_t *args, const struct current *row, bool exists,
                             struct why *why)
{
    const char *expect = arg_text(args, "expect"), *name = arg_text(args, "name");

    enum err e = exists ? target_hidden(t, args, row, why) : OK;

    /* Names are unique, so a caller who may create repositories learns that this one is taken. */
    if (exists && ((expect && strcmp(expect, "create") == 0) ||
                   (e == ERR_NOT_FOUND && !(expect && strcmp(expect, "update") == 0))))
        return fail(why, ERR_CONFLICT, "Repository '%s' already exists", name);
    if (e)
        return e;
    if (expect && strcmp(expect, "update") == 0 && !exists)
        return fail(why, ERR_NOT_FOUND, "Repository '%s' not found", name);
    if (exists && arg_text(args, "based_on") && strcmp(arg_text(args, "based_on"), row->config) != 0)
        return fail(why, ERR_CONFLICT, "Repository '%s' was changed by another request; try again", name);
    if (!exists && prefix_taken(t, name))
        return fail(why, ERR_CONFLICT, "'%s' is already in use as a global prefix", name);
    if (exists && strcmp(row->type, arg_text(args, "type")) != 0 && has_artifacts(t, row->id))
        return fail(why, ERR_CONFLICT, "Cannot change the type of '%s': it contains artifacts", name);
    return OK;
}

enum err op_repo_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *type = arg_text(args, "type");
    json_t *config = json_deep_copy(json_object_get(args, "config")), *old = NULL;
    struct current row = { 0 };
    bool exists;
    int64_t id;
    enum err e = OK;

    if (!name || !type || !name_valid(name) || repo_name_reserved(name) || !json_is_object(config)) {
        e = fail(why, ERR_BAD_REQUEST, "repo.put: bad arguments");
        goto out;
    }
    exists = current_get(t, name, &row);
    if (exists) /* The caller may need the revived grants to see the repository. */
        repo_grants_inherit(t, args, row.id);
    if ((e = exists ? OK : repo_name_check_for(type, name, why)) ||
        (e = expect_check(t, args, &row, exists, why)))
        goto out;
    id = exists ? row.id : counter_next(t, "repository");
    if ((e = storage_check(t, id, arg_text(args, "storage"), why)) ||
        (e = members_hidden(t, args, type, config, true, why)) ||
        (e = members_check(t, name, type, config, why)) || (e = upload_to_check(t, name, type, config, why)))
        goto out;
    if (exists && (e = build_cache_change_refuses(t, id, config, why)))
        goto out;
    if (exists)
        old = json_loads(row.config, 0, NULL);
    e = secrets_seal(txn_arena(t), txn_seal_key(t), repository_aad(txn_arena(t), id), config, old, why);
    if (e)
        goto out;
    const struct group_watch groups = members_of(old) ? group_watch_begin(t, id) : (struct group_watch){ 0 };
    row_write(t, id, exists, args, config);
    group_watch_end(t, &groups);
    retention_note_change(t, id, old, config);
    deleted_review_repository(t, id, old, config);
    if (arg_text(args, "project") && (e = project_repo_add(t, arg_text(args, "project"), name, why)))
        goto out;
    if (!exists)
        repo_grants_inherit(t, args, 0);
    *ret_result = exists ? cooldown_review(t, id) : json_pack("{s:b}", "more", false);
    json_object_update_new(*ret_result, json_pack("{s:I, s:b}", "id", (json_int_t)id, "created", !exists));
out:
    json_decref(config);
    json_decref(old);
    return e;
}

enum err op_repo_storage(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *storage = arg_text(args, "storage");
    struct current row;
    enum err e;

    (void)ret_result;
    if (!name || !storage)
        return fail(why, ERR_BAD_REQUEST, "repo.storage: bad arguments");
    if (!current_get(t, name, &row))
        return fail(why, ERR_NOT_FOUND, "Repository '%s' not found", name);
    if ((e = storage_check(t, row.id, storage, why)))
        return e;
    return sql_do(t,
                  "UPDATE repository SET storage = ?1, config = json_set(config, '$.repo.storage', ?1), "
                  "updated_ms = ?2 WHERE id = ?3 AND storage <> ?1",
                  "sii", storage, txn_now(t), row.id);
}

static void upload_to_rename(json_t *repo, const char *name, const char *new_name)
{
    const char *target = json_string_value(json_object_get(repo, "upload_to"));

    if (!target || strcmp(target, name) != 0)
        return;
    if (new_name)
        json_object_set_new(repo, "upload_to", json_string(new_name));
    else
        json_object_del(repo, "upload_to");
}

/* Renames the member `name` in every group, or removes it (`new_name` NULL). */
static void members_rename(struct txn *t, const char *name, const char *new_name)
{
    struct {
        int64_t id;
        const char *config;
    } * groups;
    struct sql *q = sql_txn(t, "SELECT count(*) FROM repository WHERE instr(config, ?) > 0");
    size_t n = 0, capacity, index;
    json_t *member;

    sql_bind(q, "s", "\"members\"");
    capacity = sql_row(q) ? (size_t)sql_int(q, 0) : 0;
    sql_end(q);
    groups = arena_alloc(txn_arena(t), (capacity + 1) * sizeof *groups);
    q = sql_txn(t, "SELECT id, config FROM repository WHERE instr(config, ?) > 0");
    sql_bind(q, "s", "\"members\"");
    while (n < capacity && sql_row(q)) {
        groups[n].id = sql_int(q, 0);
        groups[n++].config = sql_str(q, 1, txn_arena(t));
    }
    sql_end(q);
    while (n-- > 0) {
        json_t *config = json_loads(groups[n].config, 0, NULL);
        json_t *members = json_object_get(json_object_get(config, "repo"), "members");
        bool changed = false;
        for (index = json_array_size(members); index-- > 0;) {
            member = json_array_get(members, index);
            if (!json_is_string(member) || strcmp(json_string_value(member), name) != 0)
                continue;
            changed = true;
            if (new_name)
                json_array_set_new(members, index, json_string(new_name));
            else
                json_array_remove(members, index);
        }
        if (changed) {
            upload_to_rename(json_object_get(config, "repo"), name, new_name);
            char *text = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);
            check(text && !sql_do(t,
                                  "UPDATE repository SET config = ?, updated_ms = ? "
                                  "WHERE id = ?",
                                  "sii", text, txn_now(t), groups[n].id));
            free(text);
        }
        json_decref(config);
    }
}

/* The default period does not count, because it changes nothing that a client can see. */
static bool has_restorable_files(struct txn *t, int64_t id)
{
    return repo_settings_get(t, id)->keep_deleted_ms > 0 &&
           sql_exists(t, "SELECT 1 FROM deleted_artifact WHERE repo_id = ? AND " KEPT_FOR_USERS, id);
}

void repository_discard(struct txn *t, int64_t repo_id)
{
    check(
        !sql_do(t, "INSERT INTO repo_sweep (repo_id, deleted_ms) VALUES (?, ?)", "ii", repo_id, txn_now(t)));
    repo_keys_drop(t, repo_id);
    retention_drop(t, repo_id);
}

enum err op_repo_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name");
    struct current row;
    enum err e = OK;

    (void)ret_result;
    if (!name || !current_get(t, name, &row))
        return fail(why, ERR_NOT_FOUND, "Repository '%s' not found", name ? name : "");
    if ((e = target_hidden(t, args, &row, why)) == ERR_NOT_FOUND)
        return e;
    if ((e = read_only_refuses(t, row.id, why)))
        return e;
    if (json_is_true(json_object_get(args, "if_empty")) &&
        (has_artifacts(t, row.id) || has_restorable_files(t, row.id)))
        return fail_because(why, ERR_CONFLICT, CAUSE_NOT_EMPTY, "'%s' is not empty", name);
    const struct group_watch groups = group_watch_begin(t, row.id);
    purge_record_last_name(t, row.id);
    if (!deleted_repository_keep(t, row.id))
        repository_discard(t, row.id);
    repo_grants_suspend(t, row.id, name);
    check(!sql_do(t, "DELETE FROM repository WHERE id = ?", "i", row.id));
    stats_drop(t, row.id);
    members_rename(t, name, NULL);
    group_watch_end(t, &groups);
    project_repo_renamed(t, name, NULL);
    webhooks_rename(t, name, NULL);
    return OK;
}

enum err op_repo_move(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *new_name = arg_text(args, "new_name");
    struct current row, other;
    enum err e;

    if (!name || !new_name)
        return fail(why, ERR_BAD_REQUEST, "repo.move: bad arguments");
    if ((e = repo_name_check(new_name, why)))
        return e;
    if (!current_get(t, name, &row))
        return fail(why, ERR_NOT_FOUND, "Repository '%s' not found", name);
    if ((e = target_hidden(t, args, &row, why)) || (e = repo_name_check_for(row.type, new_name, why)))
        return e;
    if (strcmp(name, new_name) == 0)
        return OK;
    if (current_get(t, new_name, &other))
        return fail(why, ERR_CONFLICT, "Repository '%s' already exists", new_name);
    if (prefix_taken(t, new_name))
        return fail(why, ERR_CONFLICT, "'%s' is already in use as a global prefix", new_name);
    check(!sql_do(t, "UPDATE repository SET name = ?, updated_ms = ?, updated_by = ? WHERE id = ?", "sisi",
                  new_name, txn_now(t), arg_text(args, "by"), row.id));
    members_rename(t, name, new_name);
    project_repo_renamed(t, name, new_name);
    webhooks_rename(t, name, new_name);
    marks_rename(t, name, new_name);
    *ret_result = json_pack("{s:b}", "grants_follow", repo_grants_rename(t, row.id, name, new_name));
    return OK;
}

/* The type of a group that keeps the names of this deleted hosted repository, or NULL. */
static const char *keeper_type(struct txn *t, int64_t repo_id)
{
    return sql_text(t, txn_arena(t),
                    "SELECT g.type FROM former_member f CROSS JOIN repository g ON g.id = f.group_id "
                    "WHERE f.member_id = ? AND NOT f.is_proxy",
                    repo_id);
}

/* Deletes files of a deleted repository, and counts them. True: more may be left. */
static bool files_forget(struct txn *t, int64_t repo_id, int64_t *swept)
{
    const char *type = keeper_type(t, repo_id);
    bool is_purged = repository_was_purged(t, repo_id);
    struct sql *q =
        sql_txn(t, "SELECT path, blob_id, iif(doc IS NULL, NULL, name) FROM artifact WHERE repo_id = ?");
    bool is_spent = false;

    sql_bind(q, "i", repo_id);
    while (!is_spent && sql_row(q)) {
        const char *path = sql_str(q, 0, txn_arena(t));
        int64_t blob = sql_int(q, 1);
        retired_add(t, repo_id, type, path, sql_str(q, 2, txn_arena(t)));
        if (is_purged)
            purge_record_file(t, repo_id, path);
        artifact_row_delete(t, repo_id, path);
        blob_unref(t, blob);
        properties_drop(t, repo_id, path);
        ++*swept;
        is_spent = txn_spent(t);
    }
    sql_end(q);
    return is_spent;
}

static void repository_sweep(struct txn *t, int64_t repo_id, int64_t *swept)
{
    if (index_queue_forget(t, repo_id) || files_forget(t, repo_id, swept) || cooldown_forget(t, repo_id) ||
        upstream_forget(t, repo_id) || (!is_former_member(t, repo_id) && retired_forget(t, repo_id)) ||
        former_members_forget(t, repo_id) || name_sources_forget(t, repo_id) || deleted_forget(t, repo_id) ||
        import_labels_forget(t, repo_id) || incomplete_releases_forget(t, repo_id) ||
        pins_forget(t, repo_id) || tag_history_forget(t, repo_id) || summaries_forget(t, repo_id) ||
        package_usage_forget(t, repo_id) || file_owners_forget(t, repo_id) ||
        package_owners_forget(t, repo_id))
        return;
    stats_drop(t, repo_id);
    alias_hide_all(t, repo_id);
    check(!sql_do(t, "DELETE FROM repo_sweep WHERE repo_id = ?", "i", repo_id));
}

/* 0: no deleted repository has rows left. */
static int64_t repository_to_sweep(struct txn *t)
{
    struct sql *q = sql_txn(t, "SELECT repo_id FROM repo_sweep LIMIT 1");
    int64_t repo_id = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return repo_id;
}

enum err op_repo_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t repo_id = repository_to_sweep(t), swept = 0;

    if (repo_id)
        repository_sweep(t, repo_id, &swept);
    alias_reveal(t);
    alias_purge(t);
    *ret_result = json_pack("{s:I, s:b}", "swept", (json_int_t)swept, "more", repository_to_sweep(t) != 0);
    return OK;
}
