/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and undoes deletions. A *deletion* is the record of what one request or retention run has
 * deleted (pantera/meta/artifacts/deletion.h): either some files, or a whole repository. While it is *kept*,
 * it can be undone. A *purge* ends that early (purge.c).
 *
 *   undo of files          files_undo → deletion_undo restores one page → on_files_undone replies with a
 *                          marker
 *   undo of a repository   repository_undo checks the name and the storage → repo.restore →
 *                          on_repository_restored
 *
 * The functions *_admits check the permissions of these routes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "api/repositories/purge.h"
#include "api/repositories/repositories.h"
#include "pantera/auth/access.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/packages/undo.h"

enum { DELETIONS_PER_PAGE = 100, FILES_PER_PAGE = 500 };

/* --- permissions --- */

/* The grants of a deleted repository are dormant, and its name may now be another team's. */
static const struct principal *principal_before(struct http_request *req, const struct deletion *d)
{
    return principal_for_deleted(worker_of(req)->reader, &req->arena, req->principal, d->repo_id,
                                 d->repository);
}

/* Seeing a deleted repository also needs the permission that deleting it did. Its earlier deletions return
 * with it. */
static bool may_see_deletion(struct http_request *req, const struct deletion *d)
{
    if (d->has_repository)
        return may_repo(req->principal, d->repository, REPO_READ);
    return d->is_of_repository && may(req->principal, PERM_REPO_REMOVE) &&
           may_repo(principal_before(req, d), d->repository, REPO_READ);
}

/* These return false if the error has been sent. */

bool deletion_find(struct http_request *req, struct deletion *ret)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct deletion whole;
    int64_t id;
    struct why why;

    bool found = api_number(req->params[0], &id) && deletion_get(r, &req->arena, id, ret) == OK;
    if (found && may_see_deletion(req, ret))
        return true;
    if (found && deletion_get(r, &req->arena, deleted_repository_deletion(r, ret->repo_id), &whole) == OK &&
        may_see_deletion(req, &whole))
        fail(&why, ERR_NOT_FOUND,
             "the repository of deletion %lld has been deleted too; undo or purge deletion %lld",
             (long long)id, (long long)whole.id);
    else
        fail(&why, ERR_NOT_FOUND, "deletion '%.40s' not found; it may have expired", req->params[0]);
    reply_refuse(req, ERR_NOT_FOUND, &why);
    return false;
}

static bool permission_check(struct http_request *req, enum permission permission)
{
    struct why why;

    if (may(req->principal, permission))
        return true;
    reply_refuse(req, refusal(req->principal, permission, &why), &why);
    return false;
}

/* As for a restore by path: otherwise any publisher could bring back a withdrawn version. */
bool deletions_undo_admits(struct http_request *req)
{
    struct deletion d;

    if (!deletion_find(req, &d))
        return false;
    if (d.is_of_repository)
        return permission_check(req, PERM_REPO_CREATE);
    return artifacts_repo_named(req, d.repository, REPO_WRITE) &&
           artifacts_repo_named(req, d.repository, REPO_DELETE);
}

/* A purge does what a `keep_deleted` of 0 would, so it needs the permission to change that. */
bool deletions_purge_admits(struct http_request *req)
{
    struct deletion d;

    if (!deletion_find(req, &d))
        return false;
    if (d.is_of_repository)
        return permission_check(req, PERM_REPO_REMOVE);
    return permission_check(req, PERM_REPO_UPDATE) && artifacts_repo_named(req, d.repository, REPO_DELETE);
}

/* --- reading --- */

static const char *subject_of(struct http_request *req, const struct deletion *d)
{
    struct deletion_file file;

    if (!d->subject_id ||
        deletion_files(worker_of(req)->reader, &req->arena, d->id, d->subject_id - 1, false, 1, &file) == 0)
        return NULL;
    return deletion_file_title(&req->arena, d->type, &file);
}

static bool is_kept(const struct deletion *d)
{
    return strcmp(d->state, DELETION_KEPT) == 0;
}

static json_t *deletion_json(struct http_request *req, const struct deletion *d)
{
    char deleted[32], until[32];

    return json_pack("{s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s?, s:s?, s:I, s:I, s:I}", "id",
                     (json_int_t)d->id, "kind", d->is_of_repository ? "repository" : "files", "repository",
                     d->repository, "type", d->type, "state", d->state, "by", d->actor, "reason", d->reason,
                     "request_id", d->request_id, "deleted", clock_rfc3339(d->deleted_ms, deleted), "until",
                     is_kept(d) ? clock_rfc3339(d->until_ms, until) : NULL, "first", subject_of(req, d),
                     "files", (json_int_t)d->files, "bytes", (json_int_t)d->bytes, "kept_files",
                     (json_int_t)d->kept_files);
}

/* *ret stays as it is without a marker. False: the error has been sent. */
static bool marker_read(struct http_request *req, int64_t *ret)
{
    const char *marker = query_get(&req->arena, req->query, "marker");

    if (!marker || api_number(marker, ret))
        return true;
    reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous page");
    return false;
}

/* `last_id` 0: this is the last page. */
static json_t *page_json(struct http_request *req, json_t *items, int64_t last_id)
{
    const char *marker = last_id ? arena_printf(&req->arena, "%lld", (long long)last_id) : NULL;

    return json_pack("{s:o, s:s?, s:b}", "items", items, "marker", marker, "hasMore", !!marker);
}

static void deletions_reply(struct http_request *req, json_t *items, int64_t last_id)
{
    json_t *page = page_json(req, items, last_id);

    json_object_set_new(page, "recording", json_true());
    reply_json(req, 200, page);
}

static json_t *visible_json(struct http_request *req, const struct deletion *rows, unsigned count)
{
    json_t *items = json_array();

    for (unsigned i = 0; i < count; i++)
        if (may_see_deletion(req, &rows[i]))
            json_array_append_new(items, deletion_json(req, &rows[i]));
    return items;
}

/* The deleted repositories with this name that the caller may see, as a new array. */
static json_t *namesakes_json(struct http_request *req, const char *name)
{
    struct deletion *rows = arena_alloc(&req->arena, DELETIONS_PER_PAGE * sizeof *rows);
    unsigned count =
        deleted_repositories_named(worker_of(req)->reader, &req->arena, name, DELETIONS_PER_PAGE, rows);

    return visible_json(req, rows, count);
}

static int newest_first(const void *left, const void *right)
{
    const struct deletion *a = left, *b = right;

    return (a->id < b->id) - (a->id > b->id);
}

/* One page for a repository, or for all members of a group together. */
static unsigned named_deletions_list(struct http_request *req, const char *name, struct deletion_query query,
                                     struct deletion **ret)
{
    struct arena *a = &req->arena;
    const json_t *names = repository_with_members(req, a, name), *each;
    struct deletion *rows = arena_alloc(a, (json_array_size(names) + 1) * query.limit * sizeof *rows);
    unsigned count = 0;
    size_t i;

    json_array_foreach (names, i, each) {
        const struct repo *repo = registry_repo(worker_of(req)->registry, json_string_value(each));
        if (!repo)
            continue;
        query.repo_id = repo->id;
        count += deletion_list(worker_of(req)->reader, a, &query, rows + count);
    }
    qsort(rows, count, sizeof *rows, newest_first);
    *ret = rows;
    return count < query.limit ? count : query.limit;
}

/* The last page for a name also has the deleted repositories that had this name. */
void deletions_list(struct http_request *req)
{
    struct arena *a = &req->arena;
    const char *name = query_get(a, req->query, "repository");
    struct deletion_query query = { .request_id = query_get(a, req->query, "request_id"),
                                    .before_id = INT64_MAX,
                                    .limit = DELETIONS_PER_PAGE };
    json_t *namesakes = name && !query.request_id ? json_in(a, namesakes_json(req, name)) : NULL;

    if (json_array_size(namesakes) > 0 && !registry_repo(worker_of(req)->registry, name)) {
        deletions_reply(req, json_incref(namesakes), 0);
        return;
    }
    const struct repo *repo = name ? artifacts_repo_named(req, name, REPO_READ) : NULL;
    if ((name && !repo) || !marker_read(req, &query.before_id))
        return;
    struct deletion *rows = name ? NULL : arena_alloc(a, query.limit * sizeof *rows);
    unsigned count = name ? named_deletions_list(req, name, query, &rows)
                          : deletion_list(worker_of(req)->reader, a, &query, rows);
    json_t *items = visible_json(req, rows, count);
    if (count < query.limit && namesakes)
        json_array_extend(items, namesakes);
    deletions_reply(req, items, count == query.limit ? rows[count - 1].id : 0);
}

void deletions_get(struct http_request *req)
{
    struct deletion d;

    if (deletion_find(req, &d))
        reply_json(req, 200, deletion_json(req, &d));
}

/* The sweep has yet to reach the files of a deletion that has just ended. */
static const char *file_state(const struct deletion *d, const struct deletion_file *file)
{
    if (file->state == DELETION_FILE_RESTORED)
        return "restored";
    return file->state == DELETION_FILE_KEPT && is_kept(d) ? "kept" : "purged";
}

void deletions_files_list(struct http_request *req)
{
    struct arena *a = &req->arena;
    struct deletion d;
    int64_t after_id = 0;

    if (!deletion_find(req, &d) || !marker_read(req, &after_id))
        return;
    struct deletion_file *files = arena_alloc(a, FILES_PER_PAGE * sizeof *files);
    unsigned count = deletion_files(worker_of(req)->reader, a, d.id, after_id, false, FILES_PER_PAGE, files);
    json_t *items = json_array();
    for (const struct deletion_file *file = files; file < files + count; file++)
        if (file->role != DELETION_INDEX)
            json_array_append_new(
                items, json_pack("{s:s, s:s, s:I, s:s, s:b}", "name", deletion_file_title(a, d.type, file),
                                 "path", file->path, "size", (json_int_t)file->size, "state",
                                 file_state(&d, file), "is_part", file->role == DELETION_PART));
    reply_json(req, 200, page_json(req, items, count == FILES_PER_PAGE ? files[count - 1].id : 0));
}

/* --- undoing --- */

static json_t *outcome_json(const char *name, int64_t files, int64_t bytes, const char *obstacle)
{
    return json_pack("{s:s, s:I, s:I, s:b, s:o*}", "name", name, "files", (json_int_t)files, "bytes",
                     (json_int_t)bytes, "skipped", obstacle != NULL, "reason",
                     obstacle ? json_text_foreign(obstacle, strlen(obstacle)) : NULL);
}

static bool is_dry_run(const struct http_request *req)
{
    return json_flag_at(req->call->body, "dry_run");
}

/* Takes `items`. `marker` NULL: the undo is finished. */
static void undo_reply(struct http_request *req, json_t *items, const char *marker)
{
    json_t *body = json_pack("{s:o, s:s?, s:b, s:b}", "items", items, "marker", marker, "hasMore", !!marker,
                             "dry_run", is_dry_run(req));

    if (is_dry_run(req))
        reply_json(req, 200, body);
    else
        reply_done(req, 200, body);
}

static void on_files_undone(struct http_request *req, enum err e, const struct why *why,
                            const struct undo_result *result)
{
    struct arena *a = &req->arena;

    if (e != OK) {
        reply_fail(req, e, why);
        return;
    }
    json_t *items = json_array();
    for (const struct undone_version *v = result->versions; v < result->versions + result->count; v++)
        json_array_append_new(items, outcome_json(v->title, v->files, v->bytes, v->obstacle));
    const char *marker = arena_printf(a, "%u.%lld", result->next.pass, (long long)result->next.after_id);
    undo_reply(req, items, result->more ? marker : NULL);
}

/* A marker is "PASS.ID". */
static bool position_read(const char *marker, struct undo_position *ret)
{
    if (!marker)
        return true;
    ret->pass = (unsigned)(*marker - '0');
    return *marker >= '0' && *marker <= '9' && marker[1] == '.' && api_number(marker + 2, &ret->after_id);
}

static void obstacles_warn(struct http_request *req, const struct repo *repo, const struct deletion *d)
{
    const struct repo_settings *settings = repo_settings_of(&req->arena, repo->config);
    int64_t used = repository_usage_get(worker_of(req)->reader, repo->id).bytes;

    bool adds_files = strcmp(d->reason, DELETION_OVERWRITE) != 0;
    if (is_dry_run(req) && adds_files && settings->quota > 0 && used + d->bytes > settings->quota)
        reply_warn(req, "these files may exceed the quota of '%s' (%lld of %lld bytes are in use)",
                   repo->name, (long long)used, (long long)settings->quota);
    if (strcmp(d->reason, "retention") == 0 && json_array_size(settings->retention) > 0)
        reply_warn(req,
                   "retention deletes these versions again if a rule still selects them; check with "
                   "`pantera retention show %s`",
                   repo->name);
}

static void files_undo(struct http_request *req, const struct deletion *d)
{
    const struct repo *repo = artifacts_repo_named(req, d->repository, REPO_WRITE);
    const struct format *format = repo ? format_find(repo->format) : NULL;
    const char *marker = json_string_at(req->call->body, "marker");
    struct undo_order order = { .deletion_id = d->id, .is_dry_run = is_dry_run(req) };

    if (!repo)
        return;
    if (json_string_at(req->call->body, "name")) {
        reply_fail_input(req, "name", "'name' applies only to the deletion of a repository");
    } else if (!position_read(marker, &order.from)) {
        reply_fail_input(req, "marker", "invalid 'marker'; use the value from the previous response");
    } else if (!format || strcmp(repo->type, d->type) != 0) {
        reply_fail_text(req, ERR_CONFLICT, "'%.100s' was a %.40s repository then; change its type back first",
                        repo->name, d->type);
    } else {
        if (!marker && is_kept(d))
            obstacles_warn(req, repo, d);
        order.restore = format->restore;
        deletion_undo(req, repo, &order, on_files_undone);
    }
}

static void repository_reply(struct http_request *req, const char *name)
{
    const struct deletion *d = req->context;

    undo_reply(req, json_pack("[o]", outcome_json(name, d->files, d->bytes, NULL)), NULL);
}

static const char *restored_name(const struct http_request *req, const struct deletion *d)
{
    const char *name = json_string_at(req->call->body, "name");

    return name ? name : d->repository;
}

/* Under another name, the repository could take the place of its replacement in a group. */
static bool joins_groups(const struct http_request *req, const struct deletion *d)
{
    return may(req->principal, PERM_REPO_UPDATE) && strcmp(restored_name(req, d), d->repository) == 0;
}

static void left_groups_warn(struct http_request *req, const struct deletion *d, int64_t count)
{
    bool is_renamed = strcmp(restored_name(req, d), d->repository) != 0;

    if (count > 0)
        reply_warn(req, "the repository does not rejoin %lld %s, because %s", (long long)count,
                   count == 1 ? "group" : "groups",
                   is_renamed ? "it has another name now"
                              : "you are not allowed to change that; ask an administrator");
}

static void groups_preview(struct http_request *req, const struct deletion *d)
{
    int64_t count = deleted_repository_group_count(worker_of(req)->reader, d->repo_id);

    if (!joins_groups(req, d))
        left_groups_warn(req, d, count);
    else if (count > 0)
        reply_warn(req, "the repository would return to its place in %lld %s", (long long)count,
                   count == 1 ? "group" : "groups");
}

static void on_repository_restored(struct http_request *req, json_t *result)
{
    const struct deletion *d = req->context;
    const json_t *group;
    size_t i;

    json_array_foreach (json_object_get(result, "groups"), i, group)
        reply_warn(req, "the repository is a member of the group '%s' again", json_string_value(group));
    left_groups_warn(req, d, json_integer_value(json_object_get(result, "left_groups")));
    repository_reply(req, restored_name(req, d));
}

/* Clients may still use the name, so restoring under it is like publishing to them. */
static enum err name_check(struct http_request *req, const struct deletion *d, const char *name,
                           struct why *why)
{
    enum err e = repo_name_check_for(d->type, name, why);

    if (e != OK)
        return e;
    const struct principal *caller = principal_before(req, d);
    if (!may_repo(caller, name, REPO_WRITE))
        return fail(why, ERR_FORBIDDEN, "permission denied: restoring '%.100s' requires 'write' on it", name);
    if (strcmp(name, d->repository) != 0 && grants_cover_rename(caller, d->repository, name, why) != OK)
        return ERR_FORBIDDEN;
    if (registry_repo(worker_of(req)->registry, name))
        return fail(why, ERR_CONFLICT,
                    "the name '%.100s' is in use. Restore the repository under another name, with "
                    "`pantera deletion undo %lld --name NAME`",
                    name, (long long)d->id);
    return OK;
}

/* An undo can be repeated, for example after a failover. It succeeds if its result still holds. */
static enum err repetition_check(const struct deletion *d, const char *name, struct why *why)
{
    if (!d->has_repository)
        return fail(
            why, ERR_CONFLICT,
            "deletion %lld has been undone, and the repository was deleted again; undo the later deletion",
            (long long)d->id);
    if (strcmp(name, d->repository) != 0)
        return fail(why, ERR_CONFLICT,
                    "deletion %lld has been undone already; the repository is named '%.100s'",
                    (long long)d->id, d->repository);
    return OK;
}

static void repository_undo(struct http_request *req, const struct deletion *d)
{
    const char *name = restored_name(req, d);
    struct why why;

    req->context = arena_memdup(&req->arena, d, sizeof *d);
    enum err e = is_kept(d) ? name_check(req, d, name, &why) : repetition_check(d, name, &why);
    if (e == OK && is_kept(d))
        e = deleted_repository_storage_check(worker_of(req)->reader, d->repo_id, &why);
    if (e != OK) {
        reply_refuse(req, e, &why);
    } else if (!is_kept(d)) {
        repository_reply(req, name);
    } else if (is_dry_run(req)) {
        groups_preview(req, d);
        repository_reply(req, name);
    } else {
        api_propose(req, "repo.restore",
                    json_pack("{s:I, s:s, s:s, s:b}", "deletion_id", (json_int_t)d->id, "name", name, "by",
                              principal_of(req)->name, "joins_groups", joins_groups(req, d)),
                    on_repository_restored);
    }
}

void deletions_undo(struct http_request *req)
{
    struct deletion d;
    struct why why;

    if (!deletion_find(req, &d))
        return;
    if (!is_kept(&d) && strcmp(d.state, DELETION_UNDONE) != 0) {
        fail(&why, ERR_CONFLICT,
             "deletion %lld has %s, so it cannot be undone; restore its files from a backup with `pantera "
             "package restore`",
             (long long)d.id, strcmp(d.state, DELETION_PURGED) == 0 ? "been purged" : "expired");
        reply_refuse(req, ERR_CONFLICT, &why);
    } else if (d.is_of_repository) {
        repository_undo(req, &d);
    } else {
        files_undo(req, &d);
    }
}
